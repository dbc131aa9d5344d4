#!/usr/bin/env python3
"""Replays a month end on the local Kubernetes under roost-scaler and under an HPA on CPU, calibrates the simulator with that cluster,
and compares the two at equal node hours. Takes 20 minutes, as root. The simulations are deterministic.
"""
import argparse
import itertools
import json
import math
import os
import pathlib
import random
import statistics
import subprocess
import tempfile
import textwrap
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import autoscaling_cluster
from autoscaling_cluster import DAYS, MOST, REPO, month_end

# isort: split
from conftest import TOOLS, Cluster, run
from kubelet_fixture import roost

MEASURED = REPO / "build/autoscaling.json"
DAY = 90
HPA = "HPA on CPU 70%"  # the simulator's name for it; --target changes the 70%
TARGETS = (30, 40, 50, 60, 70, 80, 90)
ARMS = {"roost": ("Roost", "--only=roost"), "hpa": ("HPA", f"--only={HPA}", f"--target={80 / 70}")}
HELD_OUT = range(5001, 5021)
PATTERNS = {"cab": "Mix of 20 tenants", "onoff": "Hourly on and off", "sines": "Waves", "break": "Steady with a break",
            "constant": "Constant", "spikes": "Spikes", "burst": "One burst"}
SETTINGS = ("--window=60", "--window=1200", "--headroom=1", "--headroom=2", "--spare=1")


class Point(NamedTuple):
    hours: float
    p95: float
    p99: float

    def __str__(self) -> str:
        return f"{self.p95:.1f} ({self.p99:.0f})"


def mean_of(points: Iterable[Point]) -> Point:
    return Point(*map(statistics.mean, zip(*points, strict=True)))


def simulate(*flags: str, hours: str = "node_hours") -> Point:
    with tempfile.TemporaryDirectory() as folder:
        out = pathlib.Path(folder) / "out.json"
        subprocess.run([REPO / "build/roost-scaler", "sim", "--min=1", f"--first-seed={HELD_OUT[0]}", f"--seeds={len(HELD_OUT)}", *flags,
                        f"--json={out}"], check=True, stdout=subprocess.DEVNULL)
        measures = json.loads(out.read_text())["scalers"][0]["measures"]
    return Point(*(measures[key]["mean"] for key in (hours, "wait_p95_s", "wait_p99_s")))


def at_cost(points: Iterable[Point], hours: float) -> Point:
    """Interpolates between the best settings. If each costs more, the cheapest one stands in."""
    every = list(points)
    best = sorted({p for p in every if not any(q.hours < p.hours and q.p95 <= p.p95 for q in every)})
    for a, b in itertools.pairwise([*best, best[-1]._replace(hours=math.inf)]):
        if a.hours <= hours < b.hours:
            share = (hours - a.hours) / (b.hours - a.hours)
            return Point(hours, a.p95 + share * (b.p95 - a.p95), a.p99 + share * (b.p99 - a.p99))
    return best[0]


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[math.ceil(share * len(values)) - 1]


