// User interaction: search, filters, panning, zooming and selection. Also initializes the page.
"use strict";

const byId = (id) => document.getElementById(id);

// ---- search

function search(text) {
  const words = text.toLowerCase().split(/\s+/).filter((word) => word !== "");
  view.hits = [];
  view.hit = -1;
  if (words.length > 0) {
    for (const run of data.runs) {
      run.searchText.forEach((line, index) => {
        if (words.every((word) => line.includes(word))) view.hits.push({ run, index });
      });
    }
  }
  if (view.hits.length > 0) stepHit(1);
  showHitCount(text);
  scheduleDraw();
}

function showHitCount(text) {
  byId("found").textContent = text.trim() === "" ? ""
      : view.hits.length === 0 ? "none" : (view.hit + 1) + " of " + view.hits.length;
}

// Selects the next search hit, or the previous one if `delta` is -1.
function stepHit(delta) {
  if (view.hits.length === 0) return;
  view.hit = (view.hit + delta + view.hits.length) % view.hits.length;
  const { run, index } = view.hits[view.hit];
  select(run, index, true);
  showHitCount(byId("search").value);
}

// ---- filters and legend

function checkbox(checked, change, ...label) {
  const box = element("input");
  box.type = "checkbox";
  box.checked = checked;
  box.addEventListener("change", () => change(box.checked));
  return element("label", box, ...label);
}

function legendIcon(paint) {
  const swatch = element("canvas");
  const ratio = window.devicePixelRatio || 1;
  swatch.width = 34 * ratio;
  swatch.height = 16 * ratio;
  const ctx = swatch.getContext("2d");
  ctx.setTransform(ratio, 0, 0, ratio, 0, 0);
  paint(ctx);
  return swatch;
}

function setShown(set, key, shown) {
  const row = rowOfY(view.height / 2);
  const fraction = row / layout.total;
  if (shown) set.delete(key);
  else set.add(key);
  updateLayout();
  view.y = fraction * layout.total * view.rowHeight + kHeaderHeight - view.height / 2;
  clampView();
  scheduleDraw();
}

function legendOfKinds() {
  const part = element("div");
  data.kinds.forEach((name, kind) => {
    const count = data.runs.reduce(
        (sum, run) => sum + run.kind.filter((other) => other === kind).length, 0);
    if (count === 0) return;
    const label = checkbox(!view.hiddenKinds.has(kind),
                           (shown) => setShown(view.hiddenKinds, kind, shown),
                           legendIcon((ctx) => drawMark(ctx, name, 17, 8, 4.5)),
                           name.replaceAll("_", " "), element("span.count", String(count)));
    label.dataset.kind = name;
    part.append(label);
  });
  return part;
}

function legendOfArrows() {
  const names = { message: "message between nodes",
                  reordered: "message overtaken by a later one",
                  lost: "lost message, labeled with the reason",
                  client: "client request or reply", cause: "other causal link" };
  return Object.keys(names).map((style) => element("div.row", legendIcon((ctx) => {
    drawArrow(ctx, kStyles[style], 2, 8, style === "lost" ? 26 : 32, 8, 0, false);
  }), names[style]));
}

function legendOfBands() {
  const band = (alpha) => legendIcon((ctx) => {
    ctx.globalAlpha = alpha;
    ctx.fillStyle = colors.fault;
    ctx.fillRect(2, 1, 30, 14);
  });
  const line = (color) => legendIcon((ctx) => {
    ctx.strokeStyle = color;
    ctx.lineWidth = 2;
    drawCross(ctx, 6, 8, 4);
    ctx.setLineDash([6, 4]);
    ctx.beginPath();
    ctx.moveTo(12, 8);
    ctx.lineTo(33, 8);
    ctx.stroke();
  });
  const rows = [element("div.row", band(0.3), "duration of a fault"),
                element("div.row", legendIcon((ctx) => {
                  ctx.strokeStyle = colors.fault;
                  ctx.lineWidth = 2;
                  ctx.beginPath();
                  ctx.moveTo(8, 8);
                  ctx.lineTo(26, 8);
                  ctx.stroke();
                }), "node stop; the gap is its downtime"),
                element("div.row", line(colors.violation), "property violation")];
  if (data.runs.length > 1)
    rows.push(element("div.row", line(colors.reordered), "first difference between the runs"));
  return rows;
}

