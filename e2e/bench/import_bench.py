#!/usr/bin/env python3
"""`roost load` against a plain Stream Load of the same CSV file into the same schema."""
import argparse
import contextlib
import datetime
import os
import pathlib
import random
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from cli_fixture import command
from engine_fixture import Engine

BLOCK_ROWS = 200000


def write_file(path: pathlib.Path, megabytes: int) -> int:
    rng = random.Random(1)
    block = "".join(f"{n},{rng.randrange(10**6)},{datetime.date.fromordinal(738000 + n % 999)},{rng.randrange(10**5):05},"
                    f"city {rng.randrange(500)},{rng.randrange(50)},{rng.uniform(1, 9999):.2f},order {rng.randbytes(20).hex()}\n"
                    for n in range(BLOCK_ROWS))
    blocks = -(-megabytes * 10**6 // len(block))
    with path.open("w") as file:
        file.writelines(["id,customer,day,zip,city,quantity,amount,note\n", *[block] * blocks])
    return blocks * BLOCK_ROWS


def process_tree(pid: int) -> Iterator[pathlib.Path]:
    yield (process := pathlib.Path(f"/proc/{pid}"))
    for task in process.glob("task/*"):
        with contextlib.suppress(OSError):  # the thread has ended
            for child in (task / "children").read_text().split():
                yield from process_tree(int(child))


def tree_cpu(pid: int) -> float:
    stats = ((process / "stat").read_text().rsplit(")", 1)[1].split() for process in process_tree(pid))
    return sum(int(ticks) for stat in stats for ticks in stat[11:15]) / os.sysconf("SC_CLK_TCK")


def measure(engine: Engine, argv: list[str]) -> list[float]:
    """Elapsed seconds, CPU seconds of the client and of the BE, and the client's peak MiB."""
    def clocks() -> tuple[float, float, float]:
        return time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), tree_cpu(engine.processes["be0"].popen.pid)

    before, peak = clocks(), 0.0
    with subprocess.Popen(argv, stdout=subprocess.DEVNULL) as client:
        while client.poll() is None:
            status = pathlib.Path(f"/proc/{client.pid}/status").read_text().partition("VmHWM:")[2]
            peak = int(status.split()[0]) / 1024 if status else peak
            time.sleep(0.05)
    return [after - start for after, start in zip(clocks(), before, strict=True)] + [peak]


def totals_cost(engine: Engine, runs: int) -> list[str]:
    """`--totals keep` turns the check off. CPU time stands in for elapsed time, which varies by more than the check costs."""
    path, rows = engine.folder / "ledger.csv", 600000
    dice = random.Random(2)
    with path.open("w") as file:
        file.write("entry,day,account,text,net,tax,gross\n")
        for n in range(rows):
            net = dice.randint(-10**5, 10**6)
            file.write(f"{n},{datetime.date.fromordinal(738000 + n % 999)},{dice.randrange(1000, 9999)},"
                       f"{f'Invoice {n}' if dice.randrange(10) else ''},{net / 100:.2f},{net * 0.0019:.2f},{net * 0.0119:.2f}\n")
    results: dict[str, list[list[float]]] = {"With the check": [], "`--totals keep`": []}
    for _ in range(runs):
        for name, options in zip(results, ([], ["--totals", "keep"]), strict=True):
            results[name].append(measure(engine, command(engine, "load", *options, path, "d.ledger"))[1:])
            assert engine.sql("SELECT count(*) FROM d.ledger") == ((rows,),)
            engine.sql("DROP TABLE d.ledger FORCE")
    medians = {name: [statistics.median(column) for column in zip(*values, strict=True)] for name, values in results.items()}
    checked, unchecked = medians.values()
    return ["", "## Checking totals",
            f"A ledger of {rows:,} rows with three amounts and no totals, loaded into a new table in turn with and without the check; "
            f"median of {runs}.", "", "| Load | Client CPU seconds | BE CPU seconds | Client peak MiB |", "|---|---|---|---|",
            *(f"| {name} | {client:.2f} | {be:.2f} | {peak:.1f} |" for name, (client, be, peak) in medians.items()), "",
            f"The check takes {(checked[0] - unchecked[0]) / sum(checked[:2]):.0%} of the load's CPU time. "
            "A file in which it finds totals is read again without them."]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, required=True)
    parser.add_argument("--megabytes", type=int, default=300)
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    runs: dict[str, list[list[float]]] = {}
    with Engine(worker_conf="mem_limit = 1G") as engine:
        path = engine.folder / "orders.csv"
        rows = write_file(path, args.megabytes)
        for n in range(args.runs):
            curl = ["curl", "-sS", "--location-trusted", "-u", "root:", "-T", str(path), "-H", "column_separator:,", "-H", "skip_header:1",
                    f"http://127.0.0.1:{engine.http_port}/api/d/t{n}/_stream_load"]
            for name, argv in (("roost load", command(engine, "load", path, f"d.t{n}")), ("curl", curl)):
                runs.setdefault(name, []).append(measure(engine, argv))
                assert engine.sql(f"SELECT count(*) FROM d.t{n}") == ((rows,),)
                engine.sql(f"TRUNCATE TABLE d.t{n}")
        totals = totals_cost(engine, args.runs)
    medians = {name: [statistics.median(column) for column in zip(*results, strict=True)] for name, results in runs.items()}
    lines = ["# roost load and plain Stream Load", "",
             f"`make bench PART=import`: {args.megabytes} MB of CSV, one BE, {os.cpu_count()} cores in total, median of {args.runs}.", "",
             "| Client | Seconds | Client CPU seconds | BE CPU seconds | Client peak MiB |", "|---|---|---|---|---|",
             *(f"| {name} | " + " | ".join(f"{value:.1f}" for value in values) + " |" for name, values in medians.items()), "",
             f"`roost load` takes {medians['roost load'][0] / medians['curl'][0]:.2f} times as long as curl."]
    args.out.write_text("\n".join(lines + totals) + "\n")


if __name__ == "__main__":
    main()
