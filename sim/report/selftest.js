// The page's self-test, which runs if the URL ends in #selftest (see scripts/page_test.sh). It sets
// the title to PASS with statistics, or to FAIL with the reason.
"use strict";

function expect(condition, message) {
  if (!condition) throw new Error(message);
}

function kindBox(name) {
  return document.querySelector('#legend label[data-kind="' + name + '"] input');
}

function setKind(name, shown) {
  const box = kindBox(name);
  if (box && box.checked !== shown) box.click();
}

function testAllDrawn() {
  for (const box of document.querySelectorAll("#legend input")) {
    if (!box.checked) box.click();
  }
  zoomToFit();
  draw();
  const all = data.runs.reduce((sum, run) => sum + run.count, 0);
  expect(drawn.events.length === all, "drew " + drawn.events.length + " of " + all + " events");
  const arrows = data.runs.reduce((sum, run) => sum + run.arrows.length, 0);
  expect(drawn.arrows.length === arrows, "drew " + drawn.arrows.length + " of " + arrows +
         " arrows");
  const painted = new Set(ctx.getImageData(0, 0, canvas.width, canvas.height).data);
  expect(painted.size > 4, "the canvas is blank");
  return all;
}

function testFilter() {
  const tick = data.kinds.indexOf("tick");
  const ticks = data.runs.reduce(
      (sum, run) => sum + run.kind.filter((kind) => kind === tick).length, 0);
  expect(ticks > 0, "the run has no ticks");
  const before = drawn.events.length;
  setKind("tick", false);
  draw();
  expect(drawn.events.length === before - ticks, "hiding ticks changed the count of other events");
  expect(drawn.events.every(({ run, index }) => run.kind[index] !== tick),
         "a hidden tick is drawn");
  setKind("tick", true);
}

function testCulling() {
  view.rowHeight = kRowHeight;
  view.y = 0;
  clampView();
  draw();
  const limit = Math.ceil(view.height / kRowHeight) + 2;
  expect(drawn.events.length <= limit * data.runs.length, "drew events outside the viewport");
  expect(drawn.events.length > 0, "drew nothing");
}

function testSearch() {
  const run = data.runs[0];
  const last = run.count - 1;
  byId("search").value = "#" + (run.first + last);
  byId("search").dispatchEvent(new Event("input"));
  expect(view.hits.some((hit) => hit.run === run && hit.index === last),
         "search by event number failed");
  draw();
  expect(drawn.events.some((event) => event.index === view.selected.index),
         "the search hit is not visible");
  byId("search").value = "no such words in any run";
  byId("search").dispatchEvent(new Event("input"));
  expect(view.hits.length === 0, "search returned a false hit");
  byId("search").value = "";
  byId("search").dispatchEvent(new Event("input"));
}

function testClick() {
  clearSelection();
  draw();
  const event = drawn.events.find(({ run, index, y }) => run.effects[index].length > 0 &&
                                                      y > kHeaderHeight + 20);
  expect(event !== undefined, "no visible event has an effect");
  const box = canvas.getBoundingClientRect();
  const pointer = { clientX: box.left + event.x, clientY: box.top + event.y, pointerId: 1 };
  canvas.setPointerCapture = () => {};
  canvas.dispatchEvent(new PointerEvent("pointerdown", pointer));
  canvas.dispatchEvent(new PointerEvent("pointerup", pointer));
  const text = byId("event").textContent;
  expect(text.includes("#" + (event.run.first + event.index) + " "),
         "a click did not open the panel");
  // A flight recording is replayed by call number, and its clients' events have none.
  const number = event.run.flight ? event.run.flight.calls[event.index]
                                  : event.run.first + event.index;
  expect(number === 0 || text.includes("--until " + number), "the panel has no command");
  byId("event").querySelector("a").click();
  expect(view.selected.index !== event.index, "a panel link did not change the selection");
}

// The panel shows the old and new values of changed fields.
function testState() {
  for (const run of data.runs) {
    const index = run.notesOf.findIndex((notes) => notes.some((note) => note.changes.length > 0));
    expect(index >= 0, "no event has state changes");
    select(run, index, true);
    const [field, before, after] =
        run.notesOf[index].find((note) => note.changes.length > 0).changes[0];
    const row = byId("event").querySelector("table.state tr");
    expect(row.textContent === field + before + after, "the panel does not show the state change");
  }
}

function testSpacing() {
  const run = data.runs[0];
  setSpacing(true);
  draw();
  const last = rowOf(run, run.count - 1);
  expect(last <= layout.total + 0.001, "the time scale exceeds the page");
  for (let index = 1; index < run.count; ++index)
    expect(rowOf(run, index) >= rowOf(run, index - 1), "rows are not in time order");
  setSpacing(false);
}

function testDifference() {
  if (data.firstDifference === 0) return;
  clearSelection();
  byId("difference").click();
  expect(view.selected.run.first + view.selected.index === data.firstDifference,
         "the first difference is not selected");
}

// The blame data is complete and its curve is drawn.
function testBlame() {
  for (const run of data.runs.filter((run) => run.blame)) {
    const { forks, curve, jumps } = run.blame;
    expect(curve[curve.length - 1][1] === forks, "the blame curve does not end at 100%");
    expect(jumps.length > 0, "the blame curve has no jumps");
    zoomToFit();
    draw();
    const ratio = window.devicePixelRatio || 1;
    const strip = ctx.getImageData(kBlameLeft * ratio, kHeaderHeight * ratio, kBlameWidth * ratio,
                                   canvas.height - kHeaderHeight * ratio).data;
    const background = strip.filter((_, i) => i % 4 === 1 && strip[i] > 240).length;
    expect(background > 0 && background < strip.length / 4, "the curve is not drawn");
  }
}

// Returns the mean time, in milliseconds, to draw the whole run.
function measureDrawTime() {
  zoomToFit();
  const begin = performance.now();
  for (let i = 0; i < 5; ++i) draw();
  return (performance.now() - begin) / 5;
}

function selfTest() {
  try {
    const all = testAllDrawn();
    testFilter();
    testCulling();
    testSearch();
    testClick();
    testState();
    testSpacing();
    testDifference();
    testBlame();
    document.title =
        "PASS " + all + " events, " + Math.round(measureDrawTime()) + " ms to draw all";
  } catch (error) {
    document.title = "FAIL: " + error.message;
  }
}

if (location.hash === "#selftest") selfTest();