function legendOfLanes() {
  const columns = element("div.columns");
  for (const run of data.runs) {
    for (let lane = 0; lane <= run.nodes + run.clients; ++lane) {
      const key = laneKey(run, lane);
      columns.append(checkbox(!view.hiddenLanes.has(key),
                              (shown) => setShown(view.hiddenLanes, key, shown),
                              laneName(run, lane) + runSuffix(run)));
    }
  }
  return columns;
}

function showLegend() {
  byId("legend").replaceChildren(
      element("h2", "Event kinds and counts"), legendOfKinds(),
      element("h2", "Arrows"), ...legendOfArrows(),
      element("h2", "Bands and marks"), ...legendOfBands(),
      element("h2", "Lanes"), legendOfLanes());
}

function setSpacing(byTime) {
  const middle = { run: data.runs[0], index: 0 };
  const seen = drawn.events[drawn.events.length >> 1] || middle;
  const anchor = view.selected || seen;
  view.byTime = byTime;
  byId("by-time").checked = byTime;
  byId("by-steps").checked = !byTime;
  scrollTo(anchor.run, anchor.index);
  scheduleDraw();
}

// ---- selection

function distanceToSegment(x, y, { x0, y0, x1, y1 }) {
  const dx = x1 - x0, dy = y1 - y0;
  const length = dx * dx + dy * dy || 1;
  const fraction = Math.min(Math.max(((x - x0) * dx + (y - y0) * dy) / length, 0), 1);
  return Math.hypot(x - x0 - fraction * dx, y - y0 - fraction * dy);
}

// Returns { run, index } of the event, or else the arrow, at this point; null if there is none.
function hitTest(x, y) {
  let best = null, minDistance = 9;
  for (const event of drawn.events) {
    const distance = Math.hypot(event.x - x, event.y - y);
    if (distance < minDistance) [best, minDistance] = [event, distance];
  }
  if (best) return { run: best.run, index: best.index };
  minDistance = 5;
  for (const segment of drawn.arrows) {
    const distance = distanceToSegment(x, y, segment);
    if (distance < minDistance) [best, minDistance] = [segment, distance];
  }
  return best ? { run: best.run, index: best.arrow.index } : null;
}

function clickAt(x, y) {
  const target = hitTest(x, y);
  if (target) return select(target.run, target.index, false);
  clearSelection();
}

// Selects the next visible event of the selected run, or the previous one if `delta` is -1.
function stepEvent(delta) {
  const start = view.selected || { run: data.runs[0], index: -delta };
  let index = start.index + delta;
  while (index >= 0 && index < start.run.count && !passesFilters(start.run, index)) index += delta;
  if (index >= 0 && index < start.run.count) select(start.run, index, true);
}

// Without a violation, goes to the first anomaly.
function goToViolation() {
  for (const run of data.runs) {
    for (const event of [...run.violations.map((violation) => violation.event), run.focus]) {
      const index = event - run.first;
      if (index >= 0 && index < run.count) return select(run, index, true);
    }
  }
}

function goToDifference() {
  for (const run of data.runs) {
    const index = data.firstDifference - run.first;
    if (data.firstDifference > 0 && index >= 0 && index < run.count)
      return select(run, index, true);
  }
}

function zoomBy(factor) {
  zoomRows(factor, view.height / 2);
  scheduleDraw();
}

function zoomToFit() {
  view.rowHeight = 0;
  view.y = 0;
  clampView();
  scheduleDraw();
}

// ---- mouse and keys

function pointerPosition(event) {
  const box = canvas.getBoundingClientRect();
  return { x: event.clientX - box.left, y: event.clientY - box.top };
}

function moveBy(dx, dy) {
  view.x += dx;
  view.y += dy;
  clampView();
  scheduleDraw();
}

function moveToMap(y) {
  view.y = y / view.height * layout.total * view.rowHeight - view.height / 2;
  clampView();
  scheduleDraw();
}

