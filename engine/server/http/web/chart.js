"use strict";
// Rows as bars or lines: the first column names them, each of up to five other columns of numbers is a series.
function drawChart(kind, { columns, types }, rows) {
  const series = [...columns.keys()].filter((i) => isNumber(types[i]) && (i > 0 || columns.length === 1)).slice(0, 5);
  if (!series.length) return $("chart").replaceChildren(element("p", "A chart needs a column of numbers after the first.", "none"));
  const values = series.flatMap((i) => rows.map((row) => Number(row[i])));
  const least = Math.min(0, ...values), most = Math.max(0, ...values), rough = (most - least || 1) / 5;
  const tick = [1, 2, 5, 10].map((n) => n * 10 ** Math.floor(Math.log10(rough))).find((n) => n >= rough);
  const low = Math.floor(least / tick), high = Math.max(Math.ceil(most / tick), low + 1);
  const width = $("chart").clientWidth, left = 56, step = (width - left) / rows.length, bar = 0.8 * step / series.length;
  const x = (n) => left + (n + 0.5) * step, y = (value) => 230 - 220 * (Number(value) / tick - low) / (high - low);
  const picture = shape("svg", { viewBox: `0 0 ${width} 255`, role: "img", "aria-label": "The result as a chart" });
  for (let n = low; n <= high; n++)
    picture.append(shape("path", { class: "grid", d: `M${left} ${y(n * tick)}H${width}` }),
      shape("text", { x: left - 8, y: y(n * tick) + 4, "text-anchor": "end" }, (n * tick).toLocaleString("en-US", { notation: "compact" })));
  for (let n = 0; n < rows.length; n += Math.ceil(90 / step))
    picture.append(shape("text", { x: x(n), y: 248, "text-anchor": "middle" }, String(rows[n][0] ?? "NULL").slice(0, 12)));
  series.forEach((i, k) => {
    const group = shape("g", { class: `series s${k}` });
    let line = "";
    rows.forEach((row, n) => {
      if (row[i] === null) return;
      const top = y(row[i]);
      const mark = kind === "lines" ? shape("circle", { cx: x(n), cy: top, r: 3 })
        : shape("rect", { x: x(n) - 0.4 * step + k * bar, y: Math.min(top, y(0)), width: bar, height: Math.abs(top - y(0)) });
      mark.append(shape("title", {}, `${clip(String(row[0]))}: ${row[i]}`));
      group.append(mark);
      line += `${n && rows[n - 1][i] !== null ? "L" : "M"}${x(n)} ${top}`;
    });
    if (kind === "lines") group.append(shape("path", { d: line }));
    picture.append(group);
  });
  $("chart").replaceChildren(picture, ...series.map((i, k) => element("span", `■ ${columns[i]}`, `s${k}`)));
}
