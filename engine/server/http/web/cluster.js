"use strict";
// The Cluster view's waits, autoscaler and charts. During an upgrade, the leader's data may lack some fields.
const CHART_HEIGHT = 154, WAITS_CHARTED = 3, WAITS = {
  planning: "Planning limit", no_cn: "No CN is running", no_be: "No BE is running", cn_slots: "CN slots are busy", be_slots: "BE slots are busy",
  memory: "Memory is in use", group_concurrency: "Group's concurrency limit", concurrency_limit: "Cluster's concurrency limit",
  background_share: "Background work's share", group_capacity: "Group's capacity", earlier_queries: "Earlier queries",
  same_query: "An identical query", leader: "The leader FE",
};
const waitText = (reason) => WAITS[reason] ?? (reason || "Just arrived");
const timeOfDay = (at) => new Date(at).toTimeString().slice(0, 8);

function figuresRow(name, ...figures) {
  const row = element("tr");
  cell(row, name);
  for (const figure of figures) cell(row, figure, "num");
  return row;
}

const longestFirst = (waits) => waits.sort(([, a], [, b]) => b.longest_ms - a.longest_ms);

function showWaits(waits) {
  const all = longestFirst(Object.entries(waits));
  put("pending-note", all.length ? `longest: ${span(all[0][1].longest_ms / 1000)}` : "");
  fill("waits", all.map(([reason, w]) => figuresRow(waitText(reason), w.queries, span(w.longest_ms / 1000))), 3, "No query is waiting.");
}

function planFacts(outlook) {
  if (!outlook?.plan.length || outlook.error) return { Plan: outlook?.error ?? "No forecast" };
  const periods = (day) => day.periods.map((p) => `${p.from}–${p.until}: ${many(p.replicas, "CN", "CNs")}, ${p.reason}`).sort().join("\n") || "No CNs planned";
  return { Today: periods(outlook.plan[0]), Tomorrow: periods(outlook.plan[1]), "Time zone": outlook.timeZone };
}

function showNodeHours(pools) {
  const sums = new Map();
  for (const { outlook } of pools)
    for (const day of outlook?.usage ?? [])
      for (const [reason, seconds] of Object.entries(day.nodeSeconds))
        for (const name of ["Total", reason]) {
          const [today, week] = sums.get(name) ?? [0, 0];
          sums.set(name, [today + (day.date === outlook.today.date ? seconds : 0), week + seconds]);
        }
  const rows = [...sums].sort(([, a], [, b]) => b[1] - a[1]).map(([name, both]) => figuresRow(name, ...both.map((s) => (s / 3600).toFixed(2))));
  fill("node-hours", rows, 3, "The scaler has reported none.");
}

function showPools({ pools = [], decisions }) {
  const names = pools.map((pool) => pool.name).sort(), choice = $("pool");
  const pool = pools.find((one) => one.name === choice.value) ?? pools.find((one) => one.role === "CN") ?? pools[0];
  if (choice.textContent !== names.join("")) choice.replaceChildren(...names.map((name) => new Option(name, name, false, name === pool.name)));
  choice.hidden = pools.length < 2;
  const change = decisions.find((d) => !pool || d.text.startsWith(`${pool.name} `));
  const last = change && { "Last change": `${timeOfDay(change.at)} ${change.text.slice(pool?.name.length).trim()}` };
  showFacts("scaler", !pool ? last ?? { State: "No scaler has reported to this FE." } : {
    ...pool.stale && { Warning: `No report since ${timeOfDay(pool.at)}` },
    [`${pool.role}s`]: `${pool.current} actual, ${pool.desired} desired (${pool.min} to ${pool.max})`, Reason: pool.reason, ...last, ...planFacts(pool.outlook),
  });
  showNodeHours(pools);
}

async function showSamples() {
  const { samples } = await ask("/api/roost/history");
  const series = (name, value) => ({ name, points: samples.map((sample) => [sample[0], value(sample) ?? null]) });
  const draw = (id, ...all) => plot($(id), "steps", all, timeOfDay, CHART_HEIGHT);
  const reasons = [...new Set(longestFirst(samples.flatMap((s) => Object.entries(s[5] ?? {}))).map(([reason]) => reason))].slice(0, WAITS_CHARTED);
  const waits = reasons.map((reason) => series(waitText(reason), (s) => (s[5]?.[reason]?.longest_ms ?? 0) / 1000));
  draw("wait-chart", ...waits.length ? waits : [series("no waits", () => 0)]);
  draw("queue-chart", series("running", (s) => s[1]), series("waiting", (s) => s[2]));
  draw("cn-chart", series("actual", (s) => s[3]), ...samples.some((s) => Number.isInteger(s[4])) ? [series("desired", (s) => s[4])] : []);
}

$("pool").addEventListener("change", () => showPools(latest));
