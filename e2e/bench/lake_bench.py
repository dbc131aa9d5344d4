"""Iceberg tables in place: TPC-H against loaded tables, bytes read, a table of many files."""
import argparse
import os
import pathlib
import re
import statistics
import sys
import time
from collections.abc import Iterator
from typing import Any

import pyarrow as pa
import pyarrow.parquet
from moto.server import ThreadedMotoServer
from pyiceberg.catalog import load_catalog
from pyiceberg.conversions import to_bytes
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.typedef import Record
from pyiceberg.types import LongType

import engine_bench
import tpc_answers
import tpc_data
import tpc_engine

# isort: split
from lake_fixture import parquet, properties
from store_proxy import StoreProxy

ROUNDS, MANIFESTS, FILES_EACH, GLUE, KEY = 5, 100, 1000, 5000, "roost-test"
FILE_ROWS = 200000


class Bench:
    def __init__(self, engine: Any, suite: tpc_data.Suite) -> None:
        self.engine, self.suite, self.cursor = engine, suite, engine.client().cursor()
        self.store = int(re.findall(r"endpoint = http://127.0.0.1:(\d+)", engine.fe_conf)[0])
        ThreadedMotoServer("127.0.0.1", GLUE, verbose=False).start()
        self.glue = load_catalog("glue", **{
            "type": "glue", "warehouse": "s3://roost/lake", "glue.endpoint": f"http://127.0.0.1:{GLUE}", "client.region": "us-east-1",
            "s3.endpoint": f"http://127.0.0.1:{self.store}", "client.access-key-id": KEY, "client.secret-access-key": KEY,
            "s3.resolve-region": "false"})
        self.glue.create_namespace("d")
        self.catalog("lake", self.store)
        for name in suite.tables():
            table = self.glue.create_table(f"d.{name}", pyarrow.parquet.read_schema(self.file(name)))
            table.add_files([self.put(table, path.name, path.read_bytes()) for path in self.parts(name)])

    def parts(self, table: str) -> list[pathlib.Path]:
        folder = self.suite.folder / f"parts-{FILE_ROWS}" / table
        if not folder.exists():
            (draft := folder.with_suffix(".new")).mkdir(parents=True, exist_ok=True)
            for i, rows in enumerate(pyarrow.parquet.ParquetFile(self.file(table)).iter_batches(FILE_ROWS)):
                (draft / f"{i:05}.parquet").write_bytes(parquet(rows, compression="zstd"))
            draft.rename(folder)
        return sorted(folder.iterdir())

    def add_hive_tables(self) -> None:
        for name in self.suite.tables():
            table = self.glue.load_table(f"d.{name}")
            for path in self.parts(name):
                with table.io.new_output(f"s3://roost/hive/d/{name}/{path.name}").create() as out:
                    out.write(path.read_bytes())
        self.catalog("hive", self.store, "'hadoop', 'iceberg.catalog.warehouse' = 's3://roost/hive'")

    def file(self, table: str) -> pathlib.Path:
        return self.suite.folder / f"parquet/{table}.parquet"

    @staticmethod
    def put(table: Any, name: str, body: bytes) -> str:
        with table.io.new_output(path := f"{table.location()}/{name}").create() as out:
            out.write(body)
        return path

    def catalog(self, name: str, store: int, kind: str = "'glue'") -> None:
        ways = {f"aws.{service}.{key}": value for service, port in (("s3", store), ("glue", GLUE))
                for key, value in (("endpoint", f"http://127.0.0.1:{port}"), ("access_key", KEY), ("secret_key", KEY),
                                   ("region", "us-east-1"))}
        self.run(f"CREATE EXTERNAL CATALOG {name} PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = {kind}, {properties(ways)})")

    def run(self, *statements: str) -> tuple[float, list[tuple]]:
        """Seconds and rows of the last."""
        for sql in statements:
            began = time.perf_counter()
            self.cursor.execute(sql)
        return time.perf_counter() - began, list(self.cursor.fetchall())

    def cold(self) -> Iterator[str]:
        proxy, read, sql = StoreProxy(self.store), bytearray(), self.suite.queries()["q01"]

        def count(body: bytes) -> bytes:
            read.extend(body)
            return body
        proxy.reset(lambda request: setattr(request, "body", count))
        self.catalog("counted", proxy.server_port)
        self.run("USE counted.d", sql)
        table = self.glue.load_table("d.lineitem")
        needed = sum(task.file.column_sizes[field.field_id] for task in table.scan().plan_files()
                     for field in table.schema().fields if field.name in sql)
        yield f"bytes read by Q1, caches empty, against its column chunks | {len(read) / needed:.2f} times {needed / 1e6:.0f} MB"

    def tpch(self) -> Iterator[str]:
        self.add_hive_tables()
        oracle, databases = tpc_data.oracle(self.suite), ("default_catalog.tpch", "lake.d", "hive.d")
        ratios: dict[str, dict[str, float]] = {"Iceberg": {}, "Hive": {}}
        for db in databases:
            self.run(f"USE {db}", *self.suite.queries().values())
        engine_bench.wait_until_idle(self.engine)
        for name, sql in self.suite.queries().items():
            rounds = [[self.run(f"USE {db}", sql) for db in databases] for _ in range(2 + ROUNDS)][2:]
            names, want = [d[0] for d in self.cursor.description], oracle.execute(sql).fetchall()
            seconds = [statistics.median(r[way][0] for r in rounds) for way in range(len(databases))]
            for way, of_kind in enumerate(ratios.values(), 1):
                assert not tpc_answers.difference(oracle, sql, rounds[-1][way][1], want, names), name
                of_kind[name] = seconds[way] / seconds[0]
            print(name, *(f"{s:.3f}" for s in seconds), flush=True)
        for kind, of_kind in ratios.items():
            worst = max(of_kind, key=of_kind.__getitem__)
            yield (f"TPC-H, {kind} relative to native tables (shared-data fact tables), warm | "
                   f"{statistics.geometric_mean(of_kind.values()):.2f} times, worst {of_kind[worst]:.2f} ({worst.upper()})")

    def many(self) -> Iterator[str]:
        """Without partitions, so that every manifest is read. Only the file that the query needs is there."""
        table, body = self.glue.create_table("d.many", pa.schema({"k": pa.int64()})), parquet({"k": [7]})
        self.put(table, "7.parquet", body)
        with table.transaction() as change:
            for first in range(0, MANIFESTS * FILES_EACH, FILES_EACH):
                with change.update_snapshot().fast_append() as append:
                    for k in range(first, first + FILES_EACH):
                        bounds = {1: to_bytes(LongType(), k)}
                        append.append_data_file(DataFile.from_args(
                            content=DataFileContent.DATA, file_path=f"{table.location()}/{k}.parquet", file_format=FileFormat.PARQUET,
                            partition=Record(), record_count=1, file_size_in_bytes=len(body), lower_bounds=bounds, upper_bounds=bounds))
        rounds = []
        for i in range(ROUNDS):
            self.catalog(f"many{i}", self.store)  # each keeps its own metadata
            rounds.append([self.run(f"SELECT {what} FROM many{i}.d.many WHERE k = 7") for what in ("k", "sum(k)")])
        assert all(rows == [(7,)] for r in rounds for _, rows in r)
        cold, warm = (statistics.median(r[way][0] for r in rounds) for way in (0, 1))
        yield f"one row of {MANIFESTS * FILES_EACH:,} files in {MANIFESTS} manifests, metadata cold and warm | {cold:.2f} s, {warm:.3f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, type=pathlib.Path)
    parser.add_argument("parts", nargs="*", default=["cold", "tpch", "many"])
    args, suite = parser.parse_args(), tpc_data.Suite("tpch", "1")
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    tpc_engine.enter_with(suite)
    with tpc_engine.loaded(suite, 1, 2) as engine:
        bench = Bench(engine, suite)
        rows = "".join(f"| {line} |\n" for part in args.parts for line in getattr(bench, part)())
    print(rows)
    args.out.write_text(f"# Iceberg queries\n\n`make bench PART=lake`. Scale 1, {FILE_ROWS:,} rows in each Parquet "
                        f"file; two CNs, a BE, MinIO and moto as Glue share {os.cpu_count()} cores. Interleaved, medians "
                        f"of {ROUNDS}; TPC-H's answers are compared with DuckDB's.\n\n| Measure | Result |\n|---|---|\n{rows}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
