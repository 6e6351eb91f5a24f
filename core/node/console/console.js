// The web console. It polls the node that served it and sends only GET requests.
//
// Keys, values and names are untrusted. They enter the page only as text nodes, through element().

const POLL_MS = 2000;
const TIMEOUT_MS = 8000;
const HISTORY_MS = 10 * 60 * 1000;
const PAGE_SIZE = 100;
const MAX_TEXT_LENGTH = 65536;
const MAX_MOVES = 8;
const TYPE_NAMES = { lww: "registers", orswot: "sets", pn_counter: "counters", redis: "Redis" };

// ---- DOM and HTTP

const byId = (id) => document.getElementById(id);

function populate(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}
const element = (tag, attributes, ...children) =>
  populate(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
  populate(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

function link(text, action) {
  const button = element("button", { class: "link" }, text);
  button.onclick = action;
  return button;
}

function table(titles, rows) {
  const row = (tag, cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, cell)));
  return element("table", {}, row("th", titles), ...rows.map((cells) => row("td", cells)));
}

// Leaves unchanged content in place, so that it keeps the selection and the keyboard focus.
function show(id, ...children) {
  const target = byId(id);
  const updated = target.cloneNode(false);
  updated.append(...children);
  if (!updated.isEqualNode(target)) target.replaceChildren(...updated.childNodes);
}

// Returns the response and its text. Throws an Error with a message for the user.
async function get(path) {
  // location.href may contain credentials, which fetch() rejects.
  const url = new URL(path, location.origin + location.pathname);
  let response, text;
  try {
    response = await fetch(url, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) });
    text = await response.text();
  } catch {
    throw new Error(`${location.host} does not respond.`);
  }
  if (response.ok) return { response, text };
  const isJson = response.headers.get("Content-Type") === "application/json";
  const body = isJson ? JSON.parse(text) : { message: `HTTP status ${response.status}` };
  throw new Error([body.message ?? "not found", body.hint].filter(Boolean).join("; "));
}
const getJson = async (path) => JSON.parse((await get(path)).text);

// ---- formatting

const formatNumber = (value) => value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
const formatRate = (value) => `${formatNumber(value)}/s`;
const formatSeconds = (value) =>
  value < 1 ? `${formatNumber(value * 1000)} ms` : `${formatNumber(value)} s`;

function formatBytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1);
  return `${formatNumber(value / 1024 ** power)} ${units[power]}`;
}

const optional = (value, format) => (value === undefined ? "–" : format(value));
const withCode = (text) =>
  text.split("`").map((part, index) => (index % 2 ? element("code", {}, part) : part));
const abbreviate = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text);

// ---- health

function showSummary(severity, text, problems) {
  byId("health").className = `card ${severity}`;
  document.title = severity === "ok" ? "VorDB console" : `${severity} – VorDB console`;
  show("summary", text);
  show("problems", ...problems.map((problem) =>
    element("li", { class: problem.severity },
      element("div", { class: "dot" }, problem.message),
      element("div", { class: "muted" }, ...withCode(problem.remedy)))));
}

function showRing({ replicas, available_replicas: available }) {
  const severityOf = (count, total) =>
    count === 0 ? "critical" : count < total ? "warning" : "ok";
  const point = (position) => {
    const angle = (2 * Math.PI * position) / replicas.length;
    return `${(90 * Math.sin(angle)).toFixed(2)} ${(-90 * Math.cos(angle)).toFixed(2)}`;
  };
  const groups = new Map();
  replicas.forEach((total, partition) => {
    const label = `${available[partition]} of ${total} replicas`;
    if (!groups.has(label))
      groups.set(label, { severity: severityOf(available[partition], total), count: 0, arcs: "" });
    const group = groups.get(label);
    const arcTo = (fraction) => `A90 90 0 0 1 ${point(partition + fraction)}`;
    group.arcs += `M${point(partition)}${arcTo(0.4)}${arcTo(0.8)}`;
    group.count++;
  });
  const sorted = [...groups].sort(([a], [b]) => b.localeCompare(a));
  show("ring", ...sorted.map(([, group]) => svg("path", { class: group.severity, d: group.arcs })),
    svg("text", {}, replicas.length));
  show("ring-legend", ...sorted.map(([label, group]) =>
    element("li", { class: `dot ${group.severity}` }, `${group.count} with ${label}`)));
}

