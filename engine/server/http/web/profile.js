"use strict";
// Draws a query's profile: a box for each stage, from what is read on the left to the result on the right. Text only goes in as text.
const BOX = { width: 200, height: 109, across: 300, down: 135 };

function shape(kind, attributes, text) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", kind);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  if (text !== undefined) node.textContent = text;
  return node;
}

const clip = (text) => text.length > 30 ? `${text.slice(0, 29)}…` : text;
const count = (n) => n === undefined ? "?" : n.toLocaleString("en-US");
const rowCount = (n) => n === 1 ? "1 row" : `${count(n)} rows`;

// Each stage stands left of whoever reads it.
function place(stages) {
  const steps = stages.map(() => 0);
  for (let i = stages.length - 1; i >= 0; i--)
    for (const link of stages[i].links) steps[link.stage] = Math.max(steps[link.stage], steps[i] + 1);
  const most = Math.max(0, ...steps), used = {};
  return steps.map((step) => {
    used[step] = (used[step] || 0) + 1;
    return { x: 8 + (most - step) * BOX.across, y: 8 + (used[step] - 1) * BOX.down };
  });
}

const comes = { whole: "broadcast", split: "shuffle", own: "local" };

function arrow(from, to, stage, flow) {
  const x1 = from.x + BOX.width, y1 = from.y + BOX.height / 2, x2 = to.x, y2 = to.y + BOX.height / 2, half = (x1 + x2) / 2;
  const group = shape("g", {});
  group.append(shape("path", {
    class: "flow", d: `M${x1} ${y1}C${half} ${y1} ${half} ${y2} ${x2} ${y2}`,
    "stroke-width": 1 + Math.min(7, Math.log10(1 + (stage.rows || 0))),
  }));
  // On the curve, nearer to where it begins: arrows that end together have room for their words there.
  group.append(shape("text", {
    class: "flow-text", x: x1 + 0.38 * (x2 - x1), y: y1 + 0.28 * (y2 - y1) - 8, "text-anchor": "middle",
  }, comes[flow] || flow));
  return group;
}

function box(at, stage, number, slowest, choose) {
  const group = shape("g", { class: "stage", tabindex: 0, role: "button", transform: `translate(${at.x} ${at.y})` });
  const part = slowest ? (stage.wall_ms || 0) / slowest : 0;
  const done = stage.tasks ? (stage.done || 0) / stage.tasks : 0;
  const off = stage.est_rows && stage.rows ? Math.max(stage.est_rows / stage.rows, stage.rows / stage.est_rows) : 1;
  group.append(
    shape("rect", { class: "box", width: BOX.width, height: BOX.height, rx: 6 }),
    shape("rect", { class: "heat", width: BOX.width, height: BOX.height, rx: 6, opacity: 0.35 * part }),
    shape("text", { class: "title", x: 10, y: 20 }, `${number}: ${stage.name}`),
    shape("text", { class: "soft", x: BOX.width - 10, y: 20, "text-anchor": "end" }, span((stage.wall_ms || 0) / 1000)),
    shape("text", { x: 10, y: 40 }, stage.rows === undefined ? "rows: not yet" : rowCount(stage.rows)),
    shape("text", { class: off >= 10 ? "off" : "soft", x: 10, y: 57 }, `estimated: ${count(stage.est_rows)}`),
    shape("title", {}, stage.reason),
    shape("text", { class: "soft", x: 10, y: 74 }, clip(stage.reason)),
    shape("text", { class: "soft", x: 10, y: 91 }, `${stage.done || 0} of ${stage.tasks} tasks on ${stage.on}`),
    shape("rect", { class: "rail", x: 10, y: 98, width: BOX.width - 20, height: 4, rx: 2 }),
    shape("rect", { class: "done", x: 10, y: 98, width: (BOX.width - 20) * done, height: 4, rx: 2 }));
  group.addEventListener("click", choose);
  group.addEventListener("keydown", (event) => { if (event.key === "Enter") choose(); });
  return group;
}

const ROW = { height: 24, indent: 16, bar: 80, time: 76, rows: 190, tree: 204, character: 7 };

const DECIMAL_SIGNS = { add: "+", subtract: "-", multiply: "*", divide: "/", quotient: "DIV", remainder: "%" };

