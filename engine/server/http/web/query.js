"use strict";
// Runs statements over the HTTP SQL API, as the user who signed in, and shows their results.
const PAGE = 200, CELL = 2000; // rows per page, characters per cell; charts and downloads have everything
const TICK_MS = 500, CANCEL_MS = 10000, SEARCH_MS = 2000, SEARCH_STEP_MS = 50;
const NOTHING = { columns: [], types: [], lines: [] };
let results = [], result = NOTHING, running = null, first = 0, variables = {}, userVariables = {};

// Rows stay lines of text until they are needed. Integers that a double cannot hold become BigInt.
function rowOf(line) {
  if (!/\d{16}/.test(line)) return JSON.parse(line).data;
  const kept = line.replace(/"(?:[^"\\]+|\\.)*"|[-\d][\d.eE+-]*/g, (token) => /^-?\d{16,}$/.test(token) ? `{"whole":"${token}"}` : token);
  return JSON.parse(kept).data.map((value) => value && value.whole ? BigInt(value.whole) : value);
}

const isNumber = (type) => /int|float|double|decimal/.test(type);
const isFloat = (type) => /float|double/.test(type); // NaN and infinity arrive as strings.
const quoted = (name) => `\`${name.replaceAll("`", "``")}\``;
const literal = (text) => `'${text.replace(/['\\]/g, "$&$&")}'`;

const postSql = (body, signal) => request("/api/v1/catalogs/default_catalog/sql",
  { method: "POST", signal, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });

// Returns one result per statement, and the session's state after the last.
async function runScript(fields, signal) {
  const answer = await postSql({ ...fields, script: true, truncate: true, hexBinary: true }, signal);
  const script = { results: [] };
  let current = NOTHING;
  for (const line of (await answer.text()).trimEnd().split("\n")) {
    if (line.startsWith('{"data"')) {
      current.lines.push(line);
      continue;
    }
    const { meta, statistics, statement, session } = JSON.parse(line);
    if (meta) current = { columns: meta.map((one) => one.name), types: meta.map((one) => one.compactType ?? one.type), lines: [] };
    if (statistics?.returnRows > current.lines.length) current.total = statistics.returnRows;
    if (statement) script.results.push({ ...current, ...statement });
    if (statement) current = NOTHING;
    if (session) script.session = session;
  }
  return script;
}

// The UI's own statements leave no profile, and their comment lets the Queries view omit them.
const OWN_COMMENT = "/* Roost web UI */", OWN_VARIABLES = { big_query_profile_threshold: "0", enable_profile: false, sql_dialect: "StarRocks" };
const sql = async (query, signal) => (await runScript({ query: `${OWN_COMMENT} ${query}`, sessionVariables: OWN_VARIABLES }, signal)).results[0];
const rowsOf = async (query) => (await sql(query)).lines.map(rowOf);

const compare = (a, b) => a < b ? -1 : a > b ? 1 : 0;

// Decimals are strings with a fixed scale. NaN sorts last, as NULL does.
function sortKey(value, type) {
  if (!isNumber(type) || typeof value !== "string") return value;
  if (!isFloat(type)) return BigInt(value.replace(".", ""));
  return value === "NaN" ? null : Number(value);
}

function sortBy(column) {
  const sign = result.sort?.column === column ? -result.sort.sign : 1, numeric = isNumber(result.types[column]);
  const order = numeric ? compare : new Intl.Collator().compare;
  const keyed = result.lines.map((line) => [sortKey(rowOf(line)[column], result.types[column]), line]);
  keyed.sort(([a], [b]) => a === null || b === null ? (a === null) - (b === null) : sign * order(a, b));
  Object.assign(result, { lines: keyed.map(([, line]) => line), sort: { column, sign } });
  showResult();
  $("columns").querySelectorAll("button")[column].focus();
}

