"use strict";
// The user's saved queries, which the FEs keep in the catalog.
let opened = null; // the saved query in the editor, as this tab last read or wrote it

function openSaved(query) {
  editor.setValue(query.sql); // undo restores the draft
  opened = query;
  $("saved-name").value = query.name;
  useDatabase(query.database);
}

async function listSaved(options) {
  const { queries } = await (await request("/api/roost/saved", options)).json();
  $("saved").replaceChildren(...queries.sort((a, b) => a.name.localeCompare(b.name)).map((one) => {
    const row = element("div");
    row.append(action(one.name, () => openSaved(one)), action("Delete", () => confirm(`Delete "${one.name}"?`) && putSaved({ ...one, sql: "" }, one)));
    return row;
  }));
}

const showSaved = () => listSaved().catch((problem) => $("saved").replaceChildren(element("p", problem.message, "why")));

// A query without SQL is deleted. The FE rejects the change if it has another query under that name than `previous`, unless that is undefined.
async function putSaved(query, previous) {
  try {
    await listSaved({ method: "PUT", body: JSON.stringify({ ...query, previous }) });
    if (query.sql) opened = query;
    announce(query.sql ? "Saved" : "Deleted");
  } catch (problem) {
    if (problem.status !== 409) return announce(problem.message, true);
    const conflict = `"${query.name}" ${previous ? "was changed in another tab or browser" : "already exists"}.`;
    if (confirm(`${conflict} ${query.sql ? "Replace" : "Delete"} it?`)) return putSaved(query);
    await showSaved();
    announce(`Not ${query.sql ? "saved" : "deleted"}: ${conflict}`, true);
  }
}

$("saved-form").addEventListener("submit", (event) => {
  event.preventDefault();
  const name = $("saved-name").value.trim();
  if (!editor.getValue().trim()) announce("The editor is empty", true);
  else putSaved({ name, database: $("db").value.trim(), sql: editor.getValue() }, opened?.name === name ? opened : null);
});
