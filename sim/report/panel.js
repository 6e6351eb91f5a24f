// The page header and the side panel with the details of the selected event. Data from the run is
// always inserted as text, never as HTML.
"use strict";

// element("p.bad", "text", child ...)
function element(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const node = document.createElement(tag);
  node.className = classes.join(" ");
  node.append(...children);
  return node;
}

function linkTo(run, index, text) {
  const link = element("a", text);
  link.addEventListener("click", () => select(run, index, true));
  return link;
}

function tableRow(name, ...values) {
  return element("tr", element("td", name), element("td", ...values));
}

const milliseconds = (us) => (us / 1000).toFixed(3) + " ms";

// ---- header

function subtitleOf(run) {
  return run.flight ? "from " + run.flight.origin : "seed " + run.seed;
}

function showHeader() {
  const head = document.getElementById("head");
  data.runs.forEach((run) => {
    const part = head.appendChild(element("div"));
    const title = element("h1", run.scenario + " ", element("span.seed", subtitleOf(run)));
    if (data.runs.length > 1) title.prepend(runSuffix(run).trim() + ": ");
    const bad = run.violations.length > 0;
    const outcome = bad ? "VIOLATION" : run.complete ? run.outcome : "partial run";
    title.append(element("span.outcome" + (bad ? ".bad" : ""), outcome));
    part.append(title);
    for (const violation of run.violations.slice(0, 3)) {
      part.append(element("p.violated", element("b", violation.property), ": " + violation.text));
    }
    part.append(element("p.muted", run.recording + ": events " + run.first + " to " + run.last +
        (run.complete ? "" : " of a longer run") + ", " + run.nodes + " machines, " +
        milliseconds(run.time[run.count - 1] - run.time[0])));
    if (run.index === 0 && data.provenance) part.append(element("p.muted", data.provenance));
    if (run.divergence !== "") {
      part.append(element("p.warn", "The replay does not match the recording: " + run.divergence));
    }
  });
  if (data.runs.length > 1 && data.firstDifference === 0)
    head.append(element("div", element("p", "The runs do not differ.")));
  document.title = "VorDB: " + data.runs.map((run) => run.scenario + " " + subtitleOf(run)).join(", ");
}

// ---- event details

// Quotes `text` for a shell, if necessary.
function shellQuote(text) {
  return /^[\w.\/+=:@-]+$/.test(text) ? text : "'" + text.replaceAll("'", "'\\''") + "'";
}

function replayCommand(run, number) {
  if (run.flight) {
    const index = number - run.first;
    const call = run.flight.calls[index];
    if (call === 0) return "Select an event of a node: clients are not replayed.";
    return "vordb-sim replay " + shellQuote(run.flight.directories[run.start_id[index]]) +
           " --shard " + run.shard[index] + " --until " + call + " --verbose --from-event " + call;
  }
  return "vordb-sim replay " + shellQuote(run.recording) + " --until " + number +
         " --verbose --from-event " + number;
}

function describe(run, index) {
  return "#" + (run.first + index) + " " + laneName(run, run.lane[index]) + " " +
         titleOf(run, index);
}

// Returns the causal chain of an event, back to a client's call or to the start of the page.
function causesOf(run, index) {
  const chain = [];
  for (let cause = run.causeIndex[index]; cause >= 0; cause = run.causeIndex[cause]) {
    chain.push(cause);
    if (laneKind(run, run.lane[cause]) === "client" &&
        data.kinds[run.kind[cause]] === "think") break;
  }
  return chain;
}

function listOf(run, events) {
  const list = element("ol");
  const limit = 60;
  for (const index of events.slice(0, limit)) {
    const item = element("li", linkTo(run, index, describe(run, index)));
    const note = run.notesOf[index][0];
    if (laneKind(run, run.lane[index]) === "client" && note) {
      item.append(element("span.muted", " " + note.text));
    }
    list.append(item);
  }
  if (events.length > limit) list.append(element("li", "and " + (events.length - limit) + " more"));
  return list;
}

