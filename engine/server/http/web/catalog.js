"use strict";
// The schema tree, and names for completion. A path is [catalog, database, table]; each level is fetched when first needed.
const INTERNAL = "default_catalog", TABLES_COMPLETED = 10;
const listings = new Map(), expanded = new Set([quoted(INTERNAL)]);
const qualified = (path) => path.map(quoted).join(".");

function childrenOf(path) {
  const statement = `SHOW ${["CATALOGS", "DATABASES FROM", "TABLES FROM", "COLUMNS FROM"][path.length]} ${qualified(path)}`;
  if (!listings.has(statement)) {
    listings.set(statement, rowsOf(statement));
    listings.get(statement).catch(() => listings.delete(statement)); // The next use tries again.
  }
  return listings.get(statement);
}

const namesIn = (path) => childrenOf(path).then((rows) => rows.map(([name]) => name), () => []);

// After "x.", the children of x. Otherwise tables and databases, and the columns of the tables that the text mentions.
async function namesFor(qualifier, text) {
  if (!me) return [];
  const db = $("db").value.trim(), [prefix, ...rest] = db.split("."), catalogs = await namesIn([]);
  const here = rest.length && catalogs.includes(prefix) ? [prefix, rest.join(".")] : [INTERNAL, db];
  const databases = await namesIn([here[0]]), tables = databases.includes(here[1]) ? await namesIn(here) : [];
  if (tables.includes(qualifier)) return namesIn([...here, qualifier]);
  if (databases.includes(qualifier)) return namesIn([here[0], qualifier]);
  if (catalogs.includes(qualifier)) return namesIn([qualifier]);
  const paths = [];
  for (const name of databases.filter((one) => one === here[1] || text.includes(one)))
    paths.push(...(await namesIn([here[0], name])).map((table) => [here[0], name, table]));
  const mentioned = paths.filter((path) => text.includes(path[2]));
  const columns = (await Promise.all((mentioned.length ? mentioned : paths).slice(0, TABLES_COMPLETED).map(namesIn))).flat();
  return qualifier ? columns : [...columns, ...tables, ...databases, ...catalogs];
}

// The form that the Database field takes.
const databaseName = (catalog, db) => catalog === INTERNAL ? db : db ? `${catalog}.${db}` : `catalog ${catalog}`;

function useDatabase(name) {
  $("db").value = name;
  stored("db", name);
}

function inspect(statement) {
  $("view").value = "table";
  runQuery(statement, { ...variables, sql_dialect: "StarRocks" });
}

function actionsOf(path) {
  const bar = element("div", "", "actions"), name = qualified(path), internal = path[0] === INTERNAL;
  if (path.length === 2) bar.append(action("Use", () => useDatabase(databaseName(...path))));
  if (path.length === 2 && internal) bar.append(action("Sizes", () => inspect("SELECT table_name, table_type, table_rows, data_length, table_comment " +
    `FROM information_schema.tables WHERE table_schema = ${literal(path[1])}`)));
  if (path.length === 3) bar.append(action("Preview", () => inspect(`SELECT * FROM ${name} LIMIT 100`)), action("DDL", () => inspect(`SHOW CREATE TABLE ${name}`)));
  if (path.length === 3 && internal) bar.append(action("Partitions", () => inspect(`SHOW PARTITIONS FROM ${name}`)));
  return bar;
}

function columnNode([name, type]) {
  const node = element("div", "", "column");
  node.append(action(name, () => { editor.replaceSelection(identifier(name)); editor.focus(); }), element("span", type, "none"));
  return node;
}

function branchNode(path) {
  const node = element("details"), body = element("div");
  node.append(element("summary", path.at(-1)), body);
  // The toggle event is deferred, and a reload of the tree could overtake it.
  node.firstChild.addEventListener("click", () => expanded[node.open ? "delete" : "add"](qualified(path)));
  node.addEventListener("toggle", () => node.open && fillBranch(body, path));
  node.open = expanded.has(qualified(path));
  return node;
}

async function fillBranch(body, path) {
  if (!body.firstChild) body.append(element("p", "Loading…", "none"));
  try {
    const children = await childrenOf(path);
    body.replaceChildren(actionsOf(path));
    for (const child of children) body.append(path.length === 3 ? columnNode(child) : branchNode([...path, child[0]]));
    if (!children.length) body.append(element("p", "Empty", "none"));
  } catch (problem) {
    body.replaceChildren(element("p", problem.message, "why"), action("Retry", () => fillBranch(body, path)));
  }
}

async function showCatalog() {
  listings.clear();
  expanded.add(qualified([INTERNAL, $("db").value.trim()]));
  fillBranch($("tree"), []);
  $("dbs").replaceChildren(...(await namesIn([INTERNAL])).map((name) => new Option(name, name)));
}

$("db").value = stored("db");
$("db").addEventListener("change", () => { useDatabase($("db").value); showCatalog(); });
$("reload").addEventListener("click", showCatalog);
