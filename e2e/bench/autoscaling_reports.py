#!/usr/bin/env python3
"""Analysts whose large reports use every CN, on a new local Kubernetes, under roost-scaler and under an HPA on CPU. Needs root.

The same load then runs in the simulator, with the costs that were measured here. `roost-scaler evaluate` estimates each run from both
clusters, in shadow mode and from their audit logs.
"""
import argparse
import bisect
import contextlib
import datetime
import json
import math
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from autoscaling_bench import kubernetes
from autoscaling_cluster import CPU, REPO, ROOST, SPEED, WAIT_TARGET, WINDOW, Arm, each, hpa_policy
from policies_bench import HPA, header, row

# isort: split
from conftest import Cluster, wait_until
from engine_fixture import Client
from kubelet_fixture import Scaler

ANALYSTS, THINK, ARRIVAL = 30, 90, 60  # the times are seconds before compression
CORES, WORK, SPREAD = 16, 300, 0.7  # A CN stands for so many cores, and a report for so many CPU seconds, lognormal.
MOST, REQUEST = 20, 28  # The request is in millicores, and lets two full pools fit on two cores.
MILLICORES = int(CPU[:-1])
ROWS, BUCKETS, PARTS = 1_200_000, 60, 10000
TABLE = ("CREATE DATABASE ledger",
         f"CREATE TABLE ledger.lines (id BIGINT NOT NULL, account INT, part INT) DISTRIBUTED BY HASH(id) BUCKETS {BUCKETS} "
         "PROPERTIES ('storage_volume' = 'builtin_storage_volume')",
         f"INSERT INTO ledger.lines SELECT range, range % 50, range * 7919 % {PARTS} FROM range({ROWS})")
SCALER = REPO / "build/roost-scaler"
EVERY_CN = "SET query_goal = 'fast'"  # A table of over 1 GiB needs no such setting.


def statement(parts: int, number: int) -> str:
    """A checksum of each account over so many parts of the ledger. The number defeats all caches."""
    return f"SELECT account, max(md5(repeat(concat(id, '-{number:07}'), 40))) FROM ledger.lines WHERE part < {parts} GROUP BY 1"


class Cost(NamedTuple):
    """A report's real seconds on one warm CN."""
    fixed: float
    per_part: float

    def parts(self, seconds: float) -> int:
        return min(PARTS, max(1, round((seconds - self.fixed) / self.per_part)))

    def seconds(self, parts: int) -> float:
        return self.fixed + parts * self.per_part


