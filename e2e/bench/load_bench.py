#!/usr/bin/env python3
"""Latency and throughput of Routine Load, memory of each load method, and Spark reads."""
import argparse
import contextlib
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from connector_fixture import Spark
from engine_fixture import PATIENCE
from faults_fixture import Faulty
from files_fixture import Store, pairs
from import_bench import process_tree, tree_cpu
from kafka_fixture import Kafka
from tpc_data import Suite

BLOCK_ROWS = 250000
RUNS = 3
COLUMNS = "id BIGINT, customer INT, day DATE, city STRING, amount DECIMAL(12, 2), note STRING"


@contextlib.contextmanager
def cluster() -> Iterator[Faulty]:
    with Faulty(worker_conf="mem_limit = 2G") as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql(f"CREATE TABLE d.t ({COLUMNS})")
        yield engine


@contextlib.contextmanager
def broker() -> Iterator[Kafka]:
    with tempfile.TemporaryDirectory() as folder:
        kafka = Kafka(pathlib.Path(folder))
        try:
            yield kafka
        finally:
            kafka.kill()


def start_job(engine: Faulty, kafka: Kafka, topic: str) -> None:
    source = {"kafka_broker_list": kafka.plain, "kafka_topic": topic, "property.kafka_default_offsets": "OFFSET_BEGINNING"}
    engine.sql(f"CREATE ROUTINE LOAD d.job ON t PROPERTIES ('format' = 'json', 'max_batch_interval' = '1') FROM KAFKA ({pairs(source)})")


class Source:
    """The same rows as a JSON file, a Kafka topic with four partitions, and CSV files in object storage."""

    def __init__(self, engine: Faulty, kafka: Kafka, blocks: int) -> None:
        self.engine, self.kafka, self.rows, self.topic = engine, kafka, blocks * BLOCK_ROWS, kafka.topic(4)
        self.path, self.store, rng = engine.folder / "rows.json", Store(engine), random.Random(1)
        rows = [{"id": n, "customer": rng.randrange(10**6), "day": f"2026-01-{n % 28 + 1:02}", "city": f"city {rng.randrange(500)}",
                 "amount": rng.randrange(10**6) / 100, "note": rng.randbytes(20).hex()} for n in range(BLOCK_ROWS)]
        lines = list(map(json.dumps, rows))
        csv = "".join("\t".join(map(str, row.values())) + "\n" for row in rows).encode()
        with self.path.open("w") as file:
            for n in range(blocks):
                print("\n".join(lines), file=file)
                kafka.produce(self.topic, lines, n % 4)
                self.store.put({f"{n}.csv": csv})

    def stream_load(self) -> None:
        subprocess.run(["curl", "-sS", "--location-trusted", "-u", "root:", "-T", self.path, "-H", "format: json",
                        f"http://127.0.0.1:{self.engine.http_port}/api/d/t/_stream_load"], check=True, stdout=subprocess.DEVNULL)

    def routine_load(self) -> None:
        start_job(self.engine, self.kafka, self.topic)
        self.engine.wait("the topic is loaded",
                         lambda: json.loads(self.engine.rows("SHOW ROUTINE LOAD FOR d.job")[0]["Statistic"])["loadedRows"] == self.rows)
        self.engine.sql("STOP ROUTINE LOAD FOR d.job")

    def broker_load(self) -> None:
        self.engine.sql(f"LOAD LABEL d.{self.topic} (DATA INFILE ('{self.store.url}*') INTO TABLE t) WITH BROKER ({self.store.keys})")
        self.engine.wait("the files are loaded", lambda: self.engine.sql("SELECT 1 FROM d.t LIMIT 1"))

    def insert(self) -> None:
        self.engine.sql(f"INSERT INTO d.t SELECT * FROM {self.store.files('*', format='csv', schema=COLUMNS)}")

    def seconds(self, load: Callable[[Source], None]) -> float:
        start = time.monotonic()
        load(self)
        elapsed = time.monotonic() - start
        assert self.engine.scalar("SELECT count(*) FROM d.t") == self.rows
        self.engine.sql("TRUNCATE TABLE d.t")
        return elapsed


def latency() -> str:
    messages, sent, seen = 100, list[float](), list[float]()
    with cluster() as engine, broker() as kafka, ThreadPoolExecutor(1) as pool:
        topic, rng = kafka.topic(), random.Random(1)
        start_job(engine, kafka, topic)
        kafka.produce(topic, ['{"id": -1}'])
        engine.wait("the job runs", lambda: engine.scalar("SELECT count(*) FROM d.t"))

        def produce() -> None:
            for n in range(messages):
                time.sleep(rng.random() / 2)
                sent.append(time.monotonic())
                kafka.produce(topic, [json.dumps({"id": n})], idempotent=False)

        def observe() -> bool:
            visible = engine.scalar("SELECT count(*) FROM d.t WHERE id >= 0")
            seen.extend([time.monotonic()] * (visible - len(seen)))
            return len(seen) == messages

        producer = pool.submit(produce)
        engine.wait("all messages are visible", observe)
        producer.result()
    cuts = statistics.quantiles([end - start for start, end in zip(sent, seen, strict=True)], n=20)
    return ("## Routine Load latency\n"
            f"A Kafka message is visible after {cuts[9]:.2f} s (median) and {cuts[18]:.2f} s (p95) with `max_batch_interval = 1`.\n"
            f"{messages} messages are sent at random intervals, and a query polls the table every 0.1 s.")


