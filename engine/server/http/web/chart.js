"use strict";
// Bar and line charts. A series is { name, points: [[x, y, text]] }, with numeric x in ascending order. The text of y is optional.
const SERIES_MAX = 60, MARKS_MAX = 3000, LABEL_HEIGHT = 14, PLOT = { left: 52, right: 12, top: 10, bottom: 24 };
const seriesColor = (i) => ["var(--run)", "var(--wait)", "var(--good)", "var(--bad)"][i] ?? `hsl(${(i * 137.5 + 90) % 360} 55% 55%)`;
const isTime = (value) => /^\d{4}-\d\d(-\d\d( [\d:.]+)?)?$/.test(value);
const toTime = (text) => Date.parse(text.length > 10 ? `${text.replace(" ", "T")}Z` : text);

// Keeps the extremes of each pixel column, so that no peak is lost.
function decimate(points, x) {
  const columns = new Map();
  for (const point of points.filter(([, y]) => y !== null)) {
    const pixel = Math.round(x(point[0])), [low, high] = columns.get(pixel) ?? [point, point];
    columns.set(pixel, [point[1] < low[1] ? point : low, point[1] > high[1] ? point : high]);
  }
  return [...columns.values()].flatMap((pair) => [...new Set(pair)].sort((a, b) => a[0] - b[0]));
}

function drawValueAxis(picture, values, width, height) {
  const least = values.reduce((a, b) => Math.min(a, b), 0), most = values.reduce((a, b) => Math.max(a, b), 0);
  const rough = Math.max((most - least || 1) / (height / 50), values.every(Number.isInteger) ? 1 : 0);
  const tick = [1, 2, 5, 10].map((n) => n * 10 ** Math.floor(Math.log10(rough))).find((n) => n >= rough);
  const low = Math.floor(least / tick), high = Math.max(Math.ceil(most / tick), low + 1);
  const y = (value) => PLOT.top + (height - PLOT.top - PLOT.bottom) * (high - value / tick) / (high - low);
  for (let n = low; n <= high; n++)
    picture.append(shape("path", { class: "grid", d: `M${PLOT.left} ${y(n * tick)}H${width - PLOT.right}` }),
      shape("text", { x: PLOT.left - 8, y: y(n * tick) + 4, "text-anchor": "end" },
        (n * tick).toLocaleString("en-US", { notation: "compact", maximumSignificantDigits: 3 })));
  return y;
}

// Labels the first and the last position, and those between that have room.
function drawLabels(picture, xs, x, label, width, height) {
  const text = (at) => label(at).slice(0, 19), half = (at) => 3.7 * text(at).length;
  const middle = (at) => Math.max(half(at), Math.min(width - half(at), x(at))), last = xs.at(-1);
  let free = 0;
  for (const at of xs) {
    if (at !== last && (x(at) < free || middle(at) - half(at) < free || middle(at) + half(at) + 12 > middle(last) - half(last))) continue;
    picture.append(shape("text", { class: "label", x: middle(at), y: height - 6, "text-anchor": "middle" }, text(at)));
    free = middle(at) + half(at) + 12;
  }
}

// A bar cannot be read without its label, so labels that do not fit side by side are slanted. Returns the height that they take from the bars.
function drawBarLabels(picture, xs, x, label, band, height) {
  const text = (at) => label(at).length > 20 ? `${label(at).slice(0, 11)}…${label(at).slice(-8)}` : label(at);
  const longest = 7.4 * Math.max(...xs.map((at) => text(at).length)), slanted = longest > band;
  const angle = Math.max(0.6, Math.asin(Math.min(1, LABEL_HEIGHT / band)), Math.acos(Math.min(1, x(xs[0]) / longest)));
  const taken = slanted ? Math.ceil(longest * Math.sin(angle)) - LABEL_HEIGHT : 0;
  for (const at of xs)
    picture.append(shape("text", { class: "label", "text-anchor": slanted ? "end" : "middle",
      transform: slanted ? `translate(${x(at) + 4} ${height - taken - 12}) rotate(${-angle * 180 / Math.PI})` : `translate(${x(at)} ${height - 6})` }, text(at)));
  return taken;
}

