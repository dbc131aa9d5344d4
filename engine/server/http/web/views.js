"use strict";
// Routing, and the data that only the visible view needs.
const REFRESH_MS = 3000, STATES = { good: /^(finished|success|alive|active)$/i, bad: /^(cancelled|failed|refresh failed|error|dead|inactive)$/i, run: /^(running|loading|refreshing)$/i };
const LOADS_PAGE = 50;
const listed = new Map(); // the latest query of each list, by its ID
let view = "", refreshing = 0, firstLoad = 0;

function statusCell(row, title, value) {
  if (title === "State") return pill(row, value.toLowerCase(), Object.keys(STATES).find((kind) => STATES[kind].test(value)) ?? "wait");
  const td = cell(row, typeof value === "number" ? count(value) : value ?? "", title === "Error" || (title === "Unhealthy" && value > 0) ? "why" : "");
  td.classList.toggle("mono", title === "Label");
  const percent = title === "Progress" && /(\d+)%$/.exec(value);
  if (percent) td.prepend(Object.assign(element("progress"), { max: 100, value: percent[1] }), " ");
}

// fields maps each heading to a column name in lower case, or to a function of the row. Shows up to `most` rows, and returns how many were found.
async function showList(id, query, fields, most = Infinity) {
  if (!me) return $(id).replaceChildren(element("p", "Sign in to see this list.", "none"));
  listed.set(id, query);
  try {
    const found = await sql(query), table = element("table", "", "list"), body = table.createTBody();
    if (listed.get(id) !== query) return;
    table.createTHead().insertRow().append(...Object.keys(fields).map((title) => element("th", title)));
    for (const line of found.lines.slice(0, most)) {
      const record = Object.fromEntries(rowOf(line).map((value, i) => [found.columns[i].toLowerCase(), value])), row = body.insertRow();
      for (const [title, field] of Object.entries(fields)) statusCell(row, title, typeof field === "string" ? record[field] : field(record));
      labelled(row, Object.keys(fields));
    }
    // An unchanged list keeps the user's text selection.
    if ($(id).textContent !== table.textContent) $(id).replaceChildren(found.lines.length ? table : element("p", "None.", "none"));
    return found.lines.length;
  } catch (problem) {
    $(id).replaceChildren(element("p", problem.message, "why"));
  }
}

function runDetails(run) {
  const { view: name, rows, done, total, seconds_left: left } = JSON.parse(run.extra_message || "{}");
  return [name && `Refresh of ${name}`, rows && rowCount(rows), total > 1 && `${done} of ${total} done`, left && `${span(left)} left`].filter(Boolean).join(", ");
}

async function showLoads() {
  const text = $("loads-text").value, state = $("loads-state").value;
  const conditions = ["true", state && `state = ${literal(state)}`,
    text && `instr(lower(concat_ws(' ', concat_ws('.', db_name, table_name), label, error_msg)), lower(${literal(text)})) > 0`];
  const found = await showList("load-list", `SELECT * FROM information_schema.loads WHERE ${conditions.filter(Boolean).join(" AND ")} ` +
    `ORDER BY create_time DESC, id DESC LIMIT ${LOADS_PAGE + 1} OFFSET ${firstLoad}`, {
    Table: (r) => r.table_name ? `${r.db_name}.${r.table_name}` : `${r.db_name} (table unknown or dropped)`, State: "state", Progress: "progress",
    Rows: "sink_rows", Time: "create_time", Label: "label", Error: "error_msg" }, LOADS_PAGE);
  if (found === undefined) return;
  $("loads-pages").hidden = !firstLoad && found <= LOADS_PAGE;
  $("loads-before").disabled = !firstLoad;
  $("loads-next").disabled = found <= LOADS_PAGE;
  put("loads-page", found ? `${count(firstLoad + 1)} to ${count(firstLoad + Math.min(found, LOADS_PAGE))}` : "");
}

function turnLoads(from) {
  firstLoad = Math.max(0, from);
  showLoads();
}

const viewState = (r) => r.is_active !== "true" ? "inactive"
  : { FAILED: "refresh failed", RUNNING: "refreshing", SUCCESS: "active" }[r.last_refresh_state] ?? "not refreshed";

const VIEWS = {
  query: () => [],
  queries: () => [],
  loads: () => [
    showLoads(),
    showList("routine-loads", "SELECT * FROM information_schema.routine_load_jobs", {
      Job: "name", State: "state", Table: (r) => `${r.db_name}.${r.table_name}`, Rows: (r) => JSON.parse(r.statistics).loadedRows ?? 0,
      "Rejected rows": (r) => JSON.parse(r.statistics).errorRows ?? 0, Offsets: "progress", Error: (r) => r.reasons_of_state_changed || r.other_msg }),
    showList("pipes", "SELECT * FROM information_schema.pipes", {
      Pipe: (r) => `${r.database_name}.${r.pipe_name}`, State: "state", Table: "table_name", Rows: (r) => JSON.parse(r.load_status).loadedRows ?? 0,
      Files: (r) => JSON.parse(r.load_status).loadedFiles, "Failed files": (r) => JSON.parse(r.load_status).failedFiles, Error: "last_error" }),
    showList("tasks", `SELECT * FROM information_schema.task_runs ORDER BY create_time DESC LIMIT ${PAGE}`, {
      Task: "task_name", State: "state", Progress: "progress", Database: "database", Started: "create_time", Details: runDetails, Error: "error_message" }),
    showList("views", "SELECT * FROM information_schema.materialized_views", {
      View: (r) => `${r.table_schema}.${r.table_name}`, State: viewState, Refresh: "refresh_type", "Last refresh": "last_refresh_finished_time",
      Error: (r) => r.inactive_reason || r.last_refresh_error_message }),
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
  clearProfile();
  put("kill-error", "");
  $("profile").hidden = true;
  window.scrollTo(0, 0);
  editor.refresh();
  showResult(first);
  showProfile();
  refreshView();
  if (view === "queries" && before !== view) showHistory();
}

$("profile-close").addEventListener("click", () => { location.hash = "/queries"; });
$("profile-edit").addEventListener("click", editProfiled);
$("loads-filters").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(turnLoads, TYPING_MS, 0);
});
$("loads-before").addEventListener("click", () => turnLoads(firstLoad - LOADS_PAGE));
$("loads-next").addEventListener("click", () => turnLoads(firstLoad + LOADS_PAGE));
window.addEventListener("hashchange", route);
window.addEventListener("resize", () => $("chart").clientWidth && showResult(first));
setInterval(() => refreshing || document.hidden || refreshView(), REFRESH_MS);
route();
connect();
