"use strict";
// The Queries view: the cluster's queue, and information_schema.query_history.
const HISTORY = "information_schema.query_history", TYPING_MS = 300;
const RECORDED_BYTES = 16 * 1024 - 3; // The history cuts a statement at a character between this and 16 KiB.
// The history has an error's code, but not its message.
const OUTCOMES = {
  0: "finished", 1317: "killed", 3024: "timed out", 1007: "database exists", 1044: "access denied", 1045: "access denied", 1046: "no database selected",
  1049: "unknown database", 1050: "table exists", 1051: "unknown table", 1052: "ambiguous column", 1054: "unknown column", 1060: "duplicate column",
  1062: "duplicate key", 1064: "invalid statement", 1094: "unknown query", 1136: "wrong column count", 1142: "access denied", 1146: "unknown table",
  1193: "unknown variable", 1205: "lock wait timed out", 1213: "write conflict", 1227: "access denied", 1231: "invalid setting", 1235: "not supported",
  1242: "subquery has several rows", 1264: "value out of range", 1292: "invalid value", 1356: "invalid view", 1364: "missing value",
  1412: "snapshot unavailable", 1792: "read-only transaction", 5203: "access denied", 5905: "no BE or CN alive",
};
const queueRows = new Map(); // Rows are updated in place, so a selection or a click survives an update.
let historyOrder = { column: "ended", descending: true }, historyRequest = null, typing = 0;

function idCell(row, id) {
  const link = Object.assign(element("a", id.slice(0, 8)), { href: `#/queries/${id}`, title: id });
  cell(row, "", "mono").append(id ? link : "–");
}

const statementCell = (row, text) => Object.assign(cell(row, text, "mono sql"), { title: text });
const progressText = (q) => `${q.done} of ${q.tasks} tasks done` +
  (q.to_scan ? `, ${Math.floor(100 * q.scanned / q.to_scan)}% of ${count(q.to_scan)} rows scanned` : "");

function confirmKill(q) {
  put("kill-title", `Kill this query of ${q.user}?`);
  put("kill-sql", q.sql);
  put("kill-error", "");
  $("kill-run").onclick = async () => put("kill-error", await sql(`KILL QUERY ${literal(q.id)}`).then(() => "", (problem) => problem.message));
  $("kill").showModal();
}

function queueRow(q) {
  const row = element("tr");
  idCell(row, q.id);
  pill(row, q.pending ? "waiting" : "running", q.pending ? "wait" : "run");
  const status = cell(row, q.pending ? waitText(q.wait) : "", "status");
  if (q.tasks && !q.pending)
    status.append(Object.assign(element("progress"), { max: q.to_scan || q.tasks, value: q.to_scan ? q.scanned : q.done }), progressText(q));
  cell(row, span(q.age_ms / 1000), "num");
  cell(row, q.slots, "num");
  cell(row, q.group);
  cell(row, q.user ?? "–");
  statementCell(row, q.sql ?? "–");
  cell(row, "").append(Object.assign(element("button", "Kill"), { title: `Kill ${q.id}`, hidden: !("sql" in q), onclick: () => confirmKill(q) }));
  return labelled(row, ["", "", "", "Age", "Slots", "Group", "User"]);
}

function updatedQueueRow(q) {
  const fresh = queueRow(q), row = queueRows.get(q.id) ?? fresh;
  [...fresh.cells].forEach((td, i) => td.isEqualNode(row.cells[i]) || row.cells[i].replaceWith(td));
  queueRows.set(q.id, row);
  return row;
}

function showQueue() {
  const text = $("queue-filter").value.toLowerCase(), all = latest.queries;
  const shown = all.filter((q) => [q.sql, q.user, q.id, q.group, q.pending ? `waiting ${waitText(q.wait)}` : "running"]
    .some((field) => field?.toLowerCase().includes(text)));
  put("query-count", text ? `${shown.length} of ${all.length}` : all.length || "");
  fill("running-queries", shown.map(updatedQueueRow), 9, all.length ? "No query matches." : "Nothing is running.");
  for (const [id, row] of queueRows) if (!row.isConnected) queueRows.delete(id);
}

const textCell = (row, text) => cell(row, text || "–");
const timeCell = (row, time) => cell(row, time.slice(0, 19));
const durationCell = (row, ms) => cell(row, Number(ms) ? span(Number(ms) / 1000) : "–", "num");
const countCell = (row, n) => cell(row, count(n), "num");
const stateCell = (row, code) => Object.assign(pill(row, OUTCOMES[code] ?? `failed (error ${code})`, code ? "bad" : "good"), { title: code ? `Error ${code}` : "" });

