// The layout of the diagram: which lanes and event kinds are visible, and how events, times and
// lanes map to canvas coordinates. Time runs downward.
"use strict";

const kBlameMargin = data.runs.some((run) => run.blame) ? 70 : 0;
const kGutter = 140 + kBlameMargin;  // left margin: phases, numbers, times, blame curve
const kHeaderHeight = 30;  // lane names
const kMapWidth = 14;    // minimap on the right
const kRowHeight = 17;
const kRowHeightMax = 80;
const kHiddenByDefault = ["tick", "end_turn", "disk", "check"];

const view = {
  byTime: false,
  rowHeight: kRowHeight,
  widthFactor: 1,
  x: 0,
  y: 0,
  width: 800,   // of the canvas
  height: 600,
  hiddenKinds: new Set(kHiddenByDefault.map((name) => data.kinds.indexOf(name))),
  hiddenLanes: new Set(),  // "run:lane"
  selected: null,          // { run, index }
  hits: [],                // search results, each { run, index }
  hit: -1,
};

const laneKey = (run, lane) => run.index + ":" + lane;

// Hides the lanes without activity, including clients that only think or lose idle connections.
function hideIdleLanes() {
  const idle = ["think", "disconnect"].map((name) => data.kinds.indexOf(name));
  for (const run of data.runs) {
    const busy = new Set([0]);
    for (let index = 0; index < run.count; ++index) {
      if (!idle.includes(run.kind[index]) || run.notesOf[index].length > 0) busy.add(run.lane[index]);
    }
    for (const message of run.messages) busy.add(message.from).add(message.to);
    for (let lane = 1; lane <= run.nodes + run.clients; ++lane) {
      if (!busy.has(lane)) view.hiddenLanes.add(laneKey(run, lane));
    }
  }
}

// The selected event is visible even if its kind or lane is hidden.
function isVisible(run, index) {
  return isSelected(run, index) || passesFilters(run, index);
}

function isSelected(run, index) {
  return view.selected !== null && view.selected.run === run && view.selected.index === index;
}

// Returns whether both the kind and the lane of the event are enabled.
function passesFilters(run, index) {
  return layout.enabled[run.index][index] === 1;
}

// Recomputed whenever the filters or the selection change. An event number gets a row if the event
// is visible in any run, or if it lost a message, because losses are always shown.
const layout = {
  enabled: [],       // by run and event: 1 if its kind and lane are enabled
  rows: null,       // rows before each event number, then the total
  total: 0,
  lanes: [],        // left to right
  lane: new Map(),  // by laneKey()
  lines: [],        // x offset by run and lane; NaN if hidden
  width: 0,
  begin: 0,         // time range, in microseconds
  end: 1,
};

function applyFilters(run) {
  const lanes = [];
  for (let lane = 0; lane <= run.nodes + run.clients; ++lane)
    lanes.push(!view.hiddenLanes.has(laneKey(run, lane)));
  const kinds = data.kinds.map((_, kind) => !view.hiddenKinds.has(kind));
  return Uint8Array.from(run.kind,
                         (kind, index) => (kinds[kind] && lanes[run.lane[index]] ? 1 : 0));
}

function layoutRows() {
  const count = data.last - data.first + 1;
  layout.enabled = data.runs.map(applyFilters);
  layout.rows = new Float64Array(count + 1);
  for (let i = 0; i < count; ++i) {
    const shown = data.runs.some((run) => {
      const index = data.first + i - run.first;
      return index >= 0 && index < run.count && (isVisible(run, index) || run.hasLoss[index]);
    });
    layout.rows[i + 1] = layout.rows[i] + (shown ? 1 : 0);
  }
  layout.total = Math.max(1, layout.rows[count]);
  layout.begin = Math.min(...data.runs.map((run) => run.time[0]));
  layout.end = Math.max(...data.runs.map((run) => run.time[run.count - 1]), layout.begin + 1);
}