function showMembers({ members, problems, site_links: links }) {
  const sites = [...new Set(members.map((member) => member.site))];
  if (sites.length < 2) return show("members", memberTable(members, problems));
  const describe = (link) => `${link.from_site}: ${link.reachable ? `${link.round_trip_ms} ms away, `
    : "unreachable, "}lag ${formatSeconds(link.lag_ms / 1000)}`;
  show("members", ...sites.flatMap((site) => [
    element("h3", {}, `Site ${site}`),
    element("p", { class: "muted" }, links.filter((link) => link.site === site).map(describe).join(" · ")),
    memberTable(members.filter((member) => member.site === site), problems),
  ]));
}

function memberTable(members, problems) {
  const total = members.reduce((sum, member) => sum + member.partitions, 0) || 1;
  const severityOf = (member) =>
    problems.find((problem) => problem.node_id === member.node_id)?.severity ?? "ok";
  return table(
    ["Node", "Status", "Zone", "Share", "Lag", "Clock", "Certificate", "Version"],
    members.map((member) => [
      element("span", { title: member.address }, member.node_id),
      element("span", { class: `dot ${severityOf(member)}` }, member.state),
      member.zone || "–",
      `${Math.round((100 * member.partitions) / total)}%`,
      optional(member.replication_lag_ms, (ms) => formatSeconds(ms / 1000)),
      optional(member.clock_offset_ms, (ms) => `${ms > 0 ? "+" : ""}${ms} ms`),
      optional(member.certificate_expires_seconds,
        (seconds) => (seconds <= 0 ? "expired" : `${Math.floor(seconds / 86400)} days left`)),
      member.version ?? "–",
    ]));
}

async function pollHealth() {
  try {
    const health = await getJson("admin/health");
    show("observer", `as seen by ${health.node_id}`);
    showSummary(health.status, health.summary, health.problems);
    showRing(health);
    showMembers(health);
    document.body.classList.remove("stale");
  } catch (error) {
    document.body.classList.add("stale");
    showSummary("critical", "The state of the cluster is unknown.", [{
      severity: "critical",
      message: error.message,
      remedy: "Open the console of another member, or run `vordb-cli check --host MEMBER`.",
    }]);
  }
}

// ---- charts

// Sums each metric over its labels. Histogram buckets are keyed by their upper bound.
function parseMetrics(text) {
  const totals = {}, histograms = {};
  for (const [, name, labels, value] of text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)) {
    if (labels?.includes('"list_buckets"')) continue;  // the console's own requests
    const bound = labels?.match(/\ble="([^"]+)"/)?.[1];
    if (bound === undefined) {
      totals[name] = (totals[name] ?? 0) + Number(value);
    } else {
      const histogram = (histograms[name] ??= new Map());
      const key = bound === "+Inf" ? Infinity : Number(bound);
      histogram.set(key, (histogram.get(key) ?? 0) + Number(value));
    }
  }
  return { time: Date.now(), totals, histograms };
}

// The quantile of the observations between two samples, interpolated as in Prometheus'
// histogram_quantile(). Returns undefined if there were none.
function quantile(before, after, name, fraction) {
  const countUpTo = (bound) =>
    (after.histograms[name]?.get(bound) ?? 0) - (before.histograms[name]?.get(bound) ?? 0);
  const rank = fraction * countUpTo(Infinity);
  if (rank <= 0) return undefined;
  let lower = 0;
  for (const upper of after.histograms[name].keys()) {
    if (upper === Infinity) break;
    if (countUpTo(upper) >= rank)
      return lower + ((upper - lower) * (rank - countUpTo(lower))) / (countUpTo(upper) - countUpTo(lower));
    lower = upper;
  }
  return lower;
}

function pointBetween(before, after) {
  const rate = (name) =>
    (1000 * (after.totals[name] - before.totals[name])) / (after.time - before.time);
  const requests = "vordb_request_duration_seconds_bucket";
  const syncs = "vordb_disk_sync_duration_seconds_bucket";
  return {
    time: after.time,
    requests: rate("vordb_request_count_total"),
    failures: rate("vordb_unavailable_responses_total"),
    p50: quantile(before, after, requests, 0.5),
    p99: quantile(before, after, requests, 0.99),
    syncP50: quantile(before, after, syncs, 0.5),
    syncP99: quantile(before, after, syncs, 0.99),
    free: after.totals.vordb_disk_free_bytes,
  };
}

// Each series is [field of a point, label, color class].
const CHARTS = [
  ["Requests", formatRate, [["requests", "all", "accent"], ["failures", "failed (503)", "critical"]]],
  ["Latency", formatSeconds, [["p50", "p50", "accent"], ["p99", "p99", "second"]]],
  ["fsync", formatSeconds, [["syncP50", "p50", "accent"], ["syncP99", "p99", "second"]]],
  ["Disk space", formatBytes, [["free", "free", "accent"]]],
];

