// Draws the background and frame of the diagram: phase and fault bands, lanes and their downtime,
// headers, event numbers, violation lines and the minimap.
"use strict";

// ---- bands

function runEdges(run) {
  const lanes = layout.lanes.filter((lane) => lane.run === run);
  if (lanes.length === 0) return null;
  const last = lanes[lanes.length - 1];
  return { left: kGutter + lanes[0].left - view.x,
           right: kGutter + last.left + last.width - view.x, lanes };
}

function fillTranslucent(color, alpha, x, y, width, height) {
  ctx.globalAlpha = alpha;
  ctx.fillStyle = color;
  ctx.fillRect(x, y, width, height);
  ctx.globalAlpha = 1;
}

// Assigns overlapping faults to separate columns of the simulator lane.
function faultColumns(run) {
  const ends = [];
  const bands = [];
  for (const fault of run.faults) {
    if (fault.end <= fault.begin) continue;
    let column = ends.findIndex((end) => end <= fault.begin);
    if (column < 0) column = ends.length;
    ends[column] = fault.end;
    bands.push({ fault, column });
  }
  return { bands, columns: Math.max(1, ends.length) };
}

function drawFaults(run, occupied) {
  const edges = runEdges(run);
  const lane = layout.lane.get(laneKey(run, 0));
  if (!edges) return;
  const { bands, columns } = faultColumns(run);
  for (const { fault, column } of bands) {
    const begin = fault.event >= run.first && fault.event <= run.last
        ? yOf(run, fault.event - run.first) : yOfRow(rowOfTime(run, fault.begin));
    const end = Math.max(yOfRow(rowOfTime(run, fault.end)), begin + 2);
    if (end < kHeaderHeight || begin > bottomY()) continue;
    fillTranslucent(colors.fault, 0.09, edges.left, begin, edges.right - edges.left, end - begin);
    if (!lane) continue;
    const room = lane.width * 0.74;
    const width = room / columns;
    const x = kGutter + lane.left - view.x + 4 + column * width;
    fillTranslucent(colors.fault, 0.22, x, begin, width - 3, end - begin);
    ctx.strokeStyle = colors.fault;
    ctx.setLineDash([]);
    ctx.lineWidth = 1;
    ctx.strokeRect(x + 0.5, begin, width - 4, end - begin);
    drawBandText(fault.kind + ": " + fault.text, x + 4, Math.max(begin, kHeaderHeight), width - 10,
                 Math.min(end, bottomY()), occupied);
  }
}

// Word-wraps text between `top` and `bottom`, or rotates it if the band is narrow.
function drawBandText(text, x, top, width, bottom, occupied) {
  ctx.font = kFont;
  if (width < 40) {
    if (width < 8 || bottom - top < 40) return;
    ctx.save();
    ctx.translate(x + width / 2 + 2, top + 6);
    ctx.rotate(Math.PI / 2);
    drawText(ctx, truncateToWidth(ctx, text, bottom - top - 12), 0, 0, colors.foreground, false);
    ctx.restore();
    return;
  }
  let y = top + 9;
  let line = "";
  const flush = () => {
    if (line === "" || y + 7 > bottom) return;
    drawText(ctx, truncateToWidth(ctx, line, width), x, y, colors.foreground, false);
    occupied.occupy(x, y - 7, width, 14);
    y += 14;
  };
  for (const word of text.split(" ")) {
    const longer = line === "" ? word : line + " " + word;
    if (line !== "" && ctx.measureText(longer).width > width) {
      flush();
      line = word;
    } else {
      line = longer;
    }
  }
  flush();
}

function drawPhases(run, x, width) {
  run.phases.forEach((phase, i) => {
    const top = yOfRow(view.byTime ? rowOf(run, phase.begin)
                                   : layout.rows[run.first + phase.begin - data.first]);
    const bottom = yOfRow(view.byTime ? rowOf(run, phase.end)
                                      : layout.rows[run.first + phase.end + 1 - data.first]);
    if (bottom < kHeaderHeight || top > bottomY()) return;
    ctx.fillStyle = i % 2 === 0 ? colors.phase : colors.rule;
    ctx.fillRect(x, top, width, Math.max(bottom - top, 1));
    const from = Math.max(top, kHeaderHeight), to = Math.min(bottom, bottomY());
    if (to - from < 34) return;
    ctx.save();
    ctx.translate(x + width / 2, from + 6);
    ctx.rotate(Math.PI / 2);
    ctx.font = kFont;
    drawText(ctx, truncateToWidth(ctx, phase.name, to - from - 10), 0, 0, colors.muted, false);
    ctx.restore();
  });
}