function describeMessage(run, message) {
  const result = data.deliveryResults[message.result] +
      (message.reordered ? ", overtaken by a later message" : "");
  const part = element("div",
      element("h2", message.arrived ? "Message" : "Sent message (lost)"),
      element("table",
          tableRow("name", message.name),
          tableRow("link", laneName(run, message.from) + " to " + laneName(run, message.to)),
          tableRow("result", result),
          tableRow("bytes", String(message.bytes))));
  if (message.body !== "") part.append(element("pre", message.body));
  return part;
}

// Shows the old and new values of an actor's changed fields, or else the text of the note.
function describeNote(note) {
  const item = element("li", element("b", note.source), " ");
  if (note.changes.length === 0) {
    item.append(note.text);
    return item;
  }
  const table = element("table.state");
  for (const [field, before, after] of note.changes) {
    table.append(element("tr", element("td", field), element("td", element("del", before),
                                                             element("ins", after))));
  }
  item.append(note.text.split(" changed:")[0], table);
  return item;
}

function showEvent() {
  const panel = document.getElementById("event");
  panel.replaceChildren();
  if (view.selected === null) {
    panel.append(element("h2", "Event"), element("p.muted", "Click an event or an arrow."));
    return;
  }
  const { run, index } = view.selected;
  const number = run.first + index;
  const violated = run.violations.filter((violation) => violation.event === number);
  panel.append(element("h2", "#" + number + " " + data.kinds[run.kind[index]]));
  for (const violation of violated) {
    panel.append(element("p.violated", element("b", violation.property), ": " + violation.text));
  }
  const table = element("table",
      tableRow("time", milliseconds(run.time[index])),
      tableRow("phase", run.phase[index]),
      tableRow("lane", laneName(run, run.lane[index]) +
          (laneKind(run, run.lane[index]) === "node"
              ? ", shard " + run.shard[index] + ", start ID " + run.start_id[index] : "")));
  if (data.runs.length > 1) table.prepend(tableRow("run", run.recording));
  if (run.input[index] !== "") table.append(tableRow("input", run.input[index]));
  if (!run.flight) table.append(tableRow("decisions", run.draws[index] + " before this event"));
  else if (run.flight.calls[index] !== 0) table.append(tableRow("call", String(run.flight.calls[index])));
  table.append(tableRow("digest", run.digest[index] === 0 ? "none" : run.digest[index]));
  panel.append(table);
  for (const message of run.messagesOf[index]) panel.append(describeMessage(run, message));
  if (run.notesOf[index].length > 0) {
    panel.append(element("h2", "Effects"),
        element("ul", ...run.notesOf[index].map(describeNote)));
  }
  const chain = causesOf(run, index);
  panel.append(element("h2", "Causes (nearest first)"));
  if (chain.length > 0) panel.append(listOf(run, chain));
  const oldest = chain.length > 0 ? chain[chain.length - 1] : index;
  if (run.cause[oldest] === 0) panel.append(element("p.muted", "start of the run"));
  else if (run.causeIndex[oldest] < 0)
    panel.append(element("p.muted", "#" + run.cause[oldest] + ", before this page"));
  panel.append(element("h2", "Events caused"));
  if (run.effects[index].length > 0) panel.append(listOf(run, run.effects[index]));
  else panel.append(element("p.muted", "none on this page"));
  panel.append(element("h2", "Replay up to this event"),
               element("pre.command", replayCommand(run, number)));
  document.getElementById("panel").scrollTop = 0;
}

// Selects an event and, if `jump` is set, scrolls to it. Its lane is unhidden permanently; the
// filter for its kind is unchanged.
function select(run, index, jump) {
  const lane = laneKey(run, run.lane[index]);
  if (view.hiddenLanes.delete(lane)) showLegend();
  view.selected = { run, index };
  updateLayout();
  if (jump) scrollTo(run, index);
  showEvent();
  scheduleDraw();
}

function clearSelection() {
  view.selected = null;
  updateLayout();
  showEvent();
  scheduleDraw();
}