function onWheel(event) {
  event.preventDefault();
  const { x, y } = pointerPosition(event);
  const factor = Math.exp(-event.deltaY * 0.002);
  if ((event.ctrlKey || event.metaKey) && event.shiftKey) zoomLanes(factor, x);
  else if (event.ctrlKey || event.metaKey) zoomRows(factor, y);
  else if (event.shiftKey) moveBy(event.deltaY, 0);
  else moveBy(event.deltaX, event.deltaY);
  scheduleDraw();
}

function bindMouse() {
  let drag = null;
  canvas.addEventListener("wheel", onWheel, { passive: false });
  canvas.addEventListener("pointerdown", (event) => {
    const point = pointerPosition(event);
    drag = { from: point, last: point, moved: false, map: point.x > view.width - kMapWidth };
    if (drag.map) moveToMap(point.y);
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    const point = pointerPosition(event);
    if (drag === null) {
      canvas.style.cursor = hitTest(point.x, point.y) ? "pointer" : "";
      return;
    }
    if (drag.map) return moveToMap(point.y);
    drag.moved = drag.moved || Math.hypot(point.x - drag.from.x, point.y - drag.from.y) > 4;
    if (!drag.moved) return;
    canvas.classList.add("dragging");
    moveBy(drag.last.x - point.x, drag.last.y - point.y);
    drag.last = point;
  });
  canvas.addEventListener("pointerup", (event) => {
    canvas.classList.remove("dragging");
    const { x, y } = pointerPosition(event);
    if (drag && !drag.moved && !drag.map) clickAt(x, y);
    drag = null;
  });
}

const kKeys = {
  ArrowDown: () => moveBy(0, 60), ArrowUp: () => moveBy(0, -60),
  ArrowRight: () => moveBy(60, 0), ArrowLeft: () => moveBy(-60, 0),
  PageDown: () => moveBy(0, view.height * 0.85), PageUp: () => moveBy(0, -view.height * 0.85),
  Home: () => moveBy(0, -Infinity), End: () => moveBy(0, Infinity),
  "+": () => zoomBy(1.25), "=": () => zoomBy(1.25), "-": () => zoomBy(0.8), 0: zoomToFit,
  j: () => stepEvent(1), k: () => stepEvent(-1), n: () => stepHit(1), N: () => stepHit(-1),
  v: goToViolation, d: goToDifference, t: () => setSpacing(!view.byTime),
  "/": () => byId("search").focus(),
  Escape: clearSelection,
};

function bindKeys() {
  document.addEventListener("keydown", (event) => {
    if (event.target === byId("search")) {
      if (event.key === "Enter") stepHit(event.shiftKey ? -1 : 1);
      if (event.key === "Escape") canvas.focus();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || !(event.key in kKeys)) return;
    event.preventDefault();
    kKeys[event.key]();
  });
}

function bindToolbar() {
  const on = (id, handler) => byId(id).addEventListener("click", handler);
  byId("search").addEventListener("input", () => search(byId("search").value));
  on("next", () => stepHit(1));
  on("previous", () => stepHit(-1));
  on("by-time", () => setSpacing(true));
  on("by-steps", () => setSpacing(false));
  on("zoom-out", () => zoomBy(0.8));
  on("zoom-in", () => zoomBy(1.25));
  on("fit", zoomToFit);
  on("violation", goToViolation);
  on("difference", goToDifference);
  byId("violation").hidden = data.runs.every((run) => run.violations.length === 0);
  byId("difference").hidden = data.firstDifference === 0;
}

// "#event=120" opens the page at this event.
function goToFragment() {
  const match = /^#event=(\d+)$/.exec(location.hash);
  const run = data.runs[0];
  const index = match ? Number(match[1]) - run.first : -1;
  if (index >= 0 && index < run.count) select(run, index, true);
  else if (data.firstDifference > 0) goToDifference();
  else goToViolation();
}

function init() {
  readColors();
  hideIdleLanes();
  updateLayout();
  showHeader();
  showEvent();
  showLegend();
  bindMouse();
  bindKeys();
  bindToolbar();
  resize();
  goToFragment();
  window.addEventListener("resize", resize);
  window.addEventListener("hashchange", goToFragment);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    readColors();
    showLegend();
    scheduleDraw();
  });
}

init();