// ---- lanes

function drawLanes() {
  for (const lane of layout.lanes) {
    const x = Math.round(kGutter + lane.line - view.x) + 0.5;
    ctx.strokeStyle = colors.lane;
    ctx.lineWidth = 1.2;
    const downtimes = lane.run.downtimes.filter(
        (downtime) => downtime.lane === lane.lane && lane.kind === "node");
    let top = Math.max(kHeaderHeight, yOfRow(0));
    const end = Math.min(bottomY(), yOfRow(layout.total));
    for (const downtime of downtimes) {
      const begin = downtime.event >= lane.run.first && downtime.event <= lane.run.last
          ? yOf(lane.run, downtime.event - lane.run.first)
          : yOfRow(rowOfTime(lane.run, downtime.begin));
      const restart = Number.isFinite(downtime.end)
          ? yOfRow(rowOfTime(lane.run, downtime.end)) + (view.byTime ? 0 : view.rowHeight / 2)
          : end;
      drawLaneLine(x, top, Math.min(begin, end), lane.kind === "run");
      drawNodeStop(lane, downtime, x, begin, restart);
      top = Math.max(top, restart);
    }
    drawLaneLine(x, top, end, lane.kind === "run");
    if (lane.first && lane.run.index > 0) {
      ctx.strokeStyle = colors.foreground;
      ctx.setLineDash([]);
      const edge = Math.round(kGutter + lane.left - view.x) + 0.5;
      ctx.beginPath();
      ctx.moveTo(edge, kHeaderHeight);
      ctx.lineTo(edge, bottomY());
      ctx.stroke();
    }
  }
}

function drawLaneLine(x, top, bottom, faint) {
  if (bottom <= top) return;
  ctx.setLineDash(faint ? [1, 4] : []);
  ctx.beginPath();
  ctx.moveTo(x, top);
  ctx.lineTo(x, bottom);
  ctx.stroke();
}

// Draws the bar and the reason at the point where a node stopped.
function drawNodeStop(lane, downtime, x, begin, restart) {
  if (downtime.event === 0 || begin < kHeaderHeight || begin > bottomY()) return;
  ctx.strokeStyle = colors.fault;
  ctx.lineWidth = 2;
  ctx.setLineDash([]);
  ctx.beginPath();
  ctx.moveTo(x - 8, begin + 5);
  ctx.lineTo(x + 8, begin + 5);
  ctx.stroke();
  ctx.lineWidth = 1.2;
  ctx.strokeStyle = colors.lane;
  if (view.rowHeight < 9) return;
  ctx.font = kFont;
  drawText(ctx, truncateToWidth(ctx, downtime.reason, lane.width * 0.5), x + 11, begin + 6,
           colors.fault, true);
}

// ---- frame

function drawNumbers(run, x, occupied) {
  ctx.font = kFont;
  for (let index = 0; index < run.count; ++index) {
    if (!isVisible(run, index)) continue;
    const y = yOf(run, index);
    if (y < kHeaderHeight + 4 || y > bottomY()) continue;
    if (!occupied.isFree(x, y - 7, 10, 14)) continue;
    occupied.occupy(x, y - 7, 10, 14);
    const number = String(run.first + index);
    const time = (run.time[index] / 1000).toFixed(3);
    drawText(ctx, number, x + 38 - ctx.measureText(number).width, y, colors.foreground, false);
    drawText(ctx, time, x + 102 - ctx.measureText(time).width, y, colors.muted, false);
  }
}