def throughput() -> str:
    with cluster() as engine, broker() as kafka:
        source = Source(engine, kafka, 12)
        runs = [(source.seconds(Source.stream_load), source.seconds(Source.routine_load)) for _ in range(RUNS)]
        stream, routine = map(statistics.median, zip(*runs, strict=True))
        return ("## Routine Load throughput\n"
                f"Routine Load takes {routine / stream:.2f} of Stream Load's time: {routine:.1f} s against {stream:.1f} s for the same "
                f"{source.rows:,} JSON rows ({source.path.stat().st_size // 10**6} MB).\nEach row is one message in one of four "
                f"partitions, and the time starts at CREATE ROUTINE LOAD. Median of {RUNS} interleaved runs.")


def resident_mib(pid: int) -> int:
    pages = 0
    for process in process_tree(pid):
        with contextlib.suppress(OSError):
            _, resident, shared, *_ = map(int, (process / "statm").read_text().split())
            pages += resident - shared
    return pages * os.sysconf("SC_PAGE_SIZE") >> 20


def peak_mib(source: Source, load: Callable[[Source], None]) -> int:
    engine, peak = source.engine, 0
    engine.kill("be0")
    engine.back("be0")
    engine.wait_alive()
    with ThreadPoolExecutor(1) as pool:
        job = pool.submit(source.seconds, load)
        while not job.done():
            peak = max(peak, sum(resident_mib(engine.processes[name].popen.pid) for name in ("fe", "be0")))
            time.sleep(0.1)
        job.result(PATIENCE)
    return peak


def memory() -> str:
    methods = {"Stream Load, JSON": Source.stream_load, "Routine Load, JSON": Source.routine_load,
               "Broker Load, CSV": Source.broker_load, "INSERT from FILES(), CSV": Source.insert}
    lines = ["## Memory",
             "Peak anonymous memory of the FE, the BE and its executors in MiB, sampled every 0.1 s. The BE restarts for each load.",
             "", f"| Rows | {' | '.join(methods)} |", "|---" * (len(methods) + 1) + "|"]
    with cluster() as engine, broker() as kafka:
        for blocks in 4, 40, 120:
            source = Source(engine, kafka, blocks)
            lines.append(f"| {source.rows:,} | {' | '.join(str(peak_mib(source, load)) for load in methods.values())} |")
    return "\n".join([*lines, "", "The table is a Duplicate Key table on the BE. The larger Routine Loads include concurrent compaction.",
                      "Memory still grows with the source; see [how writes use it](../design/segments.md#writing)."])


def read_table(engine: Faulty, spark: Spark, table: str, warm_ups: int, runs: int) -> list[str]:
    sources = {f"{table}_jdbc": "JDBC", table: "Connector", f"{table}_split": "Connector, `starrocks.request.tablet.size = 1`"}
    spark.sql(f"CREATE TABLE {table}_jdbc USING jdbc OPTIONS (url '{spark.jdbc}', dbtable 'd.{table}', user 'root')")
    spark.attach(table, table)
    spark.attach(f"{table}_split", table, {"request.tablet.size": 1})
    results, answers = dict[str, list[list[float]]](), set()

    def clocks() -> tuple[float, float, float]:
        return time.monotonic(), tree_cpu(spark.process.pid), sum(tree_cpu(engine.processes[n].popen.pid) for n in ("fe", "be0"))

    for source, name in list(sources.items()) * (warm_ups + runs):
        before = clocks()
        answers.add(spark.sql(f"SELECT count(*), sum(hash(*)) FROM {source}"))
        results.setdefault(name, []).append([end - start for start, end in zip(before, clocks(), strict=True)])
    assert len(answers) == 1, answers
    rows = engine.scalar(f"SELECT count(*) FROM d.{table}")
    medians = {name: list(map(statistics.median, zip(*each[warm_ups:], strict=True))) for name, each in results.items()}
    return [f"| {rows:,} | {name} | " + " | ".join(f"{value:.2f}" for value in [values[0] / medians["JDBC"][0], *values]) + " |"
            for name, values in medians.items()]


def spark_reads() -> str:
    suite = Suite("tpch", "1")
    suite.prepare()
    with cluster() as engine, Spark(engine, "-Xmx8g") as spark:
        store = Store(engine)
        store.put({"lineitem": (suite.folder / "parquet/lineitem.parquet").read_bytes()})
        for table, source in ("lineitem", store.files("lineitem")), ("sixth", "d.lineitem WHERE l_orderkey <= 1000000"):
            engine.sql(f"CREATE TABLE d.{table} DISTRIBUTED BY HASH (l_orderkey) BUCKETS 4 AS SELECT * FROM {source}")
        return "\n".join([
            "## Spark reads",
            "Spark hashes all columns of TPC-H `lineitem` in four tablets: a sixth of it (median of 3 interleaved runs after a warm-up),",
            "then all of it once. By default, the connector runs one task for each BE, and JDBC one in all.",
            "Spark has a heap of 8 GB, because the JDBC driver buffers the whole result.", "",
            "| Rows | Source | Time relative to JDBC | Seconds | Spark CPU seconds | Roost CPU seconds |", "|---" * 6 + "|",
            *read_table(engine, spark, "sixth", 1, 3), *read_table(engine, spark, "lineitem", 0, 1)])


def main() -> None:
    sections = {f.__name__: f for f in (latency, throughput, memory, spark_reads)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, required=True)
    parser.add_argument("--only", nargs="+", choices=sections, default=list(sections))
    parser.add_argument("--title", default="Routine Load")
    args = parser.parse_args()
    method = (f"`e2e/bench/load_bench.py --only {' '.join(args.only)}`: an FE and a BE (`mem_limit = 2G`) share {os.cpu_count()} cores "
              "with Kafka, MinIO and the clients.")
    args.out.write_text("\n\n".join([f"# {args.title}", method, *(sections[name]() for name in args.only)]) + "\n")


if __name__ == "__main__":
    main()