function chart([title, format, series], points) {
  const [width, top, bottom] = [280, 14, 94];
  const max = Math.max(0, ...series.flatMap(([field]) => points.map((point) => point[field] ?? 0)));
  const now = points.at(-1).time;
  // The time axis grows with the history.
  const minutes = Math.max(1, Math.ceil((now - points[0].time) / 60000));
  const path = (field) => points.map((point, index) => {
    if (point[field] === undefined) return "";
    const x = width * (1 - (now - point.time) / (minutes * 60000));
    const y = bottom - ((bottom - top) * point[field]) / (max || 1);
    const position = `${x.toFixed(1)} ${y.toFixed(1)}`;
    return points[index - 1]?.[field] === undefined ? `M${position}h0` : `L${position}`;
  }).join("");
  return element("figure", {},
    element("figcaption", {}, title),
    element("ul", { class: "legend" }, ...series.map(([field, label, color]) =>
      element("li", { class: `dot ${color}` }, `${label} ${optional(points.at(-1)?.[field], format)}`))),
    svg("svg", { viewBox: `0 0 ${width} 110`, role: "img", "aria-label": title },
      ...[top, bottom].map((y) => svg("line", { x2: width, y1: y, y2: y })),
      svg("text", { y: 10 }, max > 0 ? format(max) : ""),
      svg("text", { y: 106 }, `${minutes} min ago`),
      svg("text", { x: width, y: 106, "text-anchor": "end" }, "now"),
      ...series.map(([field, , color]) => svg("path", { class: color, d: path(field) }))));
}

let lastSample;
let points = [];

async function pollMetrics() {
  let point = { time: Date.now() };  // a gap in every series
  try {
    const sample = parseMetrics((await get("metrics")).text);
    const cpuTime = (each) => each.totals.process_cpu_seconds_total;
    // A restart resets all counters.
    if (lastSample && cpuTime(sample) >= cpuTime(lastSample)) point = pointBetween(lastSample, sample);
    lastSample = sample;
    show("metrics-error");
  } catch (error) {
    lastSample = undefined;
    show("metrics-error", error.message);
  }
  points = [...points.filter((old) => old.time > point.time - HISTORY_MS), point];
  show("charts", ...CHARTS.map((definition) => chart(definition, points)));
}

// ---- handoffs and buckets

// The most partitions that were in transfer at once. The node reports only the remaining ones.
let handoffTotal = 0;

async function pollHandoffs() {
  const handoff = await getJson("admin/handoff");
  const remaining = handoff.moving + handoff.draining;
  handoffTotal = remaining === 0 ? 0 : Math.max(handoffTotal, remaining);
  const sentences = [];
  if (remaining > 0) {
    sentences.push(`${handoff.moving} partitions are moving, and former owners are handing off ` +
      `${handoff.draining}. This node has received ${formatBytes(handoff.received_bytes)} and sent ` +
      `${formatBytes(handoff.sent_bytes)}.`);
  }
  if (handoff.joining.length > 0) sentences.push(`Waiting for ${handoff.joining.join(", ")} to join.`);
  if (handoff.waits_for.length > 0)
    sentences.push(`Blocked by unresponsive members: ${handoff.waits_for.join(", ")}.`);
  show("handoff-summary", sentences.join(" ") || "No partitions are moving.");
  Object.assign(byId("handoff-progress"),
    { hidden: remaining === 0, max: handoffTotal || 1, value: handoffTotal - remaining });
  const rows = handoff.moves.slice(0, MAX_MOVES)
    .map((move) => [move.partition, move.from.join(", "), move.to.join(", ")]);
  if (handoff.moves.length > MAX_MOVES) rows.push([`and ${handoff.moves.length - MAX_MOVES} more`, "", ""]);
  show("handoffs", ...(rows.length > 0 ? [table(["Partition", "From", "To"], rows)] : []));
}

function usageCells(usage) {
  if (!usage || usage.keys === null) return ["–", "–"];
  return [usage.exact ? usage.keys.toLocaleString("en-US") : `≈ ${formatNumber(usage.keys)}`, formatBytes(usage.bytes)];
}

async function pollBuckets() {
  const [buckets, usage] = await Promise.all([getJson("buckets"), getJson("admin/usage")]);
  show("nodes-usage", usage.nodes.map((node) =>
    `${node.node_id}: ${formatNumber(node.keys)} keys, ${formatBytes(node.disk_bytes)} on disk`).join(" · "));
  show("buckets", table(
    ["Name", "Type", "Level", "N", "W", "R", "TTL", "Keys", "Size per copy"],
    buckets.map((bucket) => [
      link(bucket.name, () => (bucket.type === "redis" ? openRedisBucket : openBucket)(bucket)),
      TYPE_NAMES[bucket.type] ?? bucket.type,
      bucket.consistency ?? "–",
      bucket.replication_n,
      bucket.write_quorum,
      bucket.read_quorum,
      bucket.ttl_seconds ? `${bucket.ttl_seconds} s` : "–",
      ...usageCells(usage.buckets.find((row) => row.name === bucket.name)),
    ])));
}

