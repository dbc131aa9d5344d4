"use strict";
// Routing, and the data that only the visible view needs.
const REFRESH_MS = 3000, STATES = { good: /^(finished|success|alive|active)$/i, bad: /^(cancelled|failed|error|dead|inactive)$/i, run: /^(running|loading)$/i };
let view = "", refreshing = 0;

function statusCell(row, title, value) {
  if (title === "State") return pill(row, value.toLowerCase(), Object.keys(STATES).find((kind) => STATES[kind].test(value)) ?? "wait");
  const td = cell(row, typeof value === "number" ? count(value) : value ?? "", title === "Error" || (title === "Unhealthy" && value > 0) ? "why" : "");
  td.classList.toggle("mono", title === "Label");
  const percent = title === "Progress" && /(\d+)%$/.exec(value);
  if (percent) td.prepend(Object.assign(element("progress"), { max: 100, value: percent[1] }), " ");
}

// fields maps each heading to a column name in lower case, or to a function of the row.
async function showList(id, query, fields) {
  if (!me) return $(id).replaceChildren(element("p", "Sign in to see this list.", "none"));
  try {
    const found = await sql(query), table = element("table"), body = table.createTBody();
    table.createTHead().insertRow().append(...Object.keys(fields).map((title) => element("th", title)));
    for (const line of found.lines) {
      const record = Object.fromEntries(rowOf(line).map((value, i) => [found.columns[i].toLowerCase(), value])), row = body.insertRow();
      for (const [title, field] of Object.entries(fields)) statusCell(row, title, typeof field === "string" ? record[field] : field(record));
    }
    // An unchanged list keeps the user's text selection.
    if ($(id).textContent !== table.textContent) $(id).replaceChildren(found.lines.length ? table : element("p", "None.", "none"));
  } catch (problem) {
    $(id).replaceChildren(element("p", problem.message, "why"));
  }
}

function runDetails(run) {
  const { view: name, rows, done, total, seconds_left: left } = JSON.parse(run.extra_message || "{}");
  return [name && `Refresh of ${name}`, rows && rowCount(rows), total > 1 && `${done} of ${total} done`, left && `${span(left)} left`].filter(Boolean).join(", ");
}

const VIEWS = {
  query: () => [],
  queries: () => [],
  loads: () => [
    showList("load-list", `SELECT * FROM information_schema.loads ORDER BY create_time DESC LIMIT ${PAGE}`, {
      Table: (r) => [r.db_name, r.table_name].filter(Boolean).join("."), State: "state", Progress: "progress", Rows: "sink_rows",
      Time: "create_time", Label: "label", Error: "error_msg" }),
    showList("routine-loads", "SELECT * FROM information_schema.routine_load_jobs", {
      Job: "name", State: "state", Table: (r) => `${r.db_name}.${r.table_name}`, Rows: (r) => JSON.parse(r.statistics).loadedRows ?? 0,
      "Rejected rows": (r) => JSON.parse(r.statistics).errorRows ?? 0, Offsets: "progress", Error: (r) => r.reasons_of_state_changed || r.other_msg }),
    showList("pipes", "SELECT * FROM information_schema.pipes", {
      Pipe: (r) => `${r.database_name}.${r.pipe_name}`, State: "state", Table: "table_name", Rows: (r) => JSON.parse(r.load_status).loadedRows ?? 0,
      Files: (r) => JSON.parse(r.load_status).loadedFiles, "Failed files": (r) => JSON.parse(r.load_status).failedFiles, Error: "last_error" }),
    showList("tasks", `SELECT * FROM information_schema.task_runs ORDER BY create_time DESC LIMIT ${PAGE}`, {
      Task: "task_name", State: "state", Progress: "progress", Database: "database", Started: "create_time", Details: runDetails, Error: "error_message" }),
    showList("views", "SELECT * FROM information_schema.materialized_views", {
      View: (r) => `${r.table_schema}.${r.table_name}`, State: (r) => r.is_active === "true" ? "active" : "inactive", Refresh: "refresh_type", Error: "inactive_reason" }),
  ],
  cluster: () => [showSamples(), ...document.body.classList.contains("restricted") ? [] : [
    showList("frontends", "SHOW FRONTENDS", {
      Address: (r) => `${r.ip}:${r.queryport}`, Role: "role", State: (r) => r.alive === "true" ? "alive" : "dead", "Log position": "replayedjournalid", Error: "errmsg" }),
    showList("replicas", "SHOW PROC '/statistic'", {
      Database: (r) => r.dbid === "Total" ? "Total" : r.dbname, Tablets: "tabletnum", Replicas: "replicanum", Unhealthy: "unhealthytabletnum" }),
  ]],
};

async function refreshView() {
  refreshing++;
  await Promise.all(VIEWS[view]()).catch(trouble);
  refreshing--;
}

// #/VIEW, #/queries/QUERY_ID, or the short form #QUERY_ID.
function route() {
  const [short, name, id] = location.hash.slice(1).split("/"), before = view;
  view = short ? "queries" : Object.hasOwn(VIEWS, name) ? name : "query";
  for (const link of document.querySelectorAll("nav a")) {
    const current = link.hash === `#/${view}`;
    link.setAttribute("aria-current", current && "page");
    $(`${link.hash.slice(2)}-view`).hidden = !current;
    if (current) document.title = `${link.textContent} · Roost`;
  }
  watched = short || id;
  chosen = null;
  $("profile").hidden = true;
  window.scrollTo(0, 0);
  editor.refresh();
  showResult(first);
  showProfile();
  refreshView();
  if (view === "queries" && before !== view) showHistory();
}

$("profile-close").addEventListener("click", () => { location.hash = "/queries"; });
$("profile-edit").addEventListener("click", () => { addStatement($("profile-sql").textContent); location.hash = "/query"; });
window.addEventListener("hashchange", route);
window.addEventListener("resize", () => $("chart").clientWidth && showResult(first));
setInterval(() => refreshing || document.hidden || refreshView(), REFRESH_MS);
route();
connect();
