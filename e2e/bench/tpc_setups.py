"""Conditions under which tpc.py runs a suite: warm caches, Iceberg fact tables, concurrent upserts, ClickHouse as a peer."""
import contextlib
import itertools
import json
import os
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import engine_bench
import tpc_data
import tpc_literals
import workloads


def restart(engine: Any) -> None:
    engine.restart()
    engine_bench.wait_until_idle(engine)


def warm(engine: Any, queries: list[str], variables: str) -> None:
    """Statistics are fetched in the background, and so are the segments of objects that CNs read repeatedly."""
    with contextlib.closing(engine.client(init_command=variables)) as con:
        for table in engine.suite.tables():
            with contextlib.suppress(con.Error):  # a view of an Iceberg table
                con.cursor().execute(f"ANALYZE TABLE {table}")
        for run in range(3 if engine.want["cn"] else 0):
            for sql in queries:
                with contextlib.suppress(con.Error):  # the measured run reports it
                    con.cursor().execute(tpc_literals.vary(sql, 20 + run))
            engine_bench.wait_until_idle(engine)


def use_iceberg(engine: Any) -> None:
    """Each fact table becomes a view of an Iceberg table with the same rows."""
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    import lake_bench

    bench = lake_bench.Bench(engine, engine.suite)
    for table in tpc_data.FACTS.intersection(engine.suite.tables()):
        bench.run(f"ALTER TABLE {table} RENAME {table}_loaded", f"CREATE VIEW {table} AS SELECT * FROM lake.d.{table}")


def clickhouse(suite: tpc_data.Suite) -> engine_bench.Peer:
    """Its tables have Roost's sort keys, and a column is Nullable only if it has NULLs."""
    keys = {}
    with tpc_data.oracle(suite) as con:
        for table in suite.tables():
            nulls = con.execute(f"SELECT name FROM (UNPIVOT (SELECT bool_or(COLUMNS(*) IS NULL) FROM {table}) ON *) WHERE value").fetchall()
            keys[table] = (workloads.sort_keys(suite.name).get(table, "tuple()"), [name for (name,) in nulls])
    (suite.folder / "keys.json").write_text(json.dumps(keys))
    peer = engine_bench.Peer("mergetree", suite, tpc_data.environment("peers", tpc_data.PEERS))
    for view in workloads.statements(suite.name, "views"):
        peer.ask(view)
    return peer


@contextlib.contextmanager
def upserts(engine: Any, rows: int) -> Iterator[None]:
    """One Stream Load a second replaces rows all over the fact table with equal ones, so the answers stay the same."""
    (table,) = tpc_data.FACTS.intersection(workloads.sort_keys(engine.suite.name))
    with tpc_data.oracle(engine.suite) as con:
        path = engine.export(con, table, "hash(rowid) % 50 = 0 ORDER BY hash(rowid)")
    lines, end = itertools.cycle(path.read_bytes().splitlines(keepends=True)), threading.Event()

    def load() -> float:
        began, loads = time.monotonic(), 0
        while not end.wait(began + loads - time.monotonic()):
            path.write_bytes(b"".join(itertools.islice(lines, rows)))
            engine.stream_load(table, path)
            loads += 1
        return loads * rows / (time.monotonic() - began)
    with ThreadPoolExecutor(1) as pool:
        rate = pool.submit(load)
        try:
            yield
        finally:
            end.set()
    print(f"during {rate.result():.0f} upserts a second")