// Shows roost_exact_multiply(a, b, precision, scale) as (a * b). A call that was cut off only loses its prefix.
function plainExpression(text = "") {
  const calls = [{ args: [""] }], add = (more) => calls.at(-1).args.push(calls.at(-1).args.pop() + more);
  const opening = ({ name, args }) => `${name.replace(/^roost_(exact_)?/, "")}(${args.join(",")}`;
  for (const [token, name] of text.matchAll(/'[^']*'|(\w*)\(|\w+|[^]/g)) {
    if (name !== undefined) calls.push({ name, args: [""] });
    else if (calls.length === 1 || !",)".includes(token)) add(token);
    else if (token === ",") calls.at(-1).args.push("");
    else {
      const call = calls.pop(), sign = DECIMAL_SIGNS[/^roost_exact_(\w+)/.exec(call.name)?.[1]];
      add(sign ? `(${call.args[0]} ${sign}${call.args[1]})` : `${opening(call)})`);
    }
  }
  return calls[0].args[0] + calls.slice(1).map(opening).join("");
}

// Shows "i0 (lake of journal, files=3)" as "journal (files=3)", and "x1 (stage 0)" as "stage 0".
const plainInputs = (text = "") => text.replace(/\w+ \((stage \d+)\)/g, "$1")
  .replace(/\w+ \(\w+ of ([^,)]+)(, |\))/g, (_, table, next) => next === ")" ? table : `${table} (`);

// A row for each operator, below the one that reads it: its share of the time, its rows and what it does.
function drawOperators(operators) {
  const longest = Math.max(1, ...operators.map((o) => o.time_us || 0)), parents = [];
  let width = 0;
  $("operators").replaceChildren(...operators.map((o, i) => {
    const x = ROW.tree + o.depth * ROW.indent, y = (i + 1) * ROW.height, text = `${o.name} ${plainExpression(o.detail)}`;
    const group = shape("g", { class: "operator" }), ran = o.rows !== undefined;
    if (o.depth) group.append(shape("path", { class: "flow", d: `M${x - 12} ${parents[o.depth - 1] + 4}V${y - 4}h9` }));
    parents[o.depth] = y;
    width = Math.max(width, x + ROW.character * (text.length + 4));
    group.append(
      shape("rect", { class: "heat", y: y - 13, width: ROW.bar * (o.time_us || 0) / longest, height: 18, rx: 2, opacity: 0.35 }),
      shape("text", { x: ROW.time, y, "text-anchor": "end" }, ran ? `${(o.time_us / 1000).toFixed(1)} ms` : "estimated"),
      shape("text", { x: ROW.rows, y, "text-anchor": "end" }, rowCount(ran ? o.rows : o.est_rows)),
      shape("text", { x, y }, text));
    return group;
  }));
  $("operators").setAttribute("width", width);
  $("operators").setAttribute("height", operators.length && (operators.length + 0.5) * ROW.height);
}

function showStage(stage) {
  drawOperators(stage?.operators || []);
  if (!stage) return showFacts("stage", {});
  const facts = {
    Stage: `${chosen}: ${stage.name}`, Why: stage.reason || "–", Reads: plainInputs(stage.inputs) || "–",
    "Bytes in and out": stage.bytes === undefined ? "–" : `${bytes(stage.input_bytes)}, ${bytes(stage.bytes)}`,
    "Longest task, total CPU time": `${span((stage.wall_ms || 0) / 1000)}, ${span((stage.cpu_ms || 0) / 1000)}`,
    "Rows of the largest task": count(stage.task_rows),
    "Peak memory, spill": `${bytes(stage.mem_bytes ?? 0)}, ${bytes(stage.spill_bytes ?? 0)}`,
    ...stage.operator_tasks < stage.tasks && { "Tasks with operators": `${stage.operator_tasks} of ${stage.tasks}` },
    "Retried tasks": stage.retries || 0,
  };
  showFacts("stage", facts);
}

const showFacts = (id, facts) => $(id).replaceChildren(...Object.entries(facts).flatMap(([name, value]) => [element("dt", name), element("dd", value)]));

let watched = ""; // the ID of the query whose profile is shown
let chosen = null; // the number of a stage
let editable = null; // that query's { text, database, truncated }, if the profile has its statement
let profileTimer = 0;

