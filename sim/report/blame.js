// Draws the result of `vordb-sim blame`: the failure probability as a curve to the left of the
// lanes, and a horizontal line at each event whose decisions raised it.
"use strict";

const kBlameLeft = 146;
const kBlameWidth = kBlameMargin - 14;  // the width at 100%

// The event of a point is the first one in which its forks made new decisions.
function blamePosition(run, event) {
  const index = Math.min(Math.max(event - run.first, 0), run.count - 1);
  return { index, y: Math.max(yOf(run, index), kHeaderHeight) };
}

function drawBlameCurve(run) {
  const { forks, curve } = run.blame;
  const base = kBlameLeft;
  const xOfFailed = (failed) => base + failed / forks * kBlameWidth;
  ctx.beginPath();
  ctx.moveTo(base, kHeaderHeight);
  let x = base, y = kHeaderHeight;
  for (const [event, failed] of curve) {
    y = blamePosition(run, event).y;
    ctx.lineTo(x, y);
    x = xOfFailed(failed);
    ctx.lineTo(x, y);
  }
  ctx.lineTo(base, y);
  ctx.closePath();
  ctx.globalAlpha = 0.25;
  ctx.fillStyle = colors.violation;
  ctx.fill();
  ctx.globalAlpha = 1;
  ctx.strokeStyle = colors.violation;
  ctx.lineWidth = 1;
  ctx.setLineDash([]);
  ctx.stroke();
}

function drawBlameLines(run) {
  for (const [event, text] of run.blame.jumps) {
    const index = event - run.first;
    if (index >= 0 && index < run.count) drawMarkLine(run, index, colors.fault, text);
  }
}
