// Draws the visible part of the diagram, back to front: the background (bands.js), arrows, events
// and labels.
"use strict";

const canvas = document.getElementById("diagram");
const ctx = canvas.getContext("2d");
// The items of the last frame, for hit testing and the self-test.
const drawn = { events: [], arrows: [] };

const bottomY = () => view.height;
const rightX = () => view.width - kMapWidth;

function clipTo(x, y, width, height, draw) {
  ctx.save();
  ctx.beginPath();
  ctx.rect(x, y, width, height);
  ctx.clip();
  draw();
  ctx.restore();
}

// ---- arrows

// Returns the canvas coordinates of an arrow, or null if it is not visible.
function segmentOf(run, arrow) {
  const x0 = xOf(run, arrow.from), x1 = xOf(run, arrow.to);
  if (x0 === null || x1 === null) return null;
  const y1 = yOf(run, arrow.index);
  let y0 = yOf(run, arrow.begin);
  // A message sent before the first event of the page starts slightly above its arrival.
  if (arrow.sentBeforePage) y0 = y1 - view.rowHeight * 1.5;
  const segment = { run, arrow, x0, y0, x1, y1 };
  if (arrow.style === "lost") {
    const fraction = 0.78;
    if (arrow.lostAtSend) segment.y1 = y0 + Math.min(view.rowHeight, 14);
    segment.x1 = x0 + (x1 - x0) * fraction;
    if (!arrow.lostAtSend) segment.y1 = y0 + (y1 - y0) * fraction;
  }
  const top = Math.min(segment.y0, segment.y1), bottom = Math.max(segment.y0, segment.y1);
  return bottom < kHeaderHeight || top > bottomY() ? null : segment;
}

// At this zoom level thousands of items may be visible, so arrowheads and shapes are omitted.
const isZoomedOut = () => view.rowHeight < 3;

// Draws one path per style, which is many times faster than one per arrow.
function drawPlainLines(segments) {
  ctx.globalAlpha = 0.35;
  ctx.setLineDash([]);
  for (const [name, style] of Object.entries(kStyles)) {
    if (name === "lost") continue;
    ctx.strokeStyle = colors[style.color];
    ctx.lineWidth = style.width;
    ctx.beginPath();
    for (const { arrow, x0, y0, x1, y1 } of segments) {
      if (arrow.style !== name) continue;
      ctx.moveTo(x0, y0);
      ctx.lineTo(x1, y1);
    }
    ctx.stroke();
  }
  ctx.globalAlpha = 1;
}

// A message that reached the end of its link but was not delivered is marked as lost.
function markOf(run, index) {
  return run.undelivered[index] ? "lost" : data.kinds[run.kind[index]];
}

function drawDots(run, shown) {
  for (const { index, x, y } of shown) {
    const shape = kShapes[markOf(run, index)] || kShapes.tick;
    ctx.fillStyle = colors[shape.color];
    ctx.fillRect(x - 1.5, y - 1, 3, 2);
  }
}

function drawArrows(run) {
  const segments = [];
  for (const arrow of run.arrows) {
    const segment = segmentOf(run, arrow);
    if (segment) segments.push(segment);
  }
  const zoomedOut = isZoomedOut();
  if (zoomedOut) drawPlainLines(segments);
  for (const segment of segments) {
    const { arrow } = segment;
    const highlighted =
        isSelected(run, arrow.index) || (isSelected(run, arrow.begin) && !arrow.lostAtSend);
    if (zoomedOut && arrow.style !== "lost" && !highlighted) continue;
    if (!zoomedOut && !isVisible(run, arrow.begin)) drawOrigin(segment);
    const gap = arrow.style === "lost" || zoomedOut ? 0 : 6;
    drawArrow(ctx, kStyles[arrow.style], segment.x0, segment.y0, segment.x1, segment.y1, gap,
              highlighted);
  }
  drawn.arrows.push(...segments);
  return segments;
}

// Marks the origin of an arrow whose sending event is hidden.
function drawOrigin({ arrow, x0, y0 }) {
  ctx.fillStyle = colors[kStyles[arrow.style].color];
  ctx.beginPath();
  ctx.arc(x0, y0, 2, 0, 2 * Math.PI);
  ctx.fill();
}

// Places the label at the middle of the arrow if there is room, and otherwise nearer to one end.
function labelArrow(segment, occupied) {
  const { arrow, x0, y0, x1, y1 } = segment;
  if (arrow.name === "" || arrow.style === "cause") return;
  const text = arrow.reason === "" ? arrow.name : arrow.name + " (" + arrow.reason + ")";
  const color = colors[kStyles[arrow.style].color];
  for (const words of text === arrow.name ? [text] : [text, arrow.name]) {
    const width = ctx.measureText(words).width;
    if (width > Math.abs(x1 - x0) - 14) continue;
    for (const fraction of [0.5, 0.62, 0.38, 0.72, 0.28]) {
      const x = x0 + (x1 - x0) * fraction - width / 2, y = y0 + (y1 - y0) * fraction;
      if (x < Math.min(x0, x1) + 6 || x + width > Math.max(x0, x1) - 6) continue;
      if (y < kHeaderHeight + 8) continue;
      if (drawTextIfFree(ctx, occupied, words, x, y, color)) return;
    }
  }
}

