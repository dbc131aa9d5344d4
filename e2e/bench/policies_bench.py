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
HELD_OUT = range(5001, 5021)
PATTERNS = {"cab": "Mix of 20 tenants", "onoff": "Hourly on and off", "sines": "Waves", "break": "Steady with a break",
            "constant": "Constant", "spikes": "Spikes", "burst": "One burst"}
SETTINGS = ("--window=60", "--window=1200", "--headroom=1", "--headroom=2", "--spare=1")
# Users, queries of a dashboard, mean seconds of a query, the deviation of their logarithm, think time, slots of a CN.
CROWDS = ((1000, 1, 1, 0, 1, 16), (1000, 1, 1, 0, 10, 16), (1000, 1, 5, 0, 30, 16), (1000, 4, 2, 0.5, 60, 8), (100, 2, 5, 0.8, 30, 4))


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


def crowds() -> Iterator[str]:
    yield from section("Crowds, simulated", """
        The users arrive within a minute at a pool of one CN, and machines boot in 90 s. The need is the smallest fixed pool with a p95 wait
        of at most 5 s. Means of five seeds.""")
    yield from header("Users", "Dashboard", "Think time, s", "Need", "Most CNs", "Until waits meet the target, s")
    for users, panels, report, spread, think, slots in CROWDS:
        flags = (f"--only=roost --users={users} --dashboard={panels} --report={report} --spread={spread} --think={think} --slots={slots} "
                 "--boot=90-90 --pod-start=0-0 --cold=1 --spot-hours=0 --hours=0.25 --seeds=5").split()
        need = next(n for n in itertools.count(1) if simulate(*flags, f"--min={n}", f"--max={n}").p95 <= 5)
        scaled = means(*flags, "--max=60")
        yield row(f"{users:,}", f"{panels} of {report} s" + ", varying" * bool(spread), think, f"{need} CNs of {slots} slots",
                  f"{scaled['most_nodes']:.1f}", f"{scaled['settled_s']:.0f}")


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
        lines = ["# Policies", "", "`make bench PART=policies` runs the simulator.", *crowds(), *equal_cost(pool), *settings(pool),
                 *bursts()]
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    print(*lines, sep="\n")


if __name__ == "__main__":
    main()