// Draws a labeled line across all lanes of a run.
function drawMarkLine(run, index, color, text) {
  const edges = runEdges(run);
  const y = yOf(run, index);
  if (!edges || y < kHeaderHeight || y > bottomY()) return;
  ctx.strokeStyle = color;
  ctx.lineWidth = 1.6;
  ctx.setLineDash([6, 4]);
  ctx.beginPath();
  ctx.moveTo(edges.left, y + 8);
  ctx.lineTo(edges.right, y + 8);
  ctx.stroke();
  ctx.font = kBold;
  ctx.lineWidth = 2.4;
  ctx.setLineDash([]);
  ctx.strokeStyle = color;
  drawCross(ctx, edges.left + 12, y + 8, 5);
  drawText(ctx, truncateToWidth(ctx, text, edges.right - edges.left - 40), edges.left + 24,
           y + 17, color, true);
}

function drawMarkLines(run) {
  const marked = new Set();
  for (const violation of run.violations) {
    const index = violation.event - run.first;
    if (index < 0 || index >= run.count || marked.has(index)) continue;
    marked.add(index);
    drawMarkLine(run, index, colors.violation, violation.property + ": " + violation.text);
  }
  const index = data.firstDifference - run.first;
  if (data.firstDifference > 0 && index >= 0 && index < run.count) {
    drawMarkLine(run, index, colors.reordered,
                 "event " + data.firstDifference + ": first difference");
  }
}

function drawHeaders() {
  ctx.fillStyle = colors.background;
  ctx.fillRect(0, 0, view.width, kHeaderHeight);
  ctx.strokeStyle = colors.foreground;
  ctx.lineWidth = 1;
  ctx.setLineDash([]);
  ctx.beginPath();
  ctx.moveTo(0, kHeaderHeight - 0.5);
  ctx.lineTo(rightX(), kHeaderHeight - 0.5);
  ctx.stroke();
  ctx.font = kFont;
  drawText(ctx, "event", 12 + data.runs.length * 14, kHeaderHeight / 2, colors.muted, false);
  drawText(ctx, "time ms", 68 + data.runs.length * 14, kHeaderHeight / 2, colors.muted, false);
  if (kBlameMargin > 0)
    drawText(ctx, "P(fail)", kBlameLeft, kHeaderHeight / 2, colors.violation, false);
  clipTo(kGutter - 6, 0, rightX() - kGutter + 6, kHeaderHeight, () => {
    ctx.font = "600 13px system-ui, Arial, sans-serif";
    for (const lane of layout.lanes) {
      const name = laneName(lane.run, lane.lane) + (lane.kind === "run" ? runSuffix(lane.run) : "");
      const width = ctx.measureText(name).width;
      const x = kGutter + lane.line - view.x;
      // The simulator lane extends to the left of its line.
      drawText(ctx, name, x - (lane.kind === "run" ? width - 4 : width / 2), kHeaderHeight / 2,
               colors.foreground, false);
    }
  });
}

// Draws the minimap on the right: faults, violations, search hits and the viewport.
function drawMinimap() {
  const x = rightX();
  const height = view.height;
  const whole = Math.max(layout.total, 1);
  ctx.fillStyle = colors.panel;
  ctx.fillRect(x, 0, kMapWidth, height);
  const bar = (begin, end, color, alpha) =>
    fillTranslucent(color, alpha, x + 1, begin / whole * height, kMapWidth - 2,
             Math.max((end - begin) / whole * height, 2));
  for (const run of data.runs) {
    for (const fault of run.faults)
      bar(rowOfTime(run, fault.begin), rowOfTime(run, fault.end), colors.fault, 0.4);
    for (const violation of run.violations) {
      const index = violation.event - run.first;
      if (index >= 0 && index < run.count)
        bar(rowOf(run, index), rowOf(run, index), colors.violation, 1);
    }
  }
  for (const hit of view.hits) {
    const row = rowOf(hit.run, hit.index);
    bar(row, row, colors.reordered, 0.8);
  }
  ctx.strokeStyle = colors.foreground;
  ctx.lineWidth = 1.2;
  ctx.setLineDash([]);
  const top = view.y / view.rowHeight / whole * height;
  const size = (height - kHeaderHeight) / view.rowHeight / whole * height;
  ctx.strokeRect(x + 1, top, kMapWidth - 2, Math.min(size, height - top));
}
