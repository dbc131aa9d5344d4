"use strict";
// Tables, views and tasks of the chosen database, as far as the user may see them; and their names, for the editor.
let names = [];
const quoted = (name) => `\`${name.replaceAll("`", "``")}\``;
const literal = (text) => `'${text.replace(/['\\]/g, "$&$&")}'`;
const rowsOf = async (query) => (await sql(query, "")).lines.map(rowOf);

async function showAnswer(id, title, query) {
  const table = element("table");
  try {
    const found = await sql(query, "");
    drawTable(table.createTHead(), table.createTBody(), found);
    const more = found.lines.length > PAGE ? `: the first ${PAGE} of ${count(found.lines.length)}` : "";
    $(id).replaceChildren(element("h3", title + more), found.lines.length ? table : element("p", "None.", "none"));
  } catch (problem) {
    $(id).replaceChildren(element("h3", title), element("p", problem.message, "why"));
  }
}

function tableRow(db, [name, kind, rows, size, comment]) {
  const row = element("tr"), open = element("button", name, "link"), table = `${quoted(db)}.${quoted(name)}`;
  open.addEventListener("click", () => {
    showAnswer("table-columns", `Columns of ${name}`, `SHOW COLUMNS FROM ${table}`);
    $("table-partitions").replaceChildren();
    if (kind !== "VIEW") showAnswer("table-partitions", `Partitions of ${name}`, `SHOW PARTITIONS FROM ${table}`);
  });
  cell(row, "").append(open);
  cell(row, kind.toLowerCase());
  cell(row, rows === null ? "–" : count(Number(rows)), "num");
  cell(row, size === null ? "–" : bytes(Number(size)), "num");
  cell(row, comment);
  return row;
}

async function showCatalog() {
  const db = $("db").value.trim(), here = `WHERE table_schema = ${literal(db)}`;
  try {
    const [databases, tables, columns] = await Promise.all(["SHOW DATABASES",
      `SELECT table_name, table_type, table_rows, data_length, table_comment FROM information_schema.tables ${here}`,
      `SELECT column_name FROM information_schema.columns ${here}`].map(rowsOf));
    if (db !== $("db").value.trim()) return;
    names = [...new Set([...tables, ...columns, ...databases].map(([name]) => name))];
    $("dbs").replaceChildren(...databases.map(([name]) => new Option(name, name)));
    fill("tables", tables.map((one) => tableRow(db, one)), 5, db ? "There is none that you may see." : "Choose a database above.");
    for (const id of ["table-columns", "table-partitions", "views", "tasks"]) $(id).replaceChildren();
    if (!tables.length) return;
    showAnswer("views", "Materialized views", `SHOW MATERIALIZED VIEWS FROM ${quoted(db)}`);
    showAnswer("tasks", "Tasks", "SELECT task_name, state, progress, create_time, finish_time, error_message, extra_message " +
      `FROM information_schema.task_runs WHERE \`database\` = ${literal(db)}`);
  } catch (problem) {
    fill("tables", [], 5, problem.message);
  }
}

$("db").addEventListener("change", showCatalog);
$("reload").addEventListener("click", showCatalog);
