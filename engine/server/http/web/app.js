"use strict";
// Shows what the server pushes over /api/roost/live; without a WebSocket it asks /api/roost/ui now and then. Text only goes in as
// text, never as markup.
const $ = (id) => document.getElementById(id);
let me = "", latest = { queries: [] };

const put = (id, text) => { $(id).textContent = text; };
const many = (n, one, more) => `${n} ${n === 1 ? one : more}`;

function span(seconds) {
  if (seconds < 0.9995) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 60) return `${seconds.toFixed(1)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${Math.floor(seconds % 3600 / 60)} min`;
  return `${Math.floor(seconds / 86400)} d ${Math.floor(seconds % 86400 / 3600)} h`;
}

function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let u = 0;
  while (n >= 1024 && u < units.length - 1) { n /= 1024; u++; }
  return `${n < 10 && u ? n.toFixed(1) : Math.round(n)} ${units[u]}`;
}

function element(tag, text = "", className = "") {
  return Object.assign(document.createElement(tag), { textContent: text, className });
}

const cell = (row, text, kind) => row.appendChild(element("td", text, kind));

const action = (text, onclick) => Object.assign(element("button", text, "link"), { type: "button", onclick });
const report = (id, text, failed) => Object.assign($(id), { textContent: text, className: failed ? "why" : "" });
const messageOf = (body) => body?.msg ?? body?.error?.message;

// On a phone, the editor's status line can be far from the button that was pressed.
const announce = (text, failed) => report("told", text, failed).scrollIntoView({ block: "nearest" });

// A response without a message comes from a proxy.
async function failure(answer) {
  const body = await answer.json().catch(() => null), { status } = answer;
  const message = status === 413 ? "The request is too large; a run can have 1 MiB of SQL"
    : messageOf(body) ?? `A proxy ${status >= 500 ? "got no response from the FE" : "rejected the request"} (HTTP ${status})`;
  return Object.assign(new Error(message), { status, body });
}

// A phone shows a row as a block, in which each cell needs its heading.
function labelled(row, titles) {
  titles.forEach((title, i) => { row.cells[i].dataset.title = title; });
  return row;
}

function pill(row, text, kind) {
  const mark = document.createElement("span");
  mark.className = `pill ${kind}`;
  mark.textContent = text;
  const td = cell(row, "");
  td.append(mark);
  return td;
}

function fill(id, rows, columns, none) {
  const body = $(id);
  if (!rows.length) {
    const row = document.createElement("tr");
    cell(row, none, "none").colSpan = columns;
    rows = [row];
  }
  const focused = body.contains(document.activeElement) && document.activeElement.title; // the keyboard keeps its place
  for (const row of [...body.rows]) if (!rows.includes(row)) row.remove();
  rows.forEach((row, i) => body.rows[i] === row || body.insertBefore(row, body.rows[i] ?? null));
  if (focused) [...body.querySelectorAll("a, button")].find((one) => one.title === focused)?.focus({ preventScroll: true });
}

function nodeRow(n) {
  const row = document.createElement("tr");
  cell(row, n.id, "mono");
  cell(row, n.role);
  cell(row, `${n.host}:${n.port}`, "mono");
  const [word, kind] = !n.alive ? ["not alive", "bad"] : n.decommissioned ? ["decommissioning", "wait"]
    : n.draining ? ["draining", "wait"] : ["alive", "good"];
  const state = pill(row, word, kind);
  if (n.error) {
    const why = document.createElement("div");
    why.className = "why";
    why.textContent = n.error;
    state.append(why);
  }
  cell(row, n.slots, "num");
  cell(row, n.running, "num");
  cell(row, n.role === "BE" ? n.tablets : "–", "num");
  cell(row, n.mem_limit ? `${bytes(n.mem_used)} of ${bytes(n.mem_limit)}` : "–");
  cell(row, n.version || "–");
  return row;
}

function decisionRow(d) {
  const row = element("tr");
  cell(row, new Date(d.at).toLocaleString());
  cell(row, d.text);
  return row;
}

function groupRow(g) {
  const row = document.createElement("tr");
  cell(row, g.name);
  for (const n of [g.running, g.pending + g.held_back, g.arrivals]) cell(row, n, "num");
  for (const s of [g.service_time_s.p50, g.service_time_s.p95]) cell(row, s ? span(s) : "–", "num");
  return row;
}

function show(d) {
  const q = d.queue, t = d.totals;
  put("name", d.name);
  latest = d;
  put("about", `${me && `${me.replace("'@'", "@")} · `}${d.version} · up ${span((d.now - d.start) / 1000)}`);
  $("state").className = `pill ${d.draining ? "wait" : "good"}`;
  put("state", d.draining ? "shutting down" : "live");
  put("running", q.running);
  put("running-note", `${many(q.slots_be, "BE slot", "BE slots")}`);
  put("pending", q.pending + (d.waits?.planning?.queries ?? 0));
  showWaits(d.waits ?? {});
  showPools(d);
  put("slots", `${q.running_slots_cn} / ${q.slots_cn}`);
  $("slots-bar").style.width = `${q.slots_cn ? Math.min(100, 100 * q.running_slots_cn / q.slots_cn) : 0}%`;
  put("p50", t.p50_s ? span(t.p50_s) : "–");
  put("p95", t.p95_s ? `p95: ${span(t.p95_s)}` : "");
  put("queries", t.queries);
  put("errors", many(t.errors, "failed", "failed"));
  put("connections", t.connections);
  put("loads", many(t.loads, "load running", "loads running"));
  const alive = d.nodes.filter((n) => n.alive).length;
  put("node-count", `${alive} of ${d.nodes.length} workers alive`);
  $("node-count").className = `operators pill ${alive < d.nodes.length ? "bad" : "good"}`;
  fill("nodes", d.nodes.map(nodeRow), 9, "No backend or compute node has been added yet.");
  fill("groups", d.groups.map(groupRow), 6, "");
  showQueue();
  fill("decisions", d.decisions.map(decisionRow), 2, "None since this FE started.");
  $("login").hidden = Boolean(me);
  $("logout").hidden = !me;
}

const ask = async (path) => (await request(path)).json();

function trouble(problem) {
  $("state").className = "pill bad";
  put("state", problem.message);
}

let socket = null, again = false, wasAway = false;

// The data once, with the key that lets the script watch; then the socket, and all again when that ends.
async function connect() {
  let wait = 1000;
  try {
    if ($("sign-in").open) return setTimeout(connect, 100);
    again = false;
    const first = await ask("/api/roost/ui");
    if (again) return connect();
    document.body.classList.toggle("restricted", !first.key);
    const signedIn = first.user && first.user !== me;
    if (signedIn) me = first.user;
    if (signedIn || (me && wasAway)) {
      showSaved();
      showCatalog();
      refreshView();
      showProfile();
    }
    if (signedIn && view === "queries") showHistory();
    wasAway = false;
    show(first);
    if (!first.key) return setTimeout(connect, wait); // one's own queries alone are not pushed
    socket = new WebSocket(`${location.protocol === "https:" ? "wss" : "ws"}://${location.host}/api/roost/live?key=${first.key}`);
    socket.onmessage = (event) => show(JSON.parse(event.data));
    await new Promise((ended) => { socket.onclose = ended; });
    wasAway = !again;
    if (wasAway) trouble(new Error("reconnecting"));
    wait = again ? 0 : 3000;
  } catch (problem) {
    wasAway = true;
    trouble(problem);
  }
  setTimeout(connect, wait);
}

function reconnect() {
  again = true;
  socket?.close();
}