def evaluate(text: str, *flags: str) -> dict[str, Any]:
    """The figures of `roost-scaler evaluate`, whose last argument is a file with that text."""
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "input").write_text(text)
        subprocess.run([SCALER, "evaluate", "--json=out", *flags, "input"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
        return dict(json.loads(pathlib.Path(folder, "out").read_text()))


class Analysts(Arm):
    cn_conf = f"roost_slots = {CORES}\n"
    requests = (f"{REQUEST}m", "150Mi")

    def prepare(self) -> None:
        self.cluster.kubectl(*self.quick.of, "rollout", "status", "deployment/s3")
        wait_until("a CN", self.alive)
        for sql in ("SET GLOBAL roost_backend_lending = false", *TABLE):
            self.quick.sql(sql)

    def report(self, parts: int) -> tuple[str, float]:
        """The statement and its response time, on this thread's connection."""
        if not hasattr(self.session, "cursor"):
            self.session.cursor = Client(host=self.quick.fe, port=9030, user="root", password=self.quick.password,
                                         autocommit=True, connect_timeout=30,
                                         read_timeout=600).cursor()
            self.session.cursor.execute(EVERY_CN)
        sql, began = statement(parts, next(self.numbers)), time.monotonic()
        assert self.session.cursor.execute(sql), sql
        return sql, time.monotonic() - began

    def cost(self) -> Cost:
        sizes = (PARTS // 100, PARTS // 10) * 4
        took = [self.report(parts)[1] for parts in sizes]
        per_part, fixed = statistics.linear_regression(sizes[2:], took[2:])
        cost = Cost(max(0, fixed), per_part)
        assert cost.seconds(1) < WORK / CORES / SPEED / 2 and cost.seconds(PARTS) > 3 * WORK / CORES / SPEED, \
            f"the ledger cannot give reports of the intended sizes on this machine: {cost}"
        return cost

    def analyst(self, seed: int, cost: Cost, began: float, seconds: float) -> list[dict[str, Any]]:
        chance, reports = random.Random(seed), []
        at = began + chance.uniform(0, ARRIVAL / SPEED)
        while at < began + seconds:
            time.sleep(max(0, at - time.monotonic()))
            parts = cost.parts(WORK / CORES / SPEED * chance.lognormvariate(-SPREAD**2 / 2, SPREAD))
            one: dict[str, Any] = {"sent": time.monotonic() - began, "work": cost.seconds(parts)}
            try:
                one["sql"], one["took"] = self.report(parts)
            except Exception as error:  # noqa: BLE001: any failure is a lost report
                one["failure"], one["took"] = repr(error), time.monotonic() - began - one["sent"]
                vars(self.session).pop("cursor", None)
            reports.append(one)
            at = time.monotonic() + chance.expovariate(SPEED / THINK)
        return reports

    def sample(self, scaler: Scaler | None) -> dict[str, Any]:
        """`work` counts in CNs. A slow FE or scaler leaves its figures out."""
        one: dict[str, Any] = {"pods": len(self.quick.pods()), "idle": float(pathlib.Path("/proc/uptime").read_text().split()[1])}
        with contextlib.suppress(OSError):
            nodes = self.quick.load_document()["nodes"]
            one["serving"] = sum(not node["draining"] for node in nodes)
            one["work"] = sum(node.get("work_millicores", 0) for node in nodes) / MILLICORES
            if scaler:
                one["reason"] = scaler.document()["reason"]
        return one

    def shadow(self, start: float, seconds: float) -> dict[str, Any] | None:
        """Returns None if the evaluation fails, as it does when the FE is often slow. The run's own figures still hold."""
        pool = {"namespace": self.namespace, "name": "analysts", "fe": f"{self.quick.fe}:8030", "minReplicas": 1, "maxReplicas": MOST,
                "waitTarget": WAIT_TARGET // SPEED, "scaleInWindow": WINDOW // SPEED}
        flags = f"--speed={SPEED}", f"--boot={start}", f"--hours={seconds / 3600}", "--shadow"
        try:
            return evaluate(json.dumps({"clusters": [pool]}), *flags)
        except subprocess.CalledProcessError:
            return None

    def serve(self, seed: int, cost: Cost, start: float, seconds: float) -> dict[str, Any]:
        """Samples once a second until `seconds`, after which no report starts."""
        scaler = Scaler(self.cluster, self.namespace) if self.policy == "roost" else None
        began, samples = time.monotonic(), []
        with ThreadPoolExecutor(ANALYSTS + 1) as pool:
            shadow = pool.submit(self.shadow, start, seconds)
            visits = [pool.submit(self.analyst, 1000 * seed + i, cost, began, seconds) for i in range(ANALYSTS)]
            for second in range(round(seconds)):
                time.sleep(max(0, began + second + 0.5 - time.monotonic()))
                samples.append({"at": time.monotonic() - began, **self.sample(scaler)})
        reports = [one for visit in visits for one in visit.result()]
        answered = {one["sql"] for one in reports if "sql" in one}
        log = wait_until("the audit log is complete", lambda: (lines := self.audit()).keys() >= answered and lines)
        return {"reports": reports, "samples": samples, "shadow": shadow.result(),
                "audit": [line for sql, line in log.items() if sql in answered]}


def p95(values: list[float]) -> float:
    return sorted(values)[math.ceil(0.95 * len(values)) - 1]


class Figures(NamedTuple):
    """In uncompressed time."""
    hours: float
    p95: float

    @classmethod
    def of(cls, arm: dict[str, Any]) -> Figures:
        return cls(sum(one["pods"] for one in arm["samples"]) * SPEED / 3600, p95([one["took"] for one in arm["reports"]]) * SPEED)


def repeated_work(arms: list[dict[str, Any]]) -> float:
    """The CN seconds that each further CN adds to a report: the work that CNs reported beyond that on one CN. It includes cold starts."""
    surplus = tasks = 0.0
    for arm in arms:
        samples = [one for one in arm["samples"] if "work" in one]
        times = [one["at"] for one in samples]
        surplus += statistics.mean(one["work"] for one in samples) * len(arm["samples"])
        for one in arm["reports"]:
            share = min(1, max(0, len(arm["samples"]) - one["sent"]) / one["took"])  # that ran while there were samples
            surplus -= share * one["work"]
            tasks += share * (samples[max(0, bisect.bisect(times, one["sent"]) - 1)]["serving"] - 1)
    return max(0, surplus) / max(1, tasks)


def model_flags(measured: dict[str, Any]) -> list[str]:
    """The simulator's users come after five minutes."""
    arms = [run[policy] for run in measured["runs"] for policy in ("roost", "hpa")]
    start, repeated = measured["start"] * SPEED, repeated_work(arms) * SPEED
    flags = {"users": ANALYSTS, "think": THINK, "ramp": ARRIVAL, "cpu": round(max(1, WORK / CORES - repeated), 2), "spread": SPREAD,
             "repeated": round(repeated, 3), "report": 0.1, "cores": 1, "slots": CORES, "min": 1, "max": MOST, "cold": 1, "spot-hours": 0,
             "boot": f"{start:.0f}-{start:.0f}", "pod-start": "0-0", "speed": SPEED, "hours": round((measured["minutes"] + 5) / 60, 4)}
    return [f"--{name}={value}" for name, value in flags.items()]


def modelled(flags: list[str], target: int | None) -> Figures:
    only = ["--only=roost"] if target is None else [f"--only={HPA}", f"--target={target / 70}"]
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run([SCALER, "sim", *flags, *only, "--seeds=10", f"--json={out.name}"], check=True,
                       stdout=subprocess.DEVNULL)
        measures = json.loads(pathlib.Path(out.name).read_text())["scalers"][0]["measures"]
    return Figures(measures["pod_hours"]["mean"] - 5 / 60, measures["response_p95_s"]["mean"])


def at_full_scale(line: dict[str, Any], first: datetime.datetime) -> dict[str, Any]:
    """The line as CNs of CORES cores would have written it in uncompressed time."""
    end = first + (datetime.datetime.fromisoformat(line["Timestamp"]) - first) * SPEED
    factors = {"Time": SPEED, "PendingTimeMs": SPEED, "CpuCostNs": SPEED * CORES * 1000 // MILLICORES}
    return line | {key: line[key] * factor for key, factor in factors.items() if key in line} | {
        "Timestamp": end.isoformat(sep=line["Timestamp"][10], timespec="milliseconds" if "." in line["Timestamp"] else "seconds")}


def from_log(arm: dict[str, Any], start: float) -> dict[str, Any]:
    """The evaluation assumes a fixed pool, for which the mean count stands in."""
    first = min(datetime.datetime.fromisoformat(line["Timestamp"]) for line in arm["audit"])
    nodes = round(statistics.mean(one["serving"] for one in arm["samples"] if "serving" in one))
    log = "".join(json.dumps(at_full_scale(line, first)) + "\n" for line in arm["audit"])
    return evaluate(log, f"--nodes={nodes}", f"--cores={CORES}", f"--max={MOST}", f"--boot={start * SPEED}")


def evaluations(measured: dict[str, Any]) -> Iterator[str]:
    def ratio(found: dict[str, Any] | None, speed: int, hours: float) -> str:
        if found is None:
            return "failed"
        return " to ".join(sorted({f"{one['pod_hours'] * speed / hours:.2f}" for one in found["roost"].values()}))
    yield from ("", "The [evaluation's](../evaluation.md) estimate of Roost's node hours, relative to the measured ones:")
    yield from header("Run", "Cluster that it read", "Its mean work, CNs", "From the audit log", "Shadow mode")
    for number, run in enumerate(measured["runs"], 1):
        hours = Figures.of(run["roost"]).hours
        for name, arm in ("Roost's", run["roost"]), ("The HPA's", run["hpa"]):
            work = statistics.mean(one["work"] for one in arm["samples"] if "work" in one)
            yield row(number, name, f"{work:.1f}", ratio(from_log(arm, measured["start"]), 1, hours), ratio(arm["shadow"], SPEED, hours))


def cells(arm: dict[str, Any], model: Figures) -> list[object]:
    figures, reports, samples = Figures.of(arm), arm["reports"], arm["samples"]
    late = [one["took"] for one in reports if 2 * one["sent"] >= len(samples)] or [math.nan]
    return [len(reports), sum("failure" in one for one in reports), f"{statistics.median(one['took'] for one in reports) * SPEED:.0f}",
            f"{figures.p95:.0f}", f"{p95(late) * SPEED:.0f}", max(one["pods"] for one in samples), f"{figures.hours:.2f}",
            f"{model.hours:.2f}; {model.p95:.0f}"]


def report(measured: dict[str, Any]) -> Iterator[str]:
    flags, runs = model_flags(measured), measured["runs"]
    yield from ("# Large reports on Kubernetes", "", f"`make bench PART=analysts` needs root and {os.cpu_count()} idle cores.", "")
    for run in runs:
        ours, theirs = Figures.of(run["roost"]), Figures.of(run["hpa"])
        yield (f"Against an HPA at {run['target']}%, Roost has {ours.hours / theirs.hours:.2f} times the node hours and "
               f"{ours.p95 / theirs.p95:.2f} times the p95 response time.")
    yield from header("Run", "Autoscaler", "Reports", "Failed", "Median response, s", "p95, s", "p95 of the second half, s", "Most CNs",
                      "Node hours", "Simulated: node hours; p95, s")
    for number, run in enumerate(runs, 1):
        yield row(number, "Roost", *cells(run["roost"], modelled(flags, None)))
        yield row(number, f"HPA, {run['target']}%", *cells(run["hpa"], modelled(flags, run["target"])))
    yield from evaluations(measured)
    samples = [run[policy]["samples"] for run in runs for policy in ("roost", "hpa")]
    idle = min((s[-1]["idle"] - s[0]["idle"]) / (s[-1]["at"] - s[0]["at"]) for s in samples)
    yield textwrap.dedent(f"""
        - Two clusters run in turn, each with 1 to {MOST} CNs of {CPU} CPU and {CORES} slots. Such a CN stands for one of
          {CORES} cores, and serves {measured["start"] * SPEED:.0f} s after it is ordered. At least {idle:.1f} cores were idle on average.
        - {ANALYSTS} analysts arrive within {ARRIVAL} s at one CN, and stay for {measured["minutes"]:g} minutes.
          Each waits for a report and thinks for {THINK} s on average. A report runs on every CN. On one it takes
          {WORK / CORES:.0f} s on average, as do {WORK} CPU seconds on {CORES} cores.
        - The p95 of a short run is that of the climb from one CN. Node hours are the lifetimes of the CN pods during the run.
        - Time runs {SPEED} times as fast, as in the [month end](#a-month-end-on-kubernetes), and all times here are multiplied by {SPEED}.
        - A larger pool does more work: its analysts ask again sooner, and more CNs repeat a part of each report. An estimate from it is
          therefore high. Shadow mode gives a range if a pool stayed saturated.
        - The simulated figures are means of ten seeds. The start time and the work that each CN repeats are measured in these runs:
          `roost-scaler sim {" ".join(flags)}`.""")


def policy_of(arm: Analysts, target: int) -> dict[str, Any]:
    if arm.policy == "roost":
        return {"roostAutoscaling": {**ROOST["roostAutoscaling"], "maxReplicas": MOST}}
    return hpa_policy(target, MILLICORES / REQUEST, MOST)


def compare(arms: list[Analysts], seed: int, target: int, cost: Cost, start: float, minutes: float) -> dict[str, Any]:
    """The arms run in turn, because two large pools saturate a small machine."""
    run: dict[str, Any] = {"target": target}
    for arm in arms:
        policy = policy_of(arm, target)
        arm.autoscale(policy)
        run[arm.policy] = arm.serve(seed, cost, start, minutes * 60 / SPEED)
        arm.stop_autoscaling(policy)
    return run


def measure(cluster: Cluster, targets: list[int], minutes: float) -> Iterator[dict[str, Any]]:
    """Yields the results so far after each run."""
    arms, runs = [Analysts(cluster, policy) for policy in ("roost", "hpa")], []
    each(arms, Analysts.start)
    each(arms, Analysts.prepare)
    start = statistics.mean(each(arms, Analysts.limit))
    cost = Cost(*map(statistics.mean, zip(*each(arms, Analysts.cost), strict=True)))
    print(f"a CN starts in {start:.0f} s; {cost}", flush=True)
    for seed, target in enumerate(targets, 1):
        runs.append(compare(arms, seed, target, cost, start, minutes))
        yield {"start": start, "cost": cost, "minutes": minutes, "runs": runs}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=REPO / "build/analysts.md", help="raw results go beside it")
    parser.add_argument("--targets", type=int, nargs="+", default=[70, 50], metavar="PERCENT", help="a run against the HPA at each")
    parser.add_argument("--minutes", type=float, default=45, help=f"of a run, which takes 1/{SPEED} of that")
    parser.add_argument("--images", nargs="+", default=[], metavar="ARCHIVE", help="instead of building the engine, operator and MinIO")
    args = parser.parse_args()
    if not SCALER.exists():
        sys.exit("The simulator is missing. Run make first.")
    args.out.parent.mkdir(parents=True, exist_ok=True)
    with kubernetes(args.images) as cluster:
        for measured in measure(cluster, args.targets, args.minutes):
            args.out.with_suffix(".json").write_text(json.dumps(measured))
            args.out.write_text("\n".join(report(measured)) + "\n")
            print(f"the results so far are in {args.out}", flush=True)


if __name__ == "__main__":
    main()
