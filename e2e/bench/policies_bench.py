#!/usr/bin/env python3
"""Compares autoscaling policies in the simulator, which is deterministic."""
import argparse
import itertools
import json
import math
import os
import pathlib
import subprocess
import tempfile
import textwrap
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

REPO = pathlib.Path(__file__).resolve().parents[2]
HPA = "HPA on CPU 70%"  # the simulator's name for it; --target changes the 70%
TARGETS = (30, 40, 50, 60, 70, 80, 90)
HELD_OUT = range(7001, 7021)
PATTERNS = {"cab": "Mix of 20 tenants", "onoff": "Hourly on and off", "sines": "Waves", "break": "Steady with a break",
            "constant": "Constant", "spikes": "Spikes", "burst": "One burst"}
SETTINGS = ("--window=60", "--window=1200", "--headroom=1", "--headroom=2", "--spare=1")
# Unless a crowd says otherwise. Its run ends 20 minutes after its users have left.
CROWD = {"users": 1000, "early": 3, "dashboard": 1, "report": 1, "spread": 0.5, "think": 10, "stay": 1800, "slots": 16, "max": 40,
         "boot": "90-90", "pod-start": "0-0", "spot-hours": 0}
TUNED = {
    "Own sessions": "",
    "Pool of 100 connections, uniform queries": "connections=100 spread=0.05",
    "Pool of 100 connections": "connections=100",
    "Pool of 1,000 connections": "connections=1000",
    "A connection for each query": "reconnect",
    "Queries of 2 s; 250 users remain after 10 minutes": "report=2 stay=600 remain=250",
    "4 queries of 2 s each minute, pool of 2,000": "dashboard=4 report=2 think=60 connections=2000",
    "200 users, 4 queries of 2 s every 30 s": "users=200 dashboard=4 report=2 think=30",
    "3,000 users, 2 s every 30 s": "users=3000 report=2 think=30",
    "300 users, 60 s every 120 s": "users=300 report=60 think=120",
    "Boot of 45 s": "boot=45-45",
    "Boot of 240 s": "boot=240-240",
    "Queries of 2 s; half the machines are reclaimed": "report=2 reclaim=1500",
    "12 users, 3 queries of 3.2 s every 20 s, CNs of one slot": "users=12 early=1 dashboard=3 report=3.2 spread=0.3 think=20 stay=900 "
                                                                "slots=1 max=16 cold=1",
    "Think time of 1 s, for 10 minutes": "think=1 stay=600",
}
FURTHER = {
    "600 users, 3 s every 20 s, arriving over 10 minutes": "users=600 report=3 think=20 ramp=600",
    "800 users, 2 s every 15 s, arriving at once": "users=800 report=2 think=15 ramp=1",
    "2,000 users, 0.3 s every 15 s, pool of 50, CNs of 8 slots": "users=2000 report=0.3 think=15 connections=50 slots=8",
    "1,500 users, 4 s every 25 s, pool of 300": "users=1500 report=4 think=25 connections=300",
    "400 users, 6 widely varying queries of 1.5 s every 45 s": "users=400 dashboard=6 report=1.5 spread=1.2 think=45",
    "150 users, 15 s every 40 s, reconnecting, CNs of 4 slots": "users=150 report=15 think=40 reconnect slots=4",
    "Queries of 2 s; 100 users remain after 5 minutes; boots of 60 to 300 s": "report=2 stay=300 remain=100 boot=60-300",
    "500 users, 5 s every 20 s, reclaimed with boots of 150 s": "users=500 report=5 think=20 reclaim=1200 boot=150-150",
}
UNSEEN = {
    "900 users, 1.5 s every 12 s, arriving over 3 minutes": "users=900 report=1.5 think=12 ramp=180",
    "1,200 users, 0.5 s every 20 s, pool of 40, CNs of 4 slots": "users=1200 report=0.5 think=20 connections=40 slots=4",
    "60 users, 5 queries of 4 s every 50 s, CNs of 2 slots": "users=60 dashboard=5 report=4 think=50 slots=2",
    "700 users, 3 s every 18 s; 200 remain after 15 minutes; slow warm-up": "users=700 report=3 think=18 stay=900 remain=200 warm-up=1500",
}
# Each query spreads over all CNs of 16 cores, unless its load says otherwise.
WORK = "slots=16 max=20 boot=120-120 pod-start=0-0 spot-hours=0 report=0.3 spread=0.7 repeated=0.0045 ramp=600 hours=6 seeds=2"
SHIFTS = "users=1000 think=50 stay=6900 remain=300 away=7200"
LOADS = {
    "30 analysts, 300 CPU s every 90 s": "users=30 cpu=300 think=90",
    "The same, if each CN repeats 1.5% of a report, as on Kubernetes": "users=30 cpu=295.5 repeated=4.5 think=90",
    "1,000 users, 2.6 CPU s every 50 s": f"{SHIFTS} cpu=2.6",
    "1,000 users, 8 CPU s every 50 s": f"{SHIFTS} cpu=8",
    "100 users, 40 CPU s on up to 8 CNs every minute": "users=100 cpu=40 think=60 width=8",
    "12 analysts, 200 CPU s every minute, with a serial part, repeated work, storage waits and a slow warm-up":
        "users=12 cpu=200 think=60 serial=0.01 repeated=0.5 storage=0.5 warm-up=2000",
    "8 batch sessions, 600 CPU s without a pause": "users=8 cpu=600 think=2",
}
LENT = 24  # half the slots of three BEs