// kind: "bars", "lines" or "steps".
function plot(target, kind, series, label, height) {
  const width = target.clientWidth, all = series.flatMap((one) => one.points), bars = kind === "bars";
  if (!width || !all.length) return target.replaceChildren();
  const xs = [...new Set(all.map(([at]) => at))].sort(compare), room = width - PLOT.left - PLOT.right;
  const band = bars || xs.length === 1 ? room / xs.length : 0, bar = 0.8 * band / series.length;
  const x = (at) => PLOT.left + band / 2 + (room - band) * (at - xs[0]) / (xs.at(-1) - xs[0] || 1);
  const picture = shape("svg", { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": `Chart of ${series.map((one) => one.name).join(", ")}` });
  const each = bars && band >= LABEL_HEIGHT, taken = each ? drawBarLabels(picture, xs, x, label, band, height) : 0;
  const y = drawValueAxis(picture, all.map(([, value]) => value ?? 0), width, height - taken), legend = element("div", "", "legend");
  if (!each) drawLabels(picture, xs, x, label, width, height);
  series.forEach(({ name, points }, k) => {
    const group = picture.appendChild(shape("g", { class: "series" })), dense = all.length > MARKS_MAX;
    let path = "", connected = false;
    for (const [at, value, text] of dense ? decimate(points, x) : points) {
      const left = x(at) - 0.4 * band + k * bar, top = y(value), joined = connected;
      connected = value !== null;
      if (!connected) continue;
      if (bars) path += dense ? `M${left} ${y(0)}V${top}` : "";
      else path += !joined ? `M${x(at)} ${top}h0` : kind === "steps" ? `H${x(at)}V${top}` : `L${x(at)} ${top}`;
      if (dense) continue;
      const mark = bars ? shape("rect", { x: left, y: Math.min(top, y(0)), width: bar, height: Math.abs(top - y(0)) })
        : shape("circle", { cx: x(at), cy: top, r: 3, class: kind === "steps" || xs.length > room / 8 ? "faint" : "" });
      group.appendChild(mark).append(shape("title", {}, `${clip(name)}, ${clip(label(at))}: ${text ?? value}`));
    }
    group.prepend(shape("path", { d: path }));
    group.style.color = legend.appendChild(element("span", clip(name))).style.color = seriesColor(k);
  });
  target.replaceChildren(picture, legend);
}

// The first column is X. If its values repeat, the second is a dimension too, and the one that is not ordered names the series.
function guessAxes(rows, types) {
  if (types.length === 1) return { x: -1, y: -1, by: -1 };
  const distinct = (i) => new Set(rows.map((row) => row[i])).size;
  const rank = (i) => rows.every((row) => row[i] === null || isTime(row[i])) ? 2 : Number(isNumber(types[i]));
  if (!types.slice(2).some(isNumber) || distinct(0) === rows.length) return { x: 0, y: -1, by: -1 };
  const x = (rank(1) - rank(0) || distinct(1) - distinct(0)) > 0 ? 1 : 0;
  if (distinct(1 - x) > SERIES_MAX) return { x, y: -1, by: -1 };
  return { x, y: types.findIndex((type, i) => i > 1 && isNumber(type)), by: 1 - x };
}

// Maps X values to positions: to scale for lines over times or numbers, and evenly spaced otherwise.
function positionsOf(values, type, kind) {
  const keys = [...new Set(values)], known = keys.filter((key) => key !== null);
  const scale = isNumber(type) ? Number : known.every((key) => isTime(key) && !Number.isNaN(toTime(key))) ? toTime : null;
  if (scale && (kind === "lines" || scale === toTime)) keys.sort((a, b) => (a === null) - (b === null) || scale(a) - scale(b));
  const scaled = scale && kind === "lines" && new Set(known.map(scale)).size === keys.length;
  return new Map(keys.map((key, i) => [key, scaled ? scale(key) : i]));
}

// Integers and decimals, which have one scale in a column, are added exactly. A sum of doubles has 15 reliable digits.
function sumText(values, type) {
  if (values.length === 1) return String(values[0]);
  if (isFloat(type)) return String(Number(values.reduce((sum, value) => sum + Number(value), 0).toPrecision(15)));
  const scale = String(values[0]).split(".")[1]?.length ?? 0, total = values.reduce((sum, value) => sum + BigInt(String(value).replace(".", "")), 0n);
  const digits = String(total < 0n ? -total : total).padStart(scale + 1, "0");
  return `${total < 0n ? "-" : ""}${scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits}`;
}

function chartResult(kind) {
  const { columns, types } = result, all = result.lines.map(rowOf), isNonFinite = (value, i) => typeof value === "string" && isFloat(types[i]);
  const rows = all.map((row) => row.map((value, i) => isNonFinite(value, i) ? null : value)), axes = result.axes ??= guessAxes(rows, types);
  for (const [axis, none] of [["x", "(row number)"], ["y", "(all numbers)"], ["by", "(none)"]]) {
    $(`chart-${axis}`).replaceChildren(new Option(none, -1), ...columns.flatMap((name, i) => axis !== "y" || isNumber(types[i]) ? new Option(clip(name), i) : []));
    $(`chart-${axis}`).value = axes[axis];
  }
  const note = (text) => element("p", text, "none");
  const measures = axes.y >= 0 ? [axes.y] : [...columns.keys()].filter((i) => isNumber(types[i]) && i !== axes.x && i !== axes.by);
  const categories = [...new Set(rows.map((row) => row[axes.by]))];
  if (!measures.length) return $("chart").replaceChildren(note("A chart needs a numeric column for Y."));
  if (categories.length * measures.length > SERIES_MAX)
    return $("chart").replaceChildren(note(`A chart can have ${SERIES_MAX} series. Choose other columns, or filter the query.`));
  const keys = rows.map((row, n) => axes.x < 0 ? n + 1 : row[axes.x]), positions = positionsOf(keys, types[axes.x] ?? "int", kind);
  const labels = new Map([...positions].map(([key, at]) => [at, String(key ?? "NULL")]));
  let summed = false;
  const series = categories.flatMap((category) => measures.map((i) => {
    const points = new Map();
    rows.forEach((row, n) => {
      if (row[axes.by] !== category) return;
      const at = positions.get(keys[n]);
      if (points.has(at)) summed = true;
      else points.set(at, []);
      if (row[i] !== null) points.get(at).push(row[i]);
    });
    const name = axes.by < 0 ? columns[i] : `${category ?? "NULL"}${measures.length > 1 ? `: ${columns[i]}` : ""}`;
    const texts = [...points].map(([at, values]) => [at, values.length ? sumText(values, types[i]) : null]).sort((a, b) => a[0] - b[0]);
    return { name, points: texts.map(([at, text]) => [at, text && Number(text), text]) };
  }));
  plot($("chart"), kind, series, (at) => labels.get(at), 300);
  if (summed) $("chart").append(note("Rows with the same X value are summed."));
  if (all.some((row) => row.some(isNonFinite))) $("chart").append(note("NaN and infinity are left out, as NULL is."));
}

$("axes").addEventListener("change", ({ target }) => {
  result.axes[target.id.replace("chart-", "")] = Number(target.value);
  showResult(first);
});
