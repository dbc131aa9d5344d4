"use strict";
// The SQL editor, on CodeMirror. Drafts are stored per browser tab, because they may contain credentials.
const DIALECT = CodeMirror.resolveMode("text/x-mysql");
const COMMON_WORDS = ["SELECT", "FROM", "WHERE", "GROUP BY", "ORDER BY", "LIMIT", "JOIN", "HAVING", "DISTINCT", "SHOW", "EXPLAIN", "CREATE"];
const WORDS = [...COMMON_WORDS, ...Object.keys({ ...DIALECT.keywords, ...DIALECT.builtin }).map((word) => word.toUpperCase())];

// Storage can be full or disabled; the editor works without it.
function stored(key, value) {
  try {
    if (value !== undefined) sessionStorage.setItem(key, value);
    return sessionStorage.getItem(key) ?? "";
  } catch {
    return "";
  }
}

const identifier = (name) => /^[a-z_]\w*$/i.test(name) && !Object.hasOwn(DIALECT.keywords, name.toLowerCase()) ? name : quoted(name);

async function completions() {
  const to = editor.getCursor(), before = editor.getLine(to.line).slice(Math.max(0, to.ch - 256), to.ch);
  const [, qualifier, tick, word] = /(?:([\p{L}\p{N}_]+)`?\.)?(`?)([\p{L}\p{N}_]*)$/u.exec(before);
  const matching = (list) => [...new Set(list)].filter((name) => name.toLowerCase().startsWith(word.toLowerCase()));
  const names = matching(await namesFor(qualifier, editor.getValue())).map(tick ? quoted : identifier);
  return { list: [...names, ...qualifier || tick ? [] : matching(WORDS)].slice(0, 50), from: { line: to.line, ch: to.ch - (tick + word).length }, to };
}

const editor = CodeMirror($("editor"), {
  value: stored("sql"), mode: "text/x-mysql", theme: "roost", lineNumbers: true, lineWrapping: true, matchBrackets: true,
  screenReaderLabel: "SQL", placeholder: "Ctrl+Enter runs the selection or all statements. Tab accepts a completion.",
  extraKeys: { "Shift-Ctrl-Enter": runStatement, "Shift-Cmd-Enter": runStatement,
    "Ctrl-Enter": () => runQuery(), "Cmd-Enter": () => runQuery(), "Ctrl-Space": "autocomplete", Esc: stopQuery, Tab: false, "Shift-Tab": false },
  hintOptions: { // Enter always starts a new line
    hint: completions, completeSingle: false,
    customKeys: { Up: "Up", Down: "Down", Tab: "Tab", Esc: "Esc" },
  },
});

// Appends and selects a statement, so that Run executes only that one.
function addStatement(text) {
  const draft = editor.getValue().trim();
  editor.setCursor(editor.lineCount(), 0);
  if (draft) editor.replaceSelection(draft.endsWith(";") ? "\n" : "\n;\n");
  editor.replaceSelection(`${text};`, "around");
}

// The ranges of the statements, from their first token to their semicolon. In the Trino dialect, # and \ are ordinary characters.
function statementsOf(text) {
  const tokens = /trino|athena/i.test(variables.sql_dialect) ? /(--.*|\/\*[^]*?\*\/)|'[^']*'?|"[^"]*"?|\S/g
    : /(--.*|#.*|\/\*(?!!)[^]*?\*\/)|\/\*[^]*?\*\/|'(?:[^'\\]+|\\[^])*'?|"(?:[^"\\]+|\\[^])*"?|`[^`]*`?|\S/g;
  const all = [];
  let current = null;
  for (const { 0: token, 1: comment, index } of text.matchAll(tokens)) {
    if (comment || (token === ";" && !current)) continue;
    if (!current) all.push(current = { from: index });
    current.to = index + token.length;
    if (token === ";") current = null;
  }
  return all;
}

// A cursor between statements belongs to one on its line, if there is any.
function runStatement() {
  const text = editor.getValue(), at = editor.indexFromPos(editor.getCursor()), all = statementsOf(text);
  const found = all.find(({ from, to }) => from <= at && at <= to) ??
    all.findLast(({ to }) => to < at && !text.slice(to, at).includes("\n")) ?? all.find(({ from }) => at < from && !text.slice(at, from).includes("\n"));
  if (found) runQuery(text.slice(found.from, found.to), variables, found.from);
  else announce("There is no statement at the cursor", true);
}

const clearMarks = () => editor.getAllMarks().filter((mark) => mark.className === "failed").forEach((mark) => mark.clear());

// Underlines the offending token, or else the statement that failed. start: the position of the text in the editor.
function markError(text, start, position) {
  const statement = statementsOf(text)[position.statement - 1];
  if (!statement || !editor.getValue().startsWith(text, start)) return;
  const at = new TextDecoder().decode(new TextEncoder().encode(text).subarray(0, position.offset)).length;
  const token = /^(?:(?:[\p{L}\p{N}_.]|`[^`]*`)+|\S)/u.exec(text.slice(at))?.[0];
  const from = start + (token ? at : statement.from), length = token?.length ?? statement.to - statement.from;
  editor.markText(editor.posFromIndex(from), editor.posFromIndex(from + length), { className: "failed" });
  editor.scrollIntoView(editor.posFromIndex(from));
}

if (stored("variables")) setVariables(...JSON.parse(stored("variables")));
$("run-statement").addEventListener("click", runStatement);
editor.on("changes", clearMarks);
editor.on("changes", () => stored("sql", editor.getValue()));
editor.on("inputRead", (_, change) => {
  const inText = /string|comment|number/.test(editor.getTokenTypeAt(editor.getCursor()));
  if (change.origin !== "paste" && !inText && /[\p{L}_.]$/u.test(change.text.at(-1))) editor.showHint();
});
