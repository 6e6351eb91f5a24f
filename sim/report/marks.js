// Drawing primitives: a shape for each event kind, arrows, and labels that avoid overlapping.
"use strict";

const kFont = '11px system-ui, "Helvetica Neue", Arial, "DejaVu Sans", sans-serif';
const kBold = "600 " + kFont;
const kTextHeight = 12;

let colors = {};

function readColors() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ["background", "panel", "foreground", "muted", "rule", "lane", "message",
                      "reordered", "lost", "client", "cause", "fault", "violation", "phase",
                      "selected", "hit"]) {
    colors[name] = style.getPropertyValue("--" + name).trim();
  }
}

// For each event kind: its outline in coordinates from about -1 to 1, its fill and its color.
const kShapes = {
  boot: { points: [[0, -1.2], [1.1, 0.9], [-1.1, 0.9]], filled: true, color: "foreground" },
  tick: { circle: 0.6, filled: false, color: "muted" },
  end_turn: { line: [[-0.9, 0], [0.9, 0]], color: "muted" },
  local_message: { circle: 0.7, filled: true, color: "muted" },
  peer_message: { circle: 0.95, filled: true, color: "message" },
  disk: { points: [[-0.8, -0.8], [0.8, -0.8], [0.8, 0.8], [-0.8, 0.8]], color: "muted" },
  completion: { points: [[-0.8, -0.8], [0.8, -0.8], [0.8, 0.8], [-0.8, 0.8]], filled: true,
                color: "muted" },
  request: { points: [[0, -1.2], [1.2, 0], [0, 1.2], [-1.2, 0]], filled: true, color: "client" },
  reply: { points: [[0, -1.2], [1.2, 0], [0, 1.2], [-1.2, 0]], filled: false, color: "client" },
  disconnect: { cross: 0.9, color: "client" },
  think: { circle: 0.85, filled: false, color: "client" },
  lost: { cross: 0.9, color: "lost" },
  fault: { points: [[-1.1, -0.9], [1.1, -0.9], [0, 1.2]], filled: true, color: "fault" },
  check: { line: [[-0.9, 0], [-0.2, 0.8], [1, -0.8]], color: "muted" },
  operator: { points: [[-1.2, 0], [-0.6, -1], [0.6, -1], [1.2, 0], [0.6, 1], [-0.6, 1]],
              filled: false, color: "foreground" },
};

function drawCross(ctx, x, y, size) {
  ctx.beginPath();
  ctx.moveTo(x - size, y - size);
  ctx.lineTo(x + size, y + size);
  ctx.moveTo(x + size, y - size);
  ctx.lineTo(x - size, y + size);
  ctx.stroke();
}

function drawMark(ctx, kind, x, y, size) {
  const shape = kShapes[kind] || kShapes.tick;
  const color = colors[shape.color];
  ctx.strokeStyle = color;
  ctx.lineWidth = 1.4;
  ctx.setLineDash([]);
  if (shape.cross) return drawCross(ctx, x, y, size * shape.cross);
  ctx.beginPath();
  if (shape.circle) ctx.arc(x, y, size * shape.circle, 0, 2 * Math.PI);
  for (const [dx, dy] of shape.points || shape.line || []) ctx.lineTo(x + dx * size, y + dy * size);
  if (shape.line) return ctx.stroke();
  ctx.closePath();
  ctx.fillStyle = shape.filled ? color : colors.background;
  ctx.fill();
  ctx.stroke();
}

const kStyles = {
  message: { color: "message", dash: [], width: 1.2, head: "full" },
  reordered: { color: "reordered", dash: [7, 3], width: 1.6, head: "open" },
  lost: { color: "lost", dash: [2, 3], width: 1.4, head: "cross" },
  client: { color: "client", dash: [], width: 1, head: "open" },
  cause: { color: "cause", dash: [1, 3], width: 1, head: "open" },
};

function drawArrowhead(ctx, style, x, y, angle, size) {
  ctx.setLineDash([]);
  if (style.head === "cross") return drawCross(ctx, x, y, size * 0.6);
  const wing = (turn) => [x - size * 1.4 * Math.cos(angle + turn),
                          y - size * 1.4 * Math.sin(angle + turn)];
  const [left, right] = [wing(0.38), wing(-0.38)];
  ctx.beginPath();
  ctx.moveTo(...left);
  ctx.lineTo(x, y);
  ctx.lineTo(...right);
  if (style.head === "full") {
    ctx.closePath();
    ctx.fillStyle = ctx.strokeStyle;
    ctx.fill();
  }
  ctx.stroke();
}

// Draws an arrow that stops `gap` pixels short of its target.
function drawArrow(ctx, style, x0, y0, x1, y1, gap, highlighted) {
  const angle = Math.atan2(y1 - y0, x1 - x0);
  const x = x1 - gap * Math.cos(angle), y = y1 - gap * Math.sin(angle);
  ctx.strokeStyle = colors[style.color];
  ctx.lineWidth = style.width + (highlighted ? 1.4 : 0);
  ctx.setLineDash(style.dash);
  ctx.beginPath();
  ctx.moveTo(x0, y0);
  ctx.lineTo(x, y);
  ctx.stroke();
  drawArrowhead(ctx, style, x, y, angle, highlighted ? 7 : 5.5);
}

// Tracks the occupied rectangles, bucketed by vertical position to keep overlap tests cheap.
class Occupancy {
  constructor() { this.bands = new Map(); }

  static each(y, height, visit) {
    for (let band = Math.floor(y / 64); band <= Math.floor((y + height) / 64); ++band) visit(band);
  }
  isFree(x, y, width, height) {
    let free = true;
    Occupancy.each(y, height, (band) => {
      for (const other of this.bands.get(band) || []) {
        if (x < other.x + other.width && other.x < x + width &&
            y < other.y + other.height && other.y < y + height) free = false;
      }
    });
    return free;
  }
  occupy(x, y, width, height) {
    Occupancy.each(y, height, (band) => {
      if (!this.bands.has(band)) this.bands.set(band, []);
      this.bands.get(band).push({ x, y, width, height });
    });
  }
}

// Truncates `text` to fit `width`. Returns "" if a truncated text would have fewer than four
// characters.
function truncateToWidth(ctx, text, width) {
  if (ctx.measureText(text).width <= width) return text;
  let low = 0, high = text.length;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (ctx.measureText(text.slice(0, middle) + "\u2026").width <= width) low = middle;
    else high = middle - 1;
  }
  return low >= 4 ? text.slice(0, low) + "\u2026" : "";
}

// Draws text centered vertically on `y`. `outline` keeps it readable on top of lines.
function drawText(ctx, text, x, y, color, outline) {
  ctx.textBaseline = "middle";
  if (outline) {
    ctx.strokeStyle = colors.background;
    ctx.setLineDash([]);
    ctx.lineWidth = 4;
    ctx.lineJoin = "round";
    ctx.strokeText(text, x, y);
  }
  ctx.fillStyle = color;
  ctx.fillText(text, x, y);
}

// Like drawText(), but only if the space is free. Returns whether the text was drawn.
function drawTextIfFree(ctx, occupied, text, x, y, color) {
  const width = ctx.measureText(text).width;
  if (text === "" || !occupied.isFree(x, y - kTextHeight / 2, width, kTextHeight)) return false;
  occupied.occupy(x - 2, y - kTextHeight / 2, width + 4, kTextHeight);
  drawText(ctx, text, x, y, color, true);
  return true;
}
