"""The README's picture of autoscaling_bench.py: users, waits and CNs over time, as means of all runs."""
import collections
import math
import statistics
from collections.abc import Iterator
from typing import Any

Points = list[tuple[float, float]]
LEFT, WIDTH, HEIGHT, GAP = 44, 740, 90, 44
COLORS = {"users": "#57606a", "hpa": "#c2570c", "roost": "#0969da"}
WAIT_STEP = 30  # seconds


def counts(runs: list[dict[str, Any]], policy: str, key: str, speed: int) -> Points:
    samples = zip(*(run[policy][key] for run in runs), strict=True)
    return [(second * speed, statistics.mean(sample)) for second, sample in enumerate(samples)]


def waits(runs: list[dict[str, Any]], policy: str, speed: int) -> Points:
    steps = collections.defaultdict(list)
    for run in runs:
        for sent, wait in zip(run[policy]["sent"], run[policy]["waits"], strict=True):
            steps[sent * speed // WAIT_STEP].append(wait * speed)
    return [((step + 0.5) * WAIT_STEP, statistics.mean(sample)) for step, sample in sorted(steps.items())]


def text(x: float, y: float, words: object, anchor: str = "start", color: str = "#1f2328") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{color}">{words}</text>'


def panel(bottom: int, title: str, series: dict[str, Points], seconds: float) -> Iterator[str]:
    top = 4 * max(1, math.ceil(max(value for points in series.values() for _, value in points) / 4))
    yield text(LEFT, bottom - HEIGHT - 12, title)
    for tick in 0, top // 2, top:
        y = bottom - HEIGHT * tick / top
        yield f'<path d="M{LEFT} {y:.0f}h{WIDTH}" stroke="#d8dee4"/>' + text(LEFT - 8, y + 4, tick, "end")
    for name, points in series.items():
        line = " ".join(f"{LEFT + WIDTH * at / seconds:.0f},{bottom - HEIGHT * value / top:.0f}" for at, value in points)
        dashes = "6 3" if name == "hpa" else "none"
        yield f'<polyline points="{line}" fill="none" stroke="{COLORS[name]}" stroke-width="2" stroke-dasharray="{dashes}"/>'


def picture(runs: list[dict[str, Any]], speed: int) -> str:
    seconds, policies = len(runs[0]["roost"]["pods"]) * speed, ("hpa", "roost")
    panels = {"Users": {"users": counts(runs, "roost", "users", speed)},
              "Mean wait in the queue, seconds": {policy: waits(runs, policy, speed) for policy in policies},
              "Compute nodes, including those that boot": {policy: counts(runs, policy, "pods", speed) for policy in policies}}
    bottom, right = len(panels) * (HEIGHT + GAP), LEFT + WIDTH
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{right + 16}" height="{bottom + 32}" font-family="sans-serif" '
             'font-size="13"><rect width="100%" height="100%" fill="white"/>',
             text(right - 130, GAP - 12, "── Roost", "end", COLORS["roost"]), text(right, GAP - 12, "- - HPA on CPU", "end", COLORS["hpa"])]
    for number, (title, series) in enumerate(panels.items(), 1):
        parts += panel(number * (HEIGHT + GAP), title, series, seconds)
    parts += [text(LEFT + WIDTH * at / seconds, bottom + 20, f"{at // 60} min", "middle") for at in range(0, seconds, 300)]
    return "\n".join([*parts, "</svg>\n"])
