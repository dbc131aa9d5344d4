"""What the files of an Iceberg table cost: a day of upserts, one commit a minute, or as many appends."""
import argparse
import concurrent.futures
import itertools
import pathlib
import random
import statistics
from typing import Any

import clients_bench

# isort: split
from lake_fixture import Lake
from upsert_table import ACCOUNT, CENTS, REGION, Upserts

ROWS, ROWS_PER_COMMIT, LATER_COMMITS = 300000, 20, 5
NUMBERS = itertools.count(1)


class Stream:
    def __init__(self, lake: Any, commits: int, upserts: bool) -> None:
        self.lake, self.upserts, self.chance, self.catalog = lake, upserts, random.Random(commits), "folder"
        self.cursor = lake.connect(autocommit=True).cursor()
        self.cents = dict.fromkeys(range(ROWS), 1)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.table = Upserts(lambda key, body: pool.submit(lake.put, key, body), f"t{next(NUMBERS)}")
            self.table.append([{ACCOUNT: k, REGION: k % 5, CENTS: 1} for k in self.cents], None)
            for _ in range(commits):
                self.table.sequence += 1
                self.write()
            self.table.commit()
        self.table.store = lake.put

    def write(self) -> None:
        n = len(self.cents)
        keys = self.chance.sample(range(n), ROWS_PER_COMMIT) if self.upserts else list(range(n, n + ROWS_PER_COMMIT))
        rows = [{ACCOUNT: k, REGION: k % 5, CENTS: self.table.sequence} for k in keys]
        if self.upserts:
            self.table.write_keys(rows, [ACCOUNT], None)
        self.table.append(rows, None)
        self.cents |= dict.fromkeys(keys, self.table.sequence)

    def name(self) -> str:
        return str(self.table.name).replace("folder", self.catalog)

    def cpu_ms(self) -> float:
        return 1000 * sum(clients_bench.cpu(p.popen.pid) for name, p in self.lake.processes.items() if name != "s3")

    def query(self) -> float:
        """A new literal keeps the caches of results out of it."""
        before = self.cpu_ms()
        self.cursor.execute(f"SELECT count(*), sum(cents) FROM {self.name()} WHERE region < {next(NUMBERS) + 5}")
        took = self.cpu_ms() - before
        assert self.cursor.fetchone() == (len(self.cents), sum(self.cents.values()))
        return took

    def first(self) -> float:
        """A new catalog shares no cached data."""
        self.catalog = f"c{next(NUMBERS)}"
        self.lake.catalog(self.catalog, {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": "s3://lake/folder"})
        return self.query()

    def around_a_commit(self) -> tuple[float, float]:
        before = [self.query() for _ in range(3)][-1]
        self.write()
        self.table.commit()
        self.cursor.execute(f"REFRESH EXTERNAL TABLE {self.name()}")
        return before, self.query()


def measure(lake: Any, commits: int, upserts: bool) -> str:
    few, many = Stream(lake, commits // 10, upserts), Stream(lake, commits, upserts)
    few.first()  # starts the executor
    earlier, first_many = few.first(), many.first()  # the second averages over thousands of downloads
    first_few = statistics.median([earlier, few.first(), few.first()])
    later = [few.around_a_commit() + many.around_a_commit() for _ in range(LATER_COMMITS)]
    warm_few, _, warm, after = map(statistics.median, zip(*later, strict=True))
    per_file = 1000 * (warm - warm_few) / (commits - commits // 10) / (1 + upserts)
    return (f"| {'Upserts' if upserts else 'Appends'} | {first_few:.0f} | {first_many:.0f} | {first_many / first_few:.1f} | "
            f"{warm:.1f} | {after:.1f} | {after / warm:.2f} | {per_file:.1f} |\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--commits", type=int, default=1440)
    parser.add_argument("--appends", action="store_true", help="commits without deletes")
    parser.add_argument("--out", type=pathlib.Path)
    options = parser.parse_args()
    text = (f"# Iceberg commits\nA sum over {ROWS:,} rows and commits of {ROWS_PER_COMMIT} rows, on MinIO. The manifests are merged, and "
            "earlier snapshots have expired.\nMedian CPU time of the FE and one CN, in ms; the larger first query runs once.\n\n"
            f"| Commits | First query after {options.commits // 10:,} | After {options.commits:,} | Ratio | Warm query | "
            "First after one more commit | Ratio | µs per file, warm |\n|---|---|---|---|---|---|---|---|\n")
    with Lake(be=0, cn=1, worker_conf="mem_limit = 2G") as lake:
        text += measure(lake, options.commits, not options.appends)
    print(text)
    if options.out:
        options.out.write_text(text)


if __name__ == "__main__":
    main()