// ---- key browser

function dataPath(segments, parameters) {
  // Browsers resolve these segments even if they are percent-encoded.
  if (segments.some((segment) => segment === "." || segment === ".."))
    throw new Error('A browser cannot request the names "." and "..". Use vordb-cli.');
  const query = Object.entries(parameters).filter(([, value]) => value !== undefined);
  return `bucket/${segments.map(encodeURIComponent).join("/")}?${new URLSearchParams(query)}`;
}

// The number of the latest request of each pane. Responses to earlier ones are discarded.
const latestRequest = { keys: 0, value: 0 };

// Fills a pane with the result of `load`: { children, status, loadNext }.
async function loadPane(pane, nextButton, load) {
  const request = ++latestRequest[pane];
  show(pane);
  show(`${pane}-status`, "Loading…");
  byId(nextButton).hidden = true;
  const result = await load().catch((error) => ({ status: error.message }));
  if (request !== latestRequest[pane]) return;
  show(pane, ...(result.children ?? []));
  show(`${pane}-status`, result.status ?? "");
  Object.assign(byId(nextButton), { hidden: !result.loadNext, onclick: result.loadNext });
}

function showBrowser(bucket) {
  byId("browser").hidden = false;
  byId("lookup").hidden = bucket.type === "redis";
  show("bucket-name", bucket.name);
  show("key-name");
  loadPane("value", "next-elements", async () => ({}));
}

// HTTP does not serve Redis keys, so the pane shows the commands that list them.
function openRedisBucket(bucket) {
  showBrowser(bucket);
  loadPane("keys", "next-keys", async () => {
    const port = (await getJson("status")).redis_port;
    const database = bucket.name.replace(/^redis-(1[0-4]|\d)$/, "$1");
    return {
      status: port
        ? `To list these keys, run redis-cli -h ${location.hostname} -p ${port}, then SELECT ${database} and SCAN 0.`
        : "To access these keys with redis-cli, set redis_port on this node.",
    };
  }).then(() => byId("browser").scrollIntoView());
}

function openBucket(bucket) {
  showBrowser(bucket);
  byId("lookup").onsubmit = (event) => {
    event.preventDefault();
    showValue(bucket, byId("lookup-key").value);
  };
  showKeys(bucket).then(() => byId("browser").scrollIntoView());
}

function showKeys(bucket, after) {
  return loadPane("keys", "next-keys", async () => {
    const page = await getJson(dataPath([bucket.name], { limit: PAGE_SIZE, after }));
    return {
      children: page.keys.sort().map((key) =>
        element("li", {}, link(abbreviate(key, 200), () => showValue(bucket, key)))),
      status: page.keys.length === 0 ? "No keys on this page." : "",
      loadNext: page.next === undefined ? null : () => showKeys(bucket, page.next),
    };
  });
}

function showValue(bucket, key, after) {
  show("key-name", abbreviate(key, 200));
  return loadPane("value", "next-elements", async () => {
    const parameters = bucket.type === "orswot" ? { limit: PAGE_SIZE, after } : {};
    const { response, text } = await get(dataPath([bucket.name, key], parameters));
    const body = JSON.parse(text);
    // JSON.parse() would round a counter beyond 2^53.
    const values = typeof body.value === "number" ? [text.match(/"value":(-?\d+)[^:]*(:true\})?$/)[1]]
      : body.members ?? [body.value_base64 ?? body.value];
    const expiresAt = response.headers.get("X-Vordb-Expires-At");
    return {
      children: values.map((value) => element("pre", {}, abbreviate(value, MAX_TEXT_LENGTH))),
      status: [
        body.value_base64 && "Binary value, shown in base64.",
        values.some((value) => value.length > MAX_TEXT_LENGTH) && "Long values are truncated.",
        expiresAt && `Expires at ${new Date(Number(expiresAt)).toISOString()}.`,
      ].filter(Boolean).join(" "),
      loadNext: body.next === undefined ? null : () => showValue(bucket, key, body.next),
    };
  });
}

// ---- polling

// Each route has at most one request in flight. pollHealth() reports an unreachable node.
for (const poll of [pollHealth, pollMetrics, pollHandoffs, pollBuckets]) {
  const run = () => poll().catch(console.warn).finally(() => setTimeout(run, POLL_MS));
  run();
}
