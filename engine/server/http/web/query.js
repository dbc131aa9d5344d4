"use strict";
// One statement of a person's, over the HTTP SQL API, as the user whom the browser asks for.
const PAGE = 200, CELL = 2000; // rows in the page, characters of a cell; downloads have all
const NOTHING = { columns: [], types: [], lines: [] };
let result = NOTHING, running = null, first = 0;

// Rows stay lines of text until they are looked at. Whole numbers that a double cannot hold become BigInt.
function rowOf(line) {
  if (!/\d{16}/.test(line)) return JSON.parse(line).data;
  const kept = line.replace(/"(?:[^"\\]+|\\.)*"|[-\d][\d.eE+-]*/g, (token) => /^-?\d{16,}$/.test(token) ? `{"whole":"${token}"}` : token);
  return JSON.parse(kept).data.map((value) => value && value.whole ? BigInt(value.whole) : value);
}

const isNumber = (type) => /int|float|double|decimal/.test(type);

async function sql(query, db, signal, sessionVariables = { big_query_profile_threshold: "0" }) {
  const path = `/api/v1/catalogs/default_catalog${db ? `/databases/${encodeURIComponent(db)}` : ""}/sql`;
  const body = JSON.stringify({ query, sessionVariables });
  const answer = await fetch(path, { method: "POST", signal, headers: { "Content-Type": "application/json" }, body });
  const text = await answer.text();
  if (!answer.ok) {
    let why = `HTTP ${answer.status}`;
    try { why = JSON.parse(text).msg || why; } catch { /* no answer of ours */ }
    throw new Error(why);
  }
  const lines = text.split("\n"), { meta = [], explain } = JSON.parse(lines[1]);
  if (explain !== undefined)
    return { columns: ["Explain"], types: ["varchar"], lines: explain.trimEnd().split("\n").map((line) => JSON.stringify({ data: [line] })) };
  return { columns: meta.map((one) => one.name), types: meta.map((one) => one.type), lines: lines.filter((line) => line.startsWith('{"data"')) };
}

function drawTable(head, body, found, from = 0) {
  const names = element("tr");
  names.append(...found.columns.map((name, i) => element("th", name, isNumber(found.types[i]) ? "num" : "")));
  head.replaceChildren(names);
  body.replaceChildren(...found.lines.slice(from, from + PAGE).map((line) => {
    const row = element("tr");
    rowOf(line).forEach((value, i) => {
      const text = String(value ?? "NULL");
      cell(row, text.length > CELL ? `${text.slice(0, CELL)}… (${count(text.length)} characters)` : text,
        `${isNumber(found.types[i]) ? "num" : "value"}${value === null ? " none" : ""}`);
    });
    return row;
  }));
}

function showResult(from = 0) {
  const all = result.lines.length, kind = all ? $("view").value : "table";
  first = from;
  drawTable($("columns"), $("rows"), result, first);
  $("result-tools").hidden = !all;
  $("pages").hidden = all <= PAGE;
  $("before").disabled = first === 0;
  $("next").disabled = first + PAGE >= all;
  put("page", `${count(first + 1)} to ${count(Math.min(all, first + PAGE))}`);
  $("table").hidden = kind !== "table" || !result.columns.length;
  $("chart").hidden = kind === "table";
  if (kind !== "table") drawChart(kind, result, result.lines.slice(first, first + PAGE).map(rowOf));
}

function tellProgress(text, from) {
  const mine = latest.queries.filter((q) => q.sql && q.user === me && text.startsWith(q.sql)).sort((a, b) => a.age_ms - b.age_ms)[0];
  put("told", `${mine && mine.pending ? "waiting" : "running"} for ${span((performance.now() - from) / 1000)}` +
    (mine && mine.tasks ? `, ${mine.done} of ${mine.tasks} tasks done` : ""));
}

async function runQuery() {
  const editor = $("sql"), text = (editor.value.slice(editor.selectionStart, editor.selectionEnd) || editor.value).trim();
  if (running || !text) return;
  const from = performance.now(), ticker = setInterval(tellProgress, 500, text, from);
  running = new AbortController();
  result = NOTHING;
  $("stop").hidden = false;
  $("told").className = "";
  put("told", "running");
  try {
    result = await sql(text, $("db").value.trim(), running.signal, { enable_profile: true });
    put("told", `${many(result.lines.length, "row", "rows")} in ${span((performance.now() - from) / 1000)}`);
    if (!me) signIn(); // they have, for this
  } catch (problem) {
    put("told", problem.name === "AbortError" ? "stopped" : problem.message);
    $("told").className = "why";
  }
  clearInterval(ticker);
  showResult();
  running = null;
  $("stop").hidden = true;
}

// Completion: names of the catalog that begin like the word before the caret.
const WORDS = ["SELECT", "DISTINCT", "FROM", "WHERE", "GROUP BY", "HAVING", "ORDER BY", "LIMIT", "JOIN", "SHOW", "EXPLAIN"];
let offered = [], marked = 0;
const begun = () => /[\p{L}\p{N}_]*$/u.exec($("sql").value.slice(0, $("sql").selectionStart).slice(-256))[0];

function offer(list, at = 0) {
  [offered, marked] = [list, at];
  $("offers").replaceChildren(...list.map((name, i) => {
    const item = element("li", name);
    Object.assign(item, { id: `offer-${i}`, role: "option", ariaSelected: String(i === at) });
    item.addEventListener("mousedown", (event) => { event.preventDefault(); complete(name); });
    return item;
  }));
  $("sql").setAttribute("aria-activedescendant", list.length ? `offer-${at}` : "");
}

function complete(name) {
  const end = $("sql").selectionStart;
  $("sql").setRangeText(WORDS.includes(name) || /^[a-z_]\w*$/i.test(name) ? name : quoted(name), end - begun().length, end, "end");
  offer([]);
}

function onKey(event) {
  const step = { ArrowDown: 1, ArrowUp: offered.length - 1 }[event.key];
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) runQuery();
  else if (event.key === "Escape" && !offered.length && running) running.abort();
  else if (event.key === "Tab" && !event.shiftKey && offered.length) complete(offered[marked]);
  else if (step !== undefined && offered.length) offer(offered, (marked + step) % offered.length);
  else return offer([]);
  event.preventDefault();
}

$("run").addEventListener("click", runQuery);
$("stop").addEventListener("click", () => running && running.abort());
$("view").addEventListener("change", () => showResult(first));
$("before").addEventListener("click", () => showResult(first - PAGE));
$("next").addEventListener("click", () => showResult(first + PAGE));
$("sql").addEventListener("keydown", onKey);
$("sql").addEventListener("blur", () => offer([]));
$("sql").addEventListener("input", () => {
  const word = begun().toLowerCase();
  offer([...names, ...WORDS].filter((name) => word && name.length > word.length && name.toLowerCase().startsWith(word)).slice(0, 8));
});