// Orders the lanes of each run from left to right: simulator, clients, nodes.
function layoutLanes() {
  // The simulator lane needs extra room for fault descriptions.
  const hasFaults = data.runs.some((run) => run.faults.length > 0);
  const weights = { run: hasFaults ? 1.7 : 1.2, client: 1.25, node: 1.8 };
  const lanes = [];
  for (const run of data.runs) {
    const order = [0];
    for (let client = 0; client < run.clients; ++client) order.push(1 + run.nodes + client);
    for (let node = 0; node < run.nodes; ++node) order.push(1 + node);
    for (const lane of order) {
      if (view.hiddenLanes.has(laneKey(run, lane))) continue;
      lanes.push({ run, lane, kind: laneKind(run, lane), first: lane === order[0] });
    }
  }
  const room = view.width - kGutter - kMapWidth - 12;
  const totalWeight = lanes.reduce((sum, lane) => sum + weights[lane.kind], 0);
  const unit = Math.max(room / Math.max(totalWeight, 1), 26) * view.widthFactor;
  let x = 0;
  layout.lane = new Map();
  for (const lane of lanes) {
    lane.width = weights[lane.kind] * unit;
    lane.left = x;
    // Labels are to the right of their events, so the line is left of center.
    lane.line = x + lane.width * (lane.kind === "run" ? 0.82 : 0.34);
    x += lane.width;
    layout.lane.set(laneKey(lane.run, lane.lane), lane);
  }
  layout.lines = data.runs.map((run) => new Float64Array(run.nodes + run.clients + 1).fill(NaN));
  for (const lane of lanes) layout.lines[lane.run.index][lane.lane] = lane.line;
  layout.lanes = lanes;
  layout.width = x;
}

function updateLayout() {
  layoutRows();
  layoutLanes();
  clampView();
}

// Returns the vertical position in rows. A hidden event is placed between its neighbors.
function rowOf(run, index) {
  if (view.byTime) return rowOfTime(run, run.time[index]);
  const i = run.first + index - data.first;
  return layout.rows[i] + (layout.rows[i + 1] - layout.rows[i]) / 2;
}

function rowOfTime(run, time) {
  if (view.byTime) {
    const fraction = (time - layout.begin) / (layout.end - layout.begin);
    return Math.min(Math.max(fraction, 0), 1) * layout.total;
  }
  const index = lowerBound(run.time, time);
  return index < run.count ? layout.rows[run.first + index - data.first]
                        : layout.rows[run.last - data.first + 1];
}

// Returns the first index whose value is at least `target`.
function lowerBound(values, target) {
  let low = 0, high = values.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[middle] < target) low = middle + 1;
    else high = middle;
  }
  return low;
}

const yOfRow = (row) => kHeaderHeight + row * view.rowHeight - view.y;
const rowOfY = (y) => (y + view.y - kHeaderHeight) / view.rowHeight;
const yOf = (run, index) => yOfRow(rowOf(run, index));

// Returns null if the lane is hidden.
function xOf(run, lane) {
  const line = layout.lines[run.index][lane];
  return Number.isNaN(line) ? null : kGutter + line - view.x;
}

function minRowHeight() {
  return Math.min(kRowHeight, (view.height - kHeaderHeight - 8) / layout.total);
}

function clampView() {
  // On the time scale, a burst of events can fall within one row, so allow more zoom.
  const largest = view.byTime ? kRowHeightMax * 200 : kRowHeightMax;
  view.rowHeight = Math.min(Math.max(view.rowHeight, minRowHeight()), largest);
  const maxY = layout.total * view.rowHeight + kHeaderHeight + 44 - view.height;
  const maxX = layout.width + kGutter + kMapWidth - view.width;
  view.y = Math.max(0, Math.min(view.y, maxY));
  view.x = Math.max(0, Math.min(view.x, maxX));
}

// Zooms vertically around `y`.
function zoomRows(factor, y) {
  const row = rowOfY(y);
  view.rowHeight *= factor;
  clampView();
  view.y = kHeaderHeight + row * view.rowHeight - y;
  clampView();
}

function zoomLanes(factor, x) {
  const before = (x - kGutter + view.x) / Math.max(layout.width, 1);
  view.widthFactor = Math.min(Math.max(view.widthFactor * factor, 1), 8);
  layoutLanes();
  view.x = before * layout.width - x + kGutter;
  clampView();
}

// Scrolls an event to just above the center of the canvas.
function scrollTo(run, index) {
  view.y = rowOf(run, index) * view.rowHeight - view.height * 0.4;
  const lane = layout.lane.get(laneKey(run, run.lane[index]));
  if (lane && (lane.line < view.x || lane.line > view.x + view.width - kGutter - kMapWidth)) {
    view.x = lane.line - view.width / 2;
  }
  clampView();
}