// ---- events

const showsLabels = () => view.rowHeight >= 10;

function drawEvents(run, occupied) {
  const size = Math.max(1.2, Math.min(4.2, view.rowHeight * 0.3));
  const hits = new Set(view.hits.filter((hit) => hit.run === run).map((hit) => hit.index));
  const shown = [];
  for (let index = 0; index < run.count; ++index) {
    if (!isVisible(run, index)) continue;
    const y = yOf(run, index);
    if (y < kHeaderHeight - 4 || y > bottomY() + 4) continue;
    const x = xOf(run, run.lane[index]);
    shown.push({ run, index, x, y });
    if (showsLabels()) occupied.occupy(x - size - 2, y - size, 2 * size + 4, 2 * size);
    if (hits.has(index)) drawHalo(x, y, size + 4, colors.hit);
    if (isSelected(run, index)) drawHalo(x, y, size + 6, colors.selected);
  }
  if (isZoomedOut()) drawDots(run, shown);
  else for (const { index, x, y } of shown) drawMark(ctx, markOf(run, index), x, y, size);
  drawn.events.push(...shown);
  return shown;
}

function drawHalo(x, y, radius, color) {
  ctx.fillStyle = color;
  ctx.strokeStyle = colors.foreground;
  ctx.lineWidth = 1;
  ctx.setLineDash([]);
  ctx.beginPath();
  ctx.arc(x, y, radius, 0, 2 * Math.PI);
  ctx.fill();
  ctx.stroke();
}

// Event kinds that need no label, because their shape or arrow identifies them.
const kUnlabeledKinds = ["peer_message", "tick", "end_turn", "disk", "check", "think"];

// Prefers the notes of clients, faults and the simulator to the kind of the event.
function labelOf(run, index) {
  const kind = data.kinds[run.kind[index]];
  const lane = run.lane[index];
  const notes = run.notesOf[index];
  if (lane === 0 && notes.length > 0) {
    return notes.map((note) => note.source + (note.text === "" ? "" : ": " + note.text)).join("; ");
  }
  if (lane > run.nodes && notes.length > 0)
    return (notes.findLast((note) => note.text.startsWith("call ")) || notes[0]).text.replace(/^call \d+ /, "");
  if (kUnlabeledKinds.includes(kind)) return "";
  return titleOf(run, index);
}

function labelEvent({ run, index, x, y }, occupied) {
  const lane = layout.lane.get(laneKey(run, run.lane[index]));
  const label = labelOf(run, index);
  if (label === "") return;
  if (lane.kind === "run") {
    const text = truncateToWidth(ctx, label, lane.width * 0.78);
    drawTextIfFree(ctx, occupied, text, x - 9 - ctx.measureText(text).width, y, colors.muted);
    return;
  }
  const room = lane.left + lane.width + kGutter - view.x - x - 14;
  drawTextIfFree(ctx, occupied, truncateToWidth(ctx, label, room), x + 9, y, colors.muted);
}

// ---- the whole frame

function draw() {
  drawn.events = [];
  drawn.arrows = [];
  ctx.fillStyle = colors.background;
  ctx.fillRect(0, 0, view.width, view.height);
  const occupied = new Occupancy();
  clipTo(0, kHeaderHeight, kGutter - 6, view.height, () => {
    data.runs.forEach((run, i) => drawPhases(run, 2 + i * 15, 14));
    const numbers = new Occupancy();
    for (const run of data.runs) {
      drawNumbers(run, 4 + data.runs.length * 14, numbers);
      if (run.blame) drawBlameCurve(run);
    }
  });
  clipTo(kGutter - 6, kHeaderHeight, rightX() - kGutter + 6, view.height, () => {
    for (const run of data.runs) drawFaults(run, occupied);
    drawLanes();
    for (const run of data.runs) {
      const arrows = drawArrows(run);
      const events = drawEvents(run, occupied);
      ctx.font = kFont;
      if (showsLabels()) {
        for (const segment of arrows) labelArrow(segment, occupied);
        for (const event of events) labelEvent(event, occupied);
      }
      if (run.blame) drawBlameLines(run);
      drawMarkLines(run);
    }
  });
  drawHeaders();
  drawMinimap();
}

let drawScheduled = false;
function scheduleDraw() {
  if (drawScheduled) return;
  drawScheduled = true;
  requestAnimationFrame(() => {
    drawScheduled = false;
    draw();
  });
}

function resize() {
  const box = canvas.getBoundingClientRect();
  const ratio = window.devicePixelRatio || 1;
  view.width = Math.max(box.width, 200);
  view.height = Math.max(box.height, 100);
  canvas.width = Math.round(view.width * ratio);
  canvas.height = Math.round(view.height * ratio);
  ctx.setTransform(ratio, 0, 0, ratio, 0, 0);
  layoutLanes();
  clampView();
  draw();
}