// Each column has its heading, its SQL for a statement and for a group, and the function that shows it.
const HISTORY_COLUMNS = {
  id: ["Query", "query_id", null, idCell],
  outcome: ["State", "error_code", null, stateCell],
  runs: ["Statements", null, "count(*)", countCell],
  ended: ["Ended", "`timestamp`", "max(`timestamp`)", timeCell],
  took: ["Duration", "time_ms", "sum(time_ms)", durationCell],
  cpu: ["CPU time", "cpu_ms", "sum(cpu_ms)", durationCell],
  waited: ["Wait", "wait_ms", "sum(wait_ms)", durationCell],
  reason: ["Wait reason", "wait_reason", "max_by(wait_reason, wait_ms)", (row, reason) => textCell(row, reason && waitText(reason))],
  person: ["User", "authorized_user", "if(count(DISTINCT authorized_user) = 1, min(authorized_user), concat(count(DISTINCT authorized_user), ' users'))",
    (row, account) => textCell(row, account.replace(/^'(.*)'@'%'$/, "$1"))],
  words: ["Statement", "left(concat(stmt_comment, ' ', stmt), 2000)", "max_by(left(stmt, 2000), time_ms)", statementCell],
};

function historyConditions() {
  const [text, day, hours, state, least] = ["text", "day", "period", "state", "time"].map((name) => $(`filter-${name}`).value);
  return [
    `time_ms >= ${Number(least)}`,
    day ? `date(\`timestamp\`) = ${literal(day)}` : hours && `\`timestamp\` > now() - INTERVAL ${Number(hours)} HOUR`,
    text && `instr(lower(concat_ws(' ', query_id, \`user\`, authorized_user, stmt_comment, stmt)), lower(${literal(text)})) > 0`,
    { Finished: "error_code = 0", Error: "error_code <> 0", Waited: "wait_ms > 1000" }[state],
    !$("filter-own").checked && `stmt_comment <> ${literal(OWN_COMMENT)}`,
  ].filter(Boolean).join(" AND ");
}

function historyHeading({ name, title, show }) {
  const th = element("th", "", [durationCell, countCell].includes(show) ? "num" : ""), current = historyOrder.column === name;
  if (current) th.setAttribute("aria-sort", historyOrder.descending ? "descending" : "ascending");
  th.append(Object.assign(action(title, () => {
    historyOrder = { column: name, descending: !current || !historyOrder.descending };
    showHistory();
  }), { title: `Sort by ${title}` }));
  return th;
}

// This query can scan 45 days and start a CN, so no timer repeats it.
async function showHistory() {
  if (!me) return fill("ended", [], 1, "Sign in to see the history.");
  const group = $("filter-group").value;
  const columns = Object.entries(HISTORY_COLUMNS).map(([name, [title, single, grouped, show]]) => ({ name, title, show, value: group ? grouped : single }))
    .filter((column) => column.value);
  historyRequest?.abort();
  const { signal } = historyRequest = new AbortController();
  $("filter-period").disabled = Boolean($("filter-day").value);
  report("ended-status", "Loading…");
  try {
    const found = await sql(`SELECT ${columns.map((column) => `${column.value} AS ${column.name}`).join(", ")} FROM ${HISTORY} WHERE ${historyConditions()} ` +
      `${group && `GROUP BY ${group}`} ORDER BY ${historyOrder.column} ${historyOrder.descending ? "DESC" : "ASC"} LIMIT ${PAGE + 1}`, signal);
    const head = element("tr"), rows = found.lines.slice(0, PAGE).map((line) => {
      const row = element("tr");
      rowOf(line).forEach((value, i) => columns[i].show(row, value));
      return row;
    });
    head.append(...columns.map(historyHeading));
    fill("ended-head", [head]);
    fill("ended", rows, columns.length, "No query matches.");
    put("ended-count", found.lines.length > PAGE ? `first ${PAGE}` : rows.length);
    report("ended-status", (found.warnings ?? []).map(({ message }) => message).join(" "), true);
  } catch (problem) {
    if (signal.aborted) return;
    fill("ended", [], columns.length, "The history could not be read.");
    put("ended-count", "");
    report("ended-status", problem.message, true);
  }
}

async function recordOf(id) {
  const [row] = await rowsOf("SELECT stmt_comment, stmt, `catalog`, db, fe, client, tables_read, return_rows, scan_bytes, mem_bytes, spill_bytes " +
    `FROM ${HISTORY} WHERE query_id = ${literal(id)} LIMIT 1`);
  if (!row) return null;
  const [comment, statement, catalog, db, FE, Client, tables, rows, scanned, memory, spill] = row;
  return {
    text: [comment, statement].filter(Boolean).join("\n"), database: databaseName(catalog, db), truncated: utf8.encode(statement).length >= RECORDED_BYTES,
    facts: { FE, Client, Reads: tables || "–", Rows: count(rows), "Bytes in": bytes(scanned), "Peak memory, spill": `${bytes(memory)}, ${bytes(spill)}` },
  };
}

// A record outlasts its profile.
async function showRecord(id) {
  const record = await recordOf(id);
  if (!record || watched !== id) return;
  put("profile-sql", record.text);
  showFacts("stage", record.facts);
}

$("queue-filter").addEventListener("input", showQueue);
$("ended-refresh").addEventListener("click", showHistory);
$("filter-group").addEventListener("input", () => { historyOrder = { column: $("filter-group").value ? "cpu" : "ended", descending: true }; });
$("filters").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(showHistory, TYPING_MS);
});
