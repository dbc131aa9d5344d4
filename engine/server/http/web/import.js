"use strict";
// The import dialog. The FE detects the format, as `roost load` does.
const IMPORT_MAX = 100 << 20, importFields = $("import-form").elements;
let upload = null, hasFile = false, submitted = false;

// The importer names command-line options; the dialog has a field for each.
const inOwnTerms = (text) => text.replace(/(?<= )--([a-z-]+)/g, (option, name) =>
  importFields[name] ? `“${importFields[name].labels[0].firstChild.textContent.trim()}”` : option).replaceAll("specify “", "set “");

function offerSheets(names) {
  const chosen = importFields.sheet.value;
  importFields.sheet.replaceChildren(...names.map((name) => new Option(name, name, false, name === chosen)));
  importFields.sheet.disabled = names.length < 2;
}

// Problems and control totals come first, so that they are in view however long the schema is.
function showImport(text = "", [names, ...rows] = []) {
  const lines = inOwnTerms(text).trim().split("\n"), warning = /^(Problem|Warning): /, total = /^(Rows:|Sum of) /;
  put("import-warnings", [...new Set(lines.filter((line) => warning.test(line)))].join("\n"));
  $("import-totals").replaceChildren(...lines.filter((line) => total.test(line)).map((line) => element("li", line)));
  put("import-details", lines.filter((line) => !warning.test(line) && !total.test(line)).join("\n"));
  if (!names) return $("import-rows").replaceChildren();
  const table = element("table"), kinds = names.map((_, i) => rows.every((row) => /^-?[\d.]+$/.test(row[i] ?? 0)) ? "num" : "");
  table.insertRow().append(...names.map((name, i) => element("th", name, kinds[i])));
  for (const row of rows) table.insertRow().append(...row.map((value, i) => element("td", value ?? "", kinds[i])));
  $("import-rows").replaceChildren(table);
}

// The settings belong to one file.
function forgetFile() {
  for (const field of [importFields.table, importFields.replace, ...$("import-options").querySelectorAll("[name]")]) field.value = "";
  offerSheets([]);
  hasFile = submitted = false;
}

function finishImport(parameters, { status, response }) {
  upload = null;
  $("import-settings").inert = false;
  put("import-close", "Close");
  showImport(response?.report, response?.preview);
  if (response?.sheets) offerSheets(response.sheets);
  if (status !== 200) {
    const message = messageOf(response) ?? "The import was interrupted. Check Loads and tasks before you repeat it.";
    const field = importFields[/ --([a-z-]+)/.exec(`${message} ${response?.report}`)?.[1]];
    if (field) $("import-options").open = true;
    field?.focus();
    return report("import-status", inOwnTerms(message), true);
  }
  if (parameters.get("dry-run") === "true") return report("import-status", "Nothing has been loaded yet.");
  report("import-status", `Loaded ${many(response.rows, "row", "rows")}.`);
  $("import-file").value = "";
  forgetFile();
  useDatabase(parameters.get("db"));
  showCatalog();
  inspect(`SELECT * FROM ${quoted(parameters.get("table"))} LIMIT 100`);
}

$("import-form").addEventListener("submit", (event) => {
  const [file] = $("import-file").files, parameters = new URLSearchParams(new FormData(event.target));
  event.preventDefault();
  if (upload) return;
  if (file.size > IMPORT_MAX) return report("import-status", `The file exceeds ${bytes(IMPORT_MAX)}. Load it with roost load.`, true);
  parameters.set("name", file.name);
  parameters.set("dry-run", event.submitter === $("import-preview"));
  upload = Object.assign(new XMLHttpRequest(), { responseType: "json" }); // fetch() reports no upload progress
  upload.upload.onprogress = ({ loaded, total }) => report("import-status", loaded < total ? `Uploading: ${bytes(loaded)} of ${bytes(total)}` : "Processing");
  upload.onloadend = () => finishImport(parameters, upload);
  upload.open("PUT", `/api/roost/import?${String(parameters).replaceAll("+", "%20")}`);
  for (const header of Object.entries(credentials())) upload.setRequestHeader(...header);
  upload.send(file);
  submitted = true;
  $("import-settings").inert = true;
  report("import-status", "Uploading");
  put("import-close", "Cancel");
});

$("import-file").addEventListener("change", ({ target }) => {
  showImport();
  report("import-status", "Preview shows the first rows without loading them.");
  if (hasFile) forgetFile(); // Settings that were made before any file was chosen are meant for this one.
  hasFile = target.files.length > 0;
  importFields.table.value ||= target.files[0]?.name.split(".")[0].replace(/[^\p{L}\p{N}]+/gu, "_").toLowerCase() ?? "";
});
// Row numbers and accepted doubts belong to one sheet.
importFields.sheet.addEventListener("change", () => {
  for (const name of ["skip", "header", "totals", "omit", "accept"]) importFields[name].value = "";
  showImport();
  report("import-status", "The options for rows were reset for this sheet.");
});
// A preview, and the consent to a doubt or to changed values, belong to one table.
for (const field of [importFields.db, importFields.table]) field.addEventListener("change", () => {
  if (!submitted) return;
  submitted = false;
  for (const name of ["accept", "widen", "round"]) importFields[name].value = "";
  showImport();
  report("import-status", "Accepted doubts, widening and rounding were reset for this table.");
});
// Escape would hide the outcome, and the import would later change the editor's database.
$("import").addEventListener("close", () => upload && $("import").showModal());
$("import-open").addEventListener("click", () => {
  if (!me) return signIn();
  $("import-form").reset();
  forgetFile();
  showImport();
  report("import-status", "");
  importFields.db.value = $("db").value;
  $("import").showModal();
});
$("import-close").addEventListener("click", () => upload ? upload.abort() : $("import").close());