function drawTable() {
  const head = element("tr");
  result.columns.forEach((name, i) => {
    const th = head.appendChild(element("th", "", isNumber(result.types[i]) ? "num" : ""));
    th.append(Object.assign(action(name, () => sortBy(i)), { title: result.types[i], disabled: Boolean(result.total) }));
    if (result.sort?.column === i) th.setAttribute("aria-sort", result.sort.sign > 0 ? "ascending" : "descending");
  });
  $("columns").replaceChildren(head);
  $("rows").replaceChildren(...result.lines.slice(first, first + PAGE).map((line) => {
    const row = element("tr");
    rowOf(line).forEach((value, i) => {
      const text = String(value ?? "NULL");
      cell(row, text.length > CELL ? `${text.slice(0, CELL)}… (${count(text.length)} characters)` : text,
        `${isNumber(result.types[i]) ? "num" : "value"}${value === null ? " none" : ""}`);
    });
    return row;
  }));
}

function showResult(from = 0) {
  const all = result.lines.length, kind = all && !result.total ? $("view").value : "table";
  first = from;
  drawTable();
  $("result-tools").hidden = !results.length;
  $("save").disabled = $("save-parquet").disabled = !all || Boolean(result.total);
  Object.assign($("result-profile"), { hidden: !result.queryId, href: `#/queries/${result.queryId}` });
  $("pages").hidden = (all <= PAGE && !result.total) || kind !== "table";
  $("before").disabled = first === 0;
  $("next").disabled = first + PAGE >= all;
  put("page", `${count(first + 1)} to ${count(Math.min(all, first + PAGE))}` +
    (result.total ? ` of ${count(result.total)}. The whole result exceeds 64 MiB: add a filter, or use another client.` : ""));
  $("table").hidden = kind !== "table" || !result.columns.length;
  $("chart").hidden = $("axes").hidden = kind === "table";
  if (kind !== "table") chartResult(kind);
}

function setResults(list, discarded = []) {
  const warnings = list.flatMap((one, i) => (one.warnings ?? []).map(({ code, message }) =>
    `${list.length > 1 ? `Statement ${i + 1}: ` : ""}Warning ${code}: ${message}`));
  if (discarded.length) warnings.push(`Ended with this run: ${discarded.join(", ")}. Run the statements that need them together.`);
  Object.assign($("warnings"), { textContent: warnings.join("\n"), hidden: !warnings.length });
  results = list.filter((one) => one.columns.length);
  result = results.at(-1) ?? NOTHING;
  $("results").replaceChildren(...results.map((one, i) => new Option(`Result ${i + 1}`, i, false, one === result)));
  $("results").hidden = results.length < 2;
  showResult();
}

function setVariables({ ...system }, user) {
  if (system.enable_profile === "true") delete system.enable_profile; // That is the default of each run.
  variables = system;
  userVariables = user;
  stored("variables", JSON.stringify([system, user]));
  put("variables", [...Object.entries(system).map(([name, value]) => `${name} = ${value}`),
    ...Object.entries(user).map(([name, value]) => `@${name} = ${clip(value)}`)].join(", "));
  $("session").hidden = !$("variables").textContent;
}

function showProgress({ text, from }) {
  const elapsed = performance.now() - from;
  const mine = latest.queries.filter((q) => q.sql && q.user === me && q.age_ms <= elapsed && text.includes(q.sql.split("... */\n").pop()))
    .sort((a, b) => a.age_ms - b.age_ms)[0];
  put("told", `${mine?.pending ? "Waiting" : "Running"} for ${span(elapsed / 1000)}` + (mine?.tasks ? `, ${progressText(mine)}` : ""));
}

// The run's own response reports what was stored, so its request stays open unless its FE cannot be reached.
// The cancellation is repeated, because it can arrive before the run, or at another FE.
async function stopQuery() {
  const run = running, until = performance.now() + SEARCH_MS;
  if (!run || run.stopped) return;
  run.stopped = true;
  put("told", "Stopping");
  for (let reached = false; running === run && (reached || performance.now() < until);) {
    const answer = await postSql({ cancel: run.id }, AbortSignal.timeout(CANCEL_MS)).then((response) => response.json()).catch(() => null);
    if (!answer) break;
    reached ||= answer.found;
    await new Promise((resume) => setTimeout(resume, reached ? TICK_MS : SEARCH_STEP_MS));
  }
  run.connection.abort();
}

