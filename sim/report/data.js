// Decodes the JSON from page_data.cc into runs with events, arrows and phases. The result is
// immutable.
"use strict";

// Lane 0 is the simulator, followed by the nodes and then the clients, as in page_data.cc.
function laneName(run, lane) {
  if (lane === 0) return "run";
  if (run.flight) {
    const ids = run.flight.node_ids;
    return lane <= run.nodes ? ids[lane - 1] : "c@" + ids[lane - 1 - run.nodes];
  }
  const named = run.client_names.find(([client]) => client === lane - 1 - run.nodes);
  return named ? named[1] : lane <= run.nodes ? "n" + (lane - 1) : "c" + (lane - 1 - run.nodes);
}

// Returns the suffix that distinguishes two runs on one page.
function runSuffix(run) {
  return data.runs.length === 1 ? "" : run.index === 0 ? " A" : " B";
}

function laneKind(run, lane) {
  if (lane === 0) return "run";
  return lane <= run.nodes ? "node" : "client";
}

function prefixSums(deltas) {
  const values = new Float64Array(deltas.length);
  let sum = 0;
  deltas.forEach((delta, i) => { values[i] = sum += delta; });
  return values;
}

function groupByEvent(rows, count) {
  const groups = Array.from({ length: count }, () => []);
  for (const row of rows) {
    if (row.index >= 0) groups[row.index].push(row);
  }
  return groups;
}

// Decodes one run. In all scripts, `index` is a position in the run's event arrays; the event's
// number is run.first + index.
function readRun(page, raw, runIndex) {
  const lookup = (i) => page.strings[i];
  const events = raw.events;
  const run = Object.assign({}, raw, { index: runIndex, count: events.kind.length });
  run.time = prefixSums(events.time);
  run.draws = prefixSums(events.draws);
  for (const column of ["cause", "lane", "start_id", "shard", "kind", "digest"])
    run[column] = events[column];
  run.phase = events.phase.map(lookup);
  run.input = events.input.map(lookup);
  run.last = run.first + run.count - 1;
  run.causeIndex = run.cause.map((number) => (number >= run.first ? number - run.first : -1));
  run.messages = raw.messages.map(
    ([index, arrived, reordered, from, to, result, name, body, bytes]) => (
      { index, arrived: arrived === 1, reordered: reordered === 1, from: from + 1, to: to + 1,
        result, name: lookup(name), body: lookup(body), bytes }));
  const notes = raw.notes.map(([index, source, note, changes]) => (
    { index, source: lookup(source), text: lookup(note),
      changes: (changes || []).map((change) => change.map(lookup)) }));
  run.initialNotes = notes.filter((note) => note.index < 0);
  run.notesOf = groupByEvent(notes, run.count);
  run.messagesOf = groupByEvent(run.messages, run.count);
  run.hasLoss = run.messagesOf.map((messages) => messages.some((message) => !message.arrived));
  run.undelivered = run.messagesOf.map((messages) => messages.some(
    (message) => message.arrived && page.deliveryResults[message.result] !== "arrived"));
  run.faults = raw.faults.map(([kind, description, event, begin, end]) => (
    { kind: lookup(kind), text: lookup(description), event, begin, end }))
    .filter((fault) => fault.end >= run.time[0] && fault.begin <= run.time[run.count - 1]);
  run.downtimes = raw.downtimes.map(([node, reason, event, begin, end]) => (
    { lane: node + 1, reason: lookup(reason), event, begin, end: end < 0 ? Infinity : end }));
  run.violations = raw.violations.map(([property, event, time, description]) => (
    { property, event, time, text: description }));
  run.effects = Array.from({ length: run.count }, () => []);
  run.causeIndex.forEach((cause, index) => { if (cause >= 0) run.effects[cause].push(index); });
  run.phases = phasesOf(run);
  run.arrows = arrowsOf(page, run);
  run.searchText = searchTexts(page, run);
  return run;
}

function phasesOf(run) {
  const phases = [];
  run.phase.forEach((name, index) => {
    const last = phases[phases.length - 1];
    if (last && last.name === name) last.end = index;
    else phases.push({ name, begin: index, end: index });
  });
  return phases;
}

// Arrow styles are message, reordered, lost, client and cause.
function arrowsOf(page, run) {
  const arrows = [];
  for (let index = 0; index < run.count; ++index) {
    let hasArrival = false;
    for (const message of run.messagesOf[index]) {
      const cause = run.causeIndex[index];
      const isLost = !message.arrived || page.deliveryResults[message.result] !== "arrived";
      hasArrival = hasArrival || message.arrived;
      arrows.push({
        index, from: message.from, to: message.to,
        begin: message.arrived && cause >= 0 ? cause : index,
        sentBeforePage: message.arrived && cause < 0,
        style: isLost ? "lost" : message.reordered ? "reordered" : "message",
        reason: isLost ? page.deliveryResults[message.result]
                       : message.reordered ? "overtaken" : "",
        lostAtSend: !message.arrived, name: message.name, message });
    }
    const cause = run.causeIndex[index];
    if (hasArrival || cause < 0 || run.lane[cause] === run.lane[index]) continue;
    const kind = page.kinds[run.kind[index]];
    const isClientMessage = kind === "request" || kind === "reply";
    arrows.push({ index, from: run.lane[cause], to: run.lane[index], begin: cause,
                  sentBeforePage: false, style: isClientMessage ? "client" : "cause", reason: "",
                  lostAtSend: false, name: isClientMessage ? kind : "" });
  }
  return arrows;
}

// Returns a one-line title for an event.
function titleOf(run, index) {
  return run.input[index] || data.kinds[run.kind[index]];
}

function searchTexts(page, run) {
  const texts = [];
  for (let index = 0; index < run.count; ++index) {
    const parts = ["#" + (run.first + index), laneName(run, run.lane[index]),
                   page.kinds[run.kind[index]], run.input[index]];
    for (const message of run.messagesOf[index]) {
      parts.push(message.name, message.body, page.deliveryResults[message.result]);
    }
    for (const note of run.notesOf[index]) parts.push(note.source, note.text);
    texts.push(parts.join(" ").toLowerCase());
  }
  return texts;
}

function readPage(raw) {
  const page = { kinds: raw.kinds, deliveryResults: raw.delivery_results, strings: raw.strings,
                 firstDifference: raw.first_difference, provenance: raw.provenance };
  page.runs = raw.runs.map((run, i) => readRun(page, run, i));
  page.first = Math.min(...page.runs.map((run) => run.first));
  page.last = Math.max(...page.runs.map((run) => run.last));
  return page;
}

const data = readPage(JSON.parse(document.getElementById("data").textContent));