def row(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def section(title: str, text: str) -> list[str]:
    return ["", f"## {title}", *textwrap.dedent(text).splitlines()]


def header(*titles: object) -> list[str]:
    return ["", row(*titles), "|---" * len(titles) + "|"]


def work_until(at: float, cold: float, warm_up: float) -> float:
    """The work of a simulated pod, whose slowdown falls linearly from `cold` to 1."""
    return warm_up / (cold - 1) * math.log(cold / (cold - (cold - 1) * min(at / warm_up, 1))) + max(0, at - warm_up)


class Model:
    """The simulator's parameters, from the calibration alone."""

    def __init__(self, measured: dict[str, Any]) -> None:
        self.day = measured["day"]
        self.rates = {int(nodes): rate for nodes, rate in measured["rates"].items()}
        self.start = statistics.median(measured["starts"])
        # Amdahl's law makes the time of a report on n CNs linear in n.
        slope, first = statistics.linear_regression([n - 1 for n in self.rates], [n / rate for n, rate in self.rates.items()])
        self.contention = max(0.0, slope / first)
        alone = statistics.mean(n / rate / (1 + self.contention * (n - 1)) for n, rate in self.rates.items())
        logged = statistics.mean(map(statistics.mean, measured["services"].values()))
        self.services = {name: [took * alone / logged for took in times] for name, times in measured["services"].items()}
        # The work of one new CN so far, in seconds of a warm one. Each cluster also had a warm CN.
        done = [(at, ((i + 1) / len(ARMS) / self.rates[MOST] * MOST - at) / (MOST - 1)) for i, at in enumerate(measured["warming"])][::10]
        self.cold, self.warm_up = min(itertools.product((1.5, 2, 3, 4, 6, 8, 12), range(1, 91)),
                                      key=lambda fit: sum((work_until(at, *fit) - work) ** 2 for at, work in done))
        self.traces = {seed: self.trace(seed) for seed in (1, *HELD_OUT)}

    def flags(self) -> list[str]:
        return [f"--pod-start={self.start:.1f}-{self.start:.1f}", f"--cold={self.cold}", f"--warm-up={self.warm_up}",
                f"--contention={self.contention:.3f}"]

    def trace(self, seed: int) -> str:
        chance = random.Random(seed)
        return "arrive_s,service_s\n" + "".join(f"{a.at:.3f},{max(0.001, chance.choice(self.services[a.report])):.3f}\n"
                                                for a in month_end(seed, self.rates[1], self.day))

    def replay(self, seed: int, *flags: str) -> Point:
        with tempfile.NamedTemporaryFile("w") as trace:
            trace.write(self.traces[seed])
            trace.flush()
            return simulate(f"--trace={trace.name}", "--slots=1", f"--max={MOST}", "--boot=0-0", "--spot-hours=0", *self.flags(), *flags,
                            hours="pod_hours")

    def held_out(self, *flags: str) -> Point:
        return mean_of(self.replay(seed, f"--first-seed={seed}", "--seeds=1", *flags) for seed in HELD_OUT)


def closed_loop(measured: dict[str, Any], model: Model) -> Iterator[str]:
    yield from section("A month end on Kubernetes", f"""
        Two clusters run side by side and receive the same open-loop Poisson arrivals: six finance reports with new literals, on a
        shared-data ledger of 500,000 rows. Each has 1 to {MOST} CNs, with a tenth of a core and one slot each. Eight days are compressed to
        {model.day:.0f} s each, with loads of {', '.join(map(str, DAYS))} CNs. The autoscalers' windows (300 s) and intervals are not
        compressed, and no machine has to boot.

        Both autoscalers have their default settings. The HPA is that of Kubernetes 1.34 (`autoScalingPolicy`, 80% CPU), with
        metrics-server 0.8.1. KEDA is not installed: the operator applies the scaler's count itself, and KEDA only repeats it. A wait is
        the audit log's `PendingTimeMs`, and node hours are the lifetimes of the CN pods. The figures are those of one run.""")
    yield from header("Autoscaler", "Reports", "Failed", "Mean wait, s", "p95 wait, s", "Simulated (error)", "Node hours",
                      "Simulated (error)")
    errors = {}
    for policy, (name, *flags) in ARMS.items():
        arm, simulated = measured[policy], model.replay(1, *flags)
        p95, hours = percentile(arm["waits"], 0.95), sum(arm["pods"]) / 3600
        errors[policy] = simulated.p95 / max(p95, 0.001)
        yield row(name, f"{len(arm['waits']):,}", len(arm["failures"]), f"{statistics.mean(arm['waits']):.1f}", f"{p95:.1f}",
                  f"{simulated.p95:.1f} ({simulated.p95 - p95:+.1f})", f"{hours:.2f}",
                  f"{simulated.hours:.2f} ({simulated.hours / hours - 1:+.0%})")
    yield from ("", f"The simulated p95 wait is {errors['roost']:.1f} times the measured one for Roost, and {errors['hpa']:.1f} times for "
                    "the HPA. A simulated lead", "within these factors is not proven.")
    lost = model.warm_up - work_until(model.warm_up, model.cold, model.warm_up)
    yield from ("", "The simulator replays the same arrivals, with parameters that are measured before the run:", "",
                f"- With a queue, {', '.join(map(str, sorted(model.rates)))} CNs finish "
                f"{', '.join(f'{rate:.1f}' for _, rate in sorted(model.rates.items()))} reports a second.",
                f"- A new CN serves after {model.start:.1f} s, and loses another {lost:.0f} s while its caches are cold.",
                f"- This gives `{' '.join(model.flags())}`.")
    if "zero" in measured:
        yield from ("", f"Without a CPU limit, a report that finds no CN returns after {statistics.median(measured['zero']):.1f} s (median "
                        f"of {len(measured['zero'])}; worst {max(measured['zero']):.1f} s). The image is on the node.")


def equal_cost(model: Model, pool: ThreadPoolExecutor) -> Iterator[str]:
    def compare(name: str, simulation: Any, *flags: str) -> str:
        ours, *theirs = pool.map(lambda more: simulation(*flags, *more), [("--only=roost",), *hpas])
        hpa = at_cost(theirs, ours.hours)
        if hpa.p95 <= ours.p95:
            behind.append(name)
        return row(name, f"{ours.hours:.3g}", ours, hpa if hpa.hours == ours.hours else f"{hpa} at {hpa.hours:.3g} h")
    behind: list[str] = []
    hpas = [(f"--only={HPA}", f"--target={target / 70}") for target in TARGETS]
    yield from section("Equal node hours, simulated", f"""
        Roost has its default settings and at least one CN. The HPA's target varies from {TARGETS[0]}% to {TARGETS[-1]}%, and its wait is
        interpolated at Roost's node hours. Waits are the mean p95 (p99) in seconds over seeds {HELD_OUT[0]} to {HELD_OUT[-1]}, which no
        tuning used. The [other workloads](../design/scaler.md#the-simulator) last 8 hours, on up to 10 machines that take minutes to
        boot. Of the calibration they use only the contention, and their error has not been measured.""")
    yield from header("Workload", "Node hours", "Roost", "HPA")
    yield compare("Month end", model.held_out)
    yield from (compare(name, simulate, f"--pattern={pattern}", model.flags()[-1]) for pattern, name in PATTERNS.items())
    if behind:
        yield from ("", f"Roost does not beat the HPA in: {'; '.join(behind)}.")


def settings(model: Model, pool: ThreadPoolExecutor) -> Iterator[str]:
    runs = {"Roost": ("--only=roost",), **{f"Roost, `{flag}`": ("--only=roost", flag) for flag in SETTINGS},
            **{name: (f"--only={name}",) for name in (HPA, "data-on-eks", "KPA-like", "Snowflake-like standard", "oracle")}}
    yield from section("Settings and other policies, simulated", """
        The mix again, with each policy's defaults. `roost-scaler sim --help` describes the flags, and `--plot` draws a run.""")
    yield from header("Policy", "Node hours", "p95 (p99) wait, s")
    points = pool.map(lambda flags: simulate(model.flags()[-1], *flags), runs.values())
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


def measure() -> None:
    def save(results: dict[str, Any]) -> None:
        measured.update(results)
        MEASURED.write_text(json.dumps(measured))
        print("measured:", *results, flush=True)
    measured: dict[str, Any] = {}
    run(TOOLS / "up", "--with", "metrics", timeout=2400)
    cluster = Cluster(str(REPO / "build/cluster/kubeconfig"), False)
    with roost(cluster):
        autoscaling_cluster.measure(cluster, DAY, save)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path)
    parser.add_argument("--reuse", action="store_true", help="only simulate, with the last measurement")
    args = parser.parse_args()
    if not args.reuse:
        measure()
    measured = json.loads(MEASURED.read_text())
    model = Model(measured)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        lines = ["# Autoscaling", "", f"`make bench PART=autoscaling` runs on {os.cpu_count()} cores, as root, and takes 20 minutes.",
                 *closed_loop(measured, model), *equal_cost(model, pool), *settings(model, pool), *bursts()]
    if args.out:
        args.out.write_text("\n".join(lines) + "\n")
    print(*lines, sep="\n")


if __name__ == "__main__":
    main()