// COMMIT affects no rows, so a script's last count is no total.
function summary(list) {
  const last = list.at(-1) ?? NOTHING, affected = `${many(last.affectedRows ?? 0, "row", "rows")} affected`;
  const rows = last.columns.length ? many(last.total ?? last.lines.length, "row", "rows") : null;
  if (list.length < 2) return rows ?? `OK, ${affected}`;
  return `${list.length} statements; ${rows ?? (last.affectedRows ? `OK, ${affected} by the last` : "OK")}`;
}

function failureText({ status, body, message }, { stopped, connection }) {
  if (body?.status === "FAILED" || status < 500) return stopped ? `Stopped. ${message}` : message;
  const lost = `The connection to the FE was ${connection.signal.aborted ? "closed to stop the run" : "lost"}`;
  return `${status ? message : lost}. It is unknown which statements have run; check the data before you repeat a write.`;
}

// The values that a run has set, over the current ones. The run has dropped those that it was sent and did not return.
function withChanges(current, sent, returned) {
  const kept = Object.entries(current).filter(([name]) => Object.hasOwn(returned, name) || !Object.hasOwn(sent, name));
  return Object.fromEntries([...kept, ...Object.entries(returned).filter(([name, value]) => value !== sent[name])]);
}

// Only the run's own changes apply, because the user can choose a database or reset the variables while it runs.
function carryOver(sent, session, failed) {
  if (session.credentialsChanged)
    return forgetSession(`Your password was changed${failed ? ", but the script then failed" : ""}. Sign in with the new password.`);
  setVariables(withChanges(variables, sent.sessionVariables, session.variables), withChanges(userVariables, sent.userVariables, session.userVariables ?? {}));
  if (session.lastInsertId !== sent.lastInsertId) stored("insert-id", session.lastInsertId ?? "");
  if (session.database !== sent.database) useDatabase(session.database);
  showCatalog();
}

async function runQuery(text = editor.getSelection() || editor.getValue(), settings = variables,
  start = editor.somethingSelected() ? editor.indexFromPos(editor.getCursor("from")) : 0) {
  if (running || !text.trim()) return;
  const run = running = { text, id: crypto.getRandomValues(new Uint32Array(4)).join("-"), from: performance.now(), connection: new AbortController() };
  const ticker = setInterval(() => run.stopped || showProgress(run), TICK_MS);
  $("stop").hidden = false;
  clearMarks();
  setResults([]);
  announce("Running");
  const sent = { database: $("db").value.trim(), userVariables, sessionVariables: { enable_profile: true, ...settings },
    lastInsertId: stored("insert-id") || undefined };
  try {
    const script = await runScript({ query: text, runId: run.id, ...sent }, run.connection.signal);
    setResults(script.results, script.session.discarded);
    report("told", `${run.stopped ? "Finished before it could be stopped: " : ""}${summary(script.results)} in ${span((performance.now() - run.from) / 1000)}`);
    if (script.results.length > results.length) carryOver(sent, script.session); // Queries alone change nothing.
  } catch (problem) {
    const { position, session } = problem.body ?? {};
    if (position && !run.stopped) markError(text, start, position);
    if (session && position?.statement !== 1) {
      setResults([], session.discarded);
      carryOver(sent, session, true);
    }
    announce(failureText(problem, run), true);
  }
  clearInterval(ticker);
  running = null;
  $("stop").hidden = true;
}

$("run").addEventListener("click", () => runQuery());
$("stop").addEventListener("click", stopQuery);
$("reset").addEventListener("click", () => setVariables({}, {}));
$("view").addEventListener("change", () => showResult(first));
$("results").addEventListener("change", () => { result = results[$("results").value]; showResult(); });
$("before").addEventListener("click", () => showResult(first - PAGE));
$("next").addEventListener("click", () => showResult(first + PAGE));