function clearProfile() {
  clearTimeout(profileTimer);
  chosen = editable = null;
  for (const part of ["sql", "cause", "about", "status"]) put(`profile-${part}`, "");
  put("profile-id", watched ?? "");
  $("plan").replaceChildren();
  $("plan").parentNode.hidden = true;
  showStage();
}

// A profile counts a phase when it has ended, so the current one has the remaining time.
function phasesText(p) {
  const phases = [["planning", "Planning", p.plan_ms], ["waiting", "Queued", p.queue_ms], ["running", "Running", p.run_ms], ["sending", "Sending", p.send_ms]];
  const rest = Math.max(0, phases.reduce((left, [, , ms]) => left - ms, p.total_ms));
  return phases.map(([name, state, ms]) => `${name} ${span((ms + (state === p.state ? rest : 0)) / 1000)}`).join(", ");
}

function drawProfile(p) {
  const stages = p.stages, places = place(stages), slowest = Math.max(0, ...stages.map((s) => s.wall_ms || 0));
  const picture = $("plan");
  const width = Math.max(0, ...places.map((at) => at.x)) + BOX.width + 8;
  const height = Math.max(0, ...places.map((at) => at.y)) + BOX.height + 8;
  picture.parentNode.hidden = !stages.length;
  picture.setAttribute("viewBox", `0 0 ${width} ${height}`);
  picture.setAttribute("width", width);
  picture.setAttribute("height", height);
  put("profile-id", p.query_id);
  // The profile of a write has only its query. A control character follows the name of an external catalog.
  const [db, catalog = INTERNAL] = p.db.split("\x02").reverse();
  editable = p.into ? null : { text: p.sql, database: databaseName(catalog, db), truncated: p.sql_truncated };
  put("profile-sql", `${p.into ? `INSERT INTO ${p.into} ` : ""}${p.sql}`);
  put("profile-cause", p.cause ? `Likely cause: ${p.cause}` : "");
  put("profile-about", [`${p.state} after ${span(p.total_ms / 1000)}: ${phasesText(p)}`,
    p.cost && `$${p.cost.money.total.toFixed(7)} for ${p.cost.node_seconds.toFixed(2)} node seconds and ${p.cost.gets + p.cost.puts} requests`,
    p.wait_reason && `Wait: ${waitText(p.wait_reason)}`, p.cache && `Used the ${p.cache} cache`,
    p.error, p.fallback && `Fallback planner: ${p.fallback}`].filter(Boolean).join(" · "));
  const arrows = stages.flatMap((stage, i) => stage.links.map((link) =>
    arrow(places[link.stage], places[i], stages[link.stage], link.flow === "whole" && stage.tasks === 1 ? "gather" : link.flow)));
  picture.replaceChildren(...arrows, ...stages.map((stage, i) => box(places[i], stage, i, slowest, () => {
    chosen = i;
    showStage(stage);
  })));
  if (chosen === null || !stages[chosen])
    chosen = stages.length ? stages.findIndex((s) => (s.wall_ms || 0) === slowest) : null;
  showStage(stages[chosen]);
}

async function showProfile() {
  const id = watched;
  if (!id) return;
  try {
    const profile = await ask(`/api/roost/profile?query_id=${encodeURIComponent(id)}`);
    if (watched !== id) return;
    drawProfile(profile);
    clearTimeout(profileTimer);
    if (!["Finished", "Error"].includes(profile.state)) profileTimer = setTimeout(showProfile, 1000);
  } catch (problem) {
    if (watched !== id) return;
    clearProfile();
    put("profile-about", `There is no profile to show: ${problem.message}`);
    if (me) showRecord(id).catch(trouble);
  }
  $("profile").hidden = false;
}

// A statement without its end can still be valid, as a DELETE without its WHERE is.
async function editProfiled() {
  const id = watched;
  try {
    const statement = editable ?? await recordOf(id);
    if (watched !== id) return;
    if (!statement) throw new Error("the query history does not have it");
    if (statement.truncated) throw new Error("only its beginning was recorded");
    addStatement(statement.text);
    if (statement.database) useDatabase(statement.database);
    location.hash = "/query";
  } catch (problem) {
    report("profile-status", `Cannot open the statement: ${problem.message}`, true);
  }
}
