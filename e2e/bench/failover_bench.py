"""How long writes pause when a zone is cut off. Needs root.

Timers decide these times, so another release can run at the same time: set ROOST_BUILD to its programs.
"""
import argparse
import itertools
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/ha"))
from test_ledger import Zones

ZONES = {"The leader's": 0, "A follower's": 1}
CUT_SECONDS = 8


def pauses(engine: Zones, lost: int) -> list[float]:
    """One for each write while that zone is cut off."""
    others = {0, 1, 2} - {lost}
    engine.cut(lost, *others)
    for other in others:
        engine.cut(other, lost)
    end, seconds = time.monotonic() + CUT_SECONDS, []
    while (began := time.monotonic()) < end:
        engine.sql("INSERT INTO d.t VALUES (1)", fe=(lost + 1) % 3)
        seconds.append(time.monotonic() - began)
        time.sleep(0.2)
    engine.heal()
    engine.wait_together()
    engine.wait("three backends", lambda: engine.alive("be") == 3)
    engine.wait("complete replicas", lambda: engine.rows("SHOW PROC '/statistic'")[-1]["UnhealthyTabletNum"] == "0")
    return seconds


def measure(cuts: int) -> dict[str, list[float]]:
    longest: dict[str, list[float]] = {zone: [] for zone in ZONES}
    written = 0
    with Zones() as engine:
        engine.create_replicated_table()
        for _, zone in itertools.product(range(cuts), ZONES):
            lost = (engine.wait_together() + ZONES[zone]) % 3
            seconds = pauses(engine, lost)
            written += len(seconds)
            assert engine.sql("SELECT sum(k) FROM d.t", fe=lost) == ((written,),)
            longest[zone].append(max(seconds))
            print(f"{zone} zone: {max(seconds):.1f} s", flush=True)
    return longest


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cuts", type=int, default=5, help="of each kind of zone")
    parser.add_argument("--out", required=True, type=pathlib.Path)
    args = parser.parse_args()
    rows = "".join(f"| {zone} | {min(s):.1f} | {statistics.median(s):.1f} | {max(s):.1f} |\n" for zone, s in measure(args.cuts).items())
    args.out.write_text(f"""# Failover
`make bench PART=failover`, as root. Each of three zones is a network namespace with an FE and a BE, with default timeouts.
One zone is cut off while a client in another inserts rows into a table with three replicas. No write fails or is lost.
The pause is the time of the slowest write, and each row has {args.cuts} cuts.

| Zone | Shortest pause, s | Median, s | Longest, s |
|---|---|---|---|
{rows}""")


if __name__ == "__main__":
    main()
