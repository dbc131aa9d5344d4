#!/usr/bin/env python3
"""The scaler's policy against its rivals in virtual time: 30 seeds of the CAB-like mix, and where the mix hides something.

Deterministic: the same program writes the same figures on any machine. Writes the table and docs/sim.svg.
"""
import argparse
import json
import pathlib
import subprocess
import sys
import tempfile

REPO = pathlib.Path(__file__).resolve().parents[2]
COLUMNS = [("wait_p50_s", "wait p50 s", 1), ("wait_p95_s", "p95 s", 1), ("wait_p99_s", "p99 s", 1), ("node_hours", "node hours", 1),
           ("cost_usd", "cost $", 0), ("slo_violation_min", "minutes over 5 s", 0), ("reversals_per_hour", "reversals/h", 2),
           ("killed", "killed", 1), ("retried", "run again", 1), ("over_node_hours", "idle node hours", 1),
           ("useless_nodes", "useless nodes", 1), ("hpa_disagreements", "HPA differs", 0)]
RUNS = [
    (["--seeds", "30"], "The CAB-like mix: 20 tenants, 5,508 queries/h, 8 h"),
    (["--pattern", "onoff", "--seeds", "10"], "Hourly on and off: forecast from the fourth hour on"),
    (["--pattern", "sines", "--seeds", "10"], "Waves and noise without a period"),
    (["--pattern", "burst", "--seeds", "10"], "One short burst: ten nodes are too few, the oracle waits too"),
    (["--pattern", "long", "--seeds", "10"], "Long queries fill a node, with an empty queue"),
    (["--spot-hours", "2", "--seeds", "8"], "The mix while spot machines live two hours on average"),
]


def run(args, plot):
    with tempfile.TemporaryDirectory() as tmp:
        out = pathlib.Path(tmp) / "out.json"
        argv = [str(REPO / "build/roost-scaler"), "sim", *args, "--json", str(out)] + (["--plot", str(plot)] if plot else [])
        text = subprocess.run(argv, check=True, capture_output=True, text=True).stdout
        return json.loads(out.read_text()), [line for line in text.splitlines() if line.startswith("against")]


def table(report):
    yield "| | " + " | ".join(title for _, title, _ in COLUMNS) + " |"
    yield "|---" * (len(COLUMNS) + 1) + "|"
    for s in report["scalers"]:
        cells = [f"{s['measures'][k]['mean']:.{d}f} ± {s['measures'][k]['half']:.{d}f}" for k, _, d in COLUMNS]
        yield f"| {s['name']}{' *' if s['pareto'] else ''} | " + " | ".join(cells) + " |"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=REPO / "docs/benchmarks/sim.md")
    args = parser.parse_args()
    lines = ["# Autoscaling simulation", "",
             "`make bench PART=sim`; for one table: `build/roost-scaler sim --seeds 30 --plot OUT.svg`. Same program, same "
             "figures, on any machine.", "Pool of 0 to 10 nodes of 8 slots, machines boot in 60 to 300 s, wait target 5 s, window 300 s. "
             "Mean over seeds ± 95%; *: no baseline has both", "a lower p95 and fewer node hours. Assumptions and held-out seeds: "
             "[design/scaler.md](../design/scaler.md#the-simulator).", "", "![wait against node hours](../sim.svg)", ""]
    for i, (flags, what) in enumerate(RUNS):
        report, against = run(flags, REPO / "docs/sim.svg" if i == 0 else None)
        print(what, *against, sep="\n", flush=True)
        lines += [f"## {what}", "", *table(report), "", *(f"- {line}" for line in against), ""]
    args.out.parent.mkdir(parents=True, exist_ok=True)
    args.out.write_text("\n".join(lines).rstrip() + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
