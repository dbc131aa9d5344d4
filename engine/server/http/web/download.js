"use strict";
// The result as a file: CSV for spreadsheets, Parquet for programs.

// A spreadsheet takes a text that begins like a formula for one: the apostrophe says that it is none.
function field(value, type) {
  if (value === null) return "";
  const text = !isNumber(type) && /^[=+\-@\t\r]/.test(value) ? `'${value}` : String(value);
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

const csv = () => [result.columns.map((name) => field(name, "varchar")).join(),
  ...result.lines.map((line) => rowOf(line).map((value, i) => field(value, result.types[i])).join()), ""].join("\r\n");

// Thrift's compact protocol, in which Parquet describes itself. A value is [its type, its bytes].
const utf8 = new TextEncoder();
const varint = (n) => n < 128 ? [n] : [n % 128 | 128, ...varint(Math.floor(n / 128))];
const thrift = {
  i32: (n) => n === undefined ? n : [5, varint(2 * n)],
  i64: (n) => [6, varint(2 * n)],
  text: (s) => [8, [...varint(utf8.encode(s).length), ...utf8.encode(s)]],
  list: (items) => [9, [0xf0 | items[0][0], ...varint(items.length), ...items.flatMap((item) => item[1])]],
  struct: (fields) => [12, [...Object.entries(fields).flatMap(([id, v]) => v ? [v[0], ...varint(2 * id), ...v[1]] : []), 0]],
};

function littleEndian(value, size) {
  const out = new Uint8Array(size);
  for (let i = 0, n = BigInt(value); i < size; i++, n >>= 8n) out[i] = Number(n & 255n);
  return out;
}

const withLength = (data) => [littleEndian(data.length, 4), data];
// Binary values arrive as 0x and two digits for each byte.
const fromHex = (text) => Uint8Array.from({ length: text.length / 2 - 1 }, (_, i) => parseInt(text.slice(2 * i + 2, 2 * i + 4), 16));

// Numbers of types and fields are parquet.thrift's (github.com/apache/parquet-format).
function parquetType(type) {
  const [, precision, scale] = (/^decimal\d*\((\d+), (\d+)/.exec(type) || []).map(Number);
  const scaled = (whole, part = "", digits = scale) => BigInt(whole + part.padEnd(digits, "0").slice(0, digits));
  const micros = (v) => BigInt(Date.parse(`${v.slice(0, 19).replace(" ", "T")}Z`)) * 1000n + scaled("", v.slice(20), 6);
  const local = thrift.struct({ 8: thrift.struct({ 1: [2, []], 2: thrift.struct({ 2: thrift.struct({}) }) }) });
  if (precision) {
    // An intermediate result can exceed its precision, and so can a LARGEINT.
    const length = precision <= 38 ? 16 : precision <= 76 ? 32 : 64, limit = precision <= 38 ? 2n ** 127n + 1n : 10n ** BigInt(precision);
    const plain = (v) => {
      const n = scaled(...v.split("."));
      if (n >= limit || -n >= limit) throw new RangeError(`Cannot save as Parquet: a value is out of range for ${type}; CAST the column to a smaller scale or to STRING`);
      return [littleEndian(n, length).reverse()];
    };
    return { physical: 7, length, converted: 5, precision, scale, plain };
  }
  if (/^(tiny|small|big)?int/.test(type)) return { physical: 2, plain: (v) => [littleEndian(v, 8)] };
  if (isFloat(type)) return { physical: 5, plain: (v) => [new Uint8Array(Float64Array.of(Number(v)).buffer)] };
  if (type === "date") return { physical: 1, converted: 6, plain: (v) => [littleEndian(Date.parse(v) / 86400000, 4)] };
  if (type === "datetime") return { physical: 2, logical: local, plain: (v) => [littleEndian(micros(v), 8)] };
  if (type === "varbinary") return { physical: 6, plain: (v) => withLength(fromHex(v)) };
  return { physical: 6, converted: 0, plain: (v) => withLength(utf8.encode(v)) };
}

// Which values are there, as one bit-packed run; then those, plain.
function parquetPage(values, type) {
  const { i32, struct } = thrift, there = new Uint8Array(Math.ceil(values.length / 8)), run = varint(2 * there.length + 1);
  values.forEach((v, i) => { there[i >> 3] |= (v !== null) << i % 8; });
  const pieces = [littleEndian(run.length + there.length, 4), run, there, ...values.filter((v) => v !== null).flatMap(type.plain)];
  const size = pieces.reduce((n, piece) => n + piece.length, 0);
  const [, head] = struct({ 1: i32(0), 2: i32(size), 3: i32(size), 5: struct({ 1: i32(values.length), 2: i32(0), 3: i32(3), 4: i32(3) }) });
  const page = new Uint8Array(head.length + size);
  [head, ...pieces].reduce((at, piece) => { page.set(piece, at); return at + piece.length; }, 0);
  return page;
}

function parquet() {
  const { i32, i64, text, list, struct } = thrift, GROUP = 16384, types = result.types.map(parquetType), pages = [], groups = [];
  const called = result.columns.map((name, i) => text(result.columns.indexOf(name) === i ? name : `${name}_${i + 1}`));
  for (let from = 0, at = 4; from < result.lines.length; from += GROUP) {
    const rows = result.lines.slice(from, from + GROUP).map(rowOf), began = at;
    const chunks = types.map((type, i) => {
      const page = parquetPage(rows.map((row) => row[i]), type), offset = i64(at);
      pages.push(page);
      at += page.length;
      return struct({ 2: offset, 3: struct({ 1: i32(type.physical), 2: list([i32(0), i32(3)]), 3: list([called[i]]), 4: i32(0),
        5: i64(rows.length), 6: i64(page.length), 7: i64(page.length), 9: offset }) });
    });
    groups.push(struct({ 1: list(chunks), 2: i64(at - began), 3: i64(rows.length) }));
  }
  const schema = types.map((t, i) => struct({ 1: i32(t.physical), 2: i32(t.length), 3: i32(1), 4: called[i], 6: i32(t.converted),
    7: i32(t.scale), 8: i32(t.precision), 10: t.logical }));
  const [, footer] = struct({ 1: i32(1), 2: list([struct({ 4: text("result"), 5: i32(types.length) }), ...schema]),
    3: i64(result.lines.length), 4: list(groups) });
  return ["PAR1", ...pages, Uint8Array.from(footer), littleEndian(footer.length, 4), "PAR1"];
}

function save(name, type, pieces) {
  const link = element("a");
  link.href = URL.createObjectURL(new Blob(pieces, { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}

$("save").addEventListener("click", () => save("result.csv", "text/csv;charset=utf-8", ["\ufeff", csv()]));
$("save-parquet").addEventListener("click", () => {
  try {
    save("result.parquet", "application/vnd.apache.parquet", parquet());
  } catch (problem) {
    announce(problem.message, true);
  }
});