class Point(NamedTuple):
    hours: float
    p95: float
    p99: float

    def __str__(self) -> str:
        return f"{self.p95:.1f} ({self.p99:.0f})"


def means(*flags: str) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder:
        out = pathlib.Path(folder) / "out.json"
        subprocess.run([REPO / "build/roost-scaler", "sim", "--min=1", f"--first-seed={HELD_OUT[0]}", f"--seeds={len(HELD_OUT)}", *flags,
                        "--contention=0", f"--json={out}"], check=True, stdout=subprocess.DEVNULL)
        measures = json.loads(out.read_text())["scalers"][0]["measures"]
    return {key: measure["mean"] for key, measure in measures.items()}


def simulate(*flags: str) -> Point:
    measures = means(*flags)
    return Point(*(measures[key] for key in ("node_hours", "wait_p95_s", "wait_p99_s")))


def at_cost(points: Iterable[Point], hours: float) -> Point:
    """Interpolates between the best settings. If each costs more, the cheapest one stands in."""
    every = list(points)
    best = sorted({p for p in every if not any(q.hours < p.hours and q.p95 <= p.p95 for q in every)})
    for a, b in itertools.pairwise([*best, best[-1]._replace(hours=math.inf)]):
        if a.hours <= hours < b.hours:
            share = (hours - a.hours) / (b.hours - a.hours)
            return Point(hours, a.p95 + share * (b.p95 - a.p95), a.p99 + share * (b.p99 - a.p99))
    return best[0]


def row(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def section(title: str, text: str) -> list[str]:
    return ["", f"## {title}", *textwrap.dedent(text).splitlines()]


def header(*titles: object) -> list[str]:
    return ["", row(*titles), "|---" * len(titles) + "|"]


def equal_cost(pool: ThreadPoolExecutor) -> Iterator[str]:
    def compare(name: str, *flags: str) -> str:
        ours, *theirs = pool.map(lambda more: simulate(*flags, *more), [("--only=roost",), *hpas])
        hpa = at_cost(theirs, ours.hours)
        if hpa.p95 <= ours.p95:
            behind.append(name)
        return row(name, f"{ours.hours:.3g}", ours, hpa if hpa.hours == ours.hours else f"{hpa} at {hpa.hours:.3g} h")
    behind: list[str] = []
    hpas = [(f"--only={HPA}", f"--target={target / 70}") for target in TARGETS]
    yield from section("Equal node hours, simulated", f"""
        Roost has its default settings and at least one CN. The HPA's target varies from {TARGETS[0]}% to {TARGETS[-1]}%, and its wait is
        interpolated at Roost's node hours. Waits are the mean p95 (p99) in seconds over seeds {HELD_OUT[0]} to {HELD_OUT[-1]}, which no
        tuning used. The [workloads](../design/scaler.md#the-simulator) last 8 hours, on up to 10 machines that take minutes to
        boot. The simulator's error on them has not been measured.""")
    yield from header("Workload", "Node hours", "Roost", "HPA")
    yield from (compare(name, f"--pattern={pattern}") for pattern, name in PATTERNS.items())
    if behind:
        yield from ("", f"Roost does not beat the HPA in: {'; '.join(behind)}.")


def crowd_flags(changes: str) -> list[str]:
    of: dict[str, object] = {**CROWD, **{name: value for name, _, value in (word.partition("=") for word in changes.split())}}
    seconds = 300 + max(int(str(of["stay"])), 1800 * ("remain" in of)) + 1200
    return [f"--{name}={value}".rstrip("=") for name, value in of.items()] + [f"--hours={seconds / 3600}", "--seeds=2"]


def crowds(pool: ThreadPoolExecutor) -> Iterator[str]:
    def cell(results: Iterable[dict[str, float]]) -> str:
        hours, waited = (sum(values) for values in zip(*((one["pod_hours"], one["person_hours"]) for one in results), strict=True))
        return f"{hours:.1f} | {waited:.1f}"
    runs = {"Roost": ("--only=roost", "--drain-at-notice"), "With BEs and spot notices": ("--only=roost", f"--lent={LENT}"),
            "HPA, 50%": (f"--only={HPA}", f"--target={50 / 70}")}
    yield from section("Crowds, simulated", f"""
        Unless a row says otherwise, 1,000 users arrive within a minute at one CN of 16 slots and stay for 30 minutes. Each sends a query
        of about 1 s, waits for it, and thinks for 10 s. Machines boot in 90 s, up to 40 of them. Node hours are pod lifetimes.
        The hours waited are those of all users, including waits for a pooled connection; means of seeds {HELD_OUT[0]} and {HELD_OUT[1]}.
        The second setup adds {LENT} slots that idle BEs lend, and CNs that serve through a spot notice.""")
    groups = {"Crowds that the policy was tuned on": TUNED, "Further crowds of the tuning": FURTHER, "Crowds that no tuning used": UNSEEN}
    for title, group in groups.items():
        results = [list(pool.map(lambda flags: means(*flags), [(*crowd_flags(changes), *run) for run in runs.values()]))
                   for changes in group.values()]
        yield from header(title, *(column for name in runs for column in (f"{name}: node hours", "Hours waited")))
        yield from (row(name, *(cell([one]) for one in of)) for name, of in zip(group, results, strict=True))
        yield row("All", *map(cell, zip(*results, strict=True)))


def work(pool: ThreadPoolExecutor) -> Iterator[str]:
    runs = {"Roost": ("--only=roost",), **{f"HPA, {target}%": (f"--only={HPA}", f"--target={target / 70}") for target in (70, 50)},
            **{f"Roost on StarRocks {release}": ("--only=roost", f"--engine=starrocks-{release}", "--graceful-exit=110")
               for release in ("4.1", "3.5")}}
    yield from section("Queries that use every CN, simulated", """
        The users arrive within ten minutes and stay for six hours; 700 of the 1,000 are away for the middle two. Up to 20 CNs of 16 cores
        start in 120 s. On StarRocks, busy CNs leave through a graceful exit of 110 s. Each cell has the node hours and the p95 response
        time in seconds. Each CN adds 4.5 ms of CPU time to a query, as [measured](#large-reports-on-kubernetes).""")
    yield from header("Load", *runs)
    for name, load in LOADS.items():
        flags = [f"--{word}" for word in f"{WORK} {load}".split()]
        results = pool.map(lambda more: means(*more), [(*flags, *run) for run in runs.values()])
        yield row(name, *(f"{one['pod_hours']:.0f}; {one['response_p95_s']:.1f}" for one in results))


def settings(pool: ThreadPoolExecutor) -> Iterator[str]:
    runs = {"Roost": ("--only=roost",), **{f"Roost, `{flag}`": ("--only=roost", flag) for flag in SETTINGS},
            **{name: (f"--only={name}",) for name in (HPA, "data-on-eks", "KPA-like", "Snowflake-like standard", "oracle")}}
    yield from section("Settings and other policies, simulated", """
        The mix again, with each policy's defaults. `roost-scaler sim --help` describes the flags, and `--plot` draws a run.""")
    yield from header("Policy", "Node hours", "p95 (p99) wait, s")
    points = pool.map(lambda flags: simulate(*flags), runs.values())
    yield from (row(name, f"{point.hours:.1f}", point) for name, point in zip(runs, points, strict=True))


def bursts() -> Iterator[str]:
    yield from ("", "Five irregular bursts in four hours, each of 120 queries of 3 s within a minute, on CNs of four slots:")
    yield from header("Roost's setting", "Node hours", "p95 (p99) wait, s")
    with tempfile.NamedTemporaryFile("w") as trace:
        starts = (900, 3100, 7400, 9300, 13900)
        trace.write("arrive_s,service_s\n" + "".join(f"{start + i / 2},3\n" for start in starts for i in range(120)))
        trace.flush()
        for flag in ("--min=1", "--min=2", "--spare=1"):
            point = simulate("--only=roost", f"--trace={trace.name}", "--slots=4", flag)
            yield row(f"`{flag}`", f"{point.hours:.1f}", point)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path)
    args = parser.parse_args()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        lines = ["# Policies", "", "`make bench PART=policies` runs the simulator.", *work(pool), *crowds(pool), *equal_cost(pool),
                 *settings(pool), *bursts()]
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    print(*lines, sep="\n")


if __name__ == "__main__":
    main()
