"""Rowsets of formats 1 to 11 become segments in the background."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from engine_fixture import BUILD
from faults_fixture import SOAK, rng, rounds
from format_samples import FORMATS, lost
from formats_fixture import Kept, in_own_network
from ha_fixture import Replicated

OLD_BUILD = os.environ.get("ROOST_OLD_BUILD")


def old_rowsets(e, tables):
    tablets = {row["TabletId"] for table in tables for row in e.rows(f"SHOW TABLET FROM {table}")}
    return {path for tablet in tablets for path in e.folder.glob(f"be?/data/{tablet}/*.duckdb")}


@pytest.mark.parametrize("folder", FORMATS[:11] if SOAK else FORMATS[10:11], ids=lambda folder: folder.name)
def test_samples_are_converted_under_kill(folder):
    then, random = json.loads((folder / "engine.json").read_text())["log"], rng(f"conversion {folder.name}")

    def convert():
        with Kept(folder / "engine.tar.xz", "log", fe_conf="roost_catalog_copy_second = 0") as e:
            log, tables = e.folder / "fe.log", list(then["rows"])
            catalog = b"".join(path.read_bytes() for path in e.folder.glob("meta/*") if path.name.startswith(("log", "snapshot")))
            orphans = {path for path in old_rowsets(e, tables) if path.stem.encode() not in catalog}  # left to the sweep
            assert len(orphans) < 5
            for name in ("be0", "fe") * rounds(1, 2):
                jobs, end = log.read_text().count("pieces="), time.monotonic() + 3
                while log.read_text().count("pieces=") == jobs and time.monotonic() < end:
                    time.sleep(random.random() / 100)
                e.kill(name)
                e.back(name)
                e.wait_alive()
            if int(folder.name) >= 6:
                e.sql("RECOVER TABLE shop.dropped")
                tables.append("shop.dropped")
            if int(folder.name) >= 11:
                e.sql("RESTORE SNAPSHOT second.kept FROM saved ON (derived AS again)")
                tables.append("second.again")
            e.wait("all are converted", lambda: old_rowsets(e, tables) <= orphans)
            assert not lost({key: then[key] for key in then if key != "backends"}, e.dump())  # these have more tablets now
            if int(folder.name) >= 11:
                assert e.sql("SELECT k, m, twice FROM second.again") == ((1, 1, 2),)

    in_own_network(convert)


class Upgraded(Replicated):
    """Starts the old build until `build` is set."""

    build = OLD_BUILD

    def start(self, name, *argv):
        return super().start(name, *(pathlib.Path(self.build, a.name) if getattr(a, "parent", None) == BUILD else a for a in argv))


def ask(e, query):
    for _ in range(300):
        with contextlib.suppress(pymysql.MySQLError):
            return e.sql(query)[0]
        time.sleep(0.2)
    return e.sql(query)[0]


def write(e, table, stop):
    """Each step adds a row and deletes an older one. A failed statement is repeated; the label makes that safe."""
    for i in itertools.count(1):
        for statement in (f"INSERT INTO d.{table} WITH LABEL {table}{i} VALUES ({i}, {i % 3}, 1)",
                          f"DELETE FROM d.{table} WHERE k = {i - 5} AND k > 0 AND k % 4 = 0"):
            while True:
                try:
                    e.sql(statement, fe=e.running_fes()[i % 2])
                    break
                except pymysql.MySQLError as error:
                    if "already been used" in str(error) and ask(e, f"SELECT count(*) FROM d.{table} WHERE k = {i}") == (1,):
                        break
                    assert not stop.wait(0.2), error
        want = [k for k in range(1, i + 1) if k % 4 or k > i - 5]
        got = ask(e, f"SELECT count(*), sum(k), sum(v) FROM d.{table}")
        assert got == (len(want) + 1000, sum(want) - 499500, len(want) + 1000)
        if stop.is_set():
            return i
    return 0


@pytest.mark.soak
@pytest.mark.skipif(not OLD_BUILD, reason="needs the programs of format 11 in ROOST_OLD_BUILD")
def test_rolling_upgrade_under_load():
    tables, stop = {f"t_{keys}": keys for keys in ("DUPLICATE", "PRIMARY", "UNIQUE", "AGGREGATE")}, threading.Event()
    with Upgraded(on_disk=True) as e, ThreadPoolExecutor(len(tables)) as pool:
        e.sql("CREATE DATABASE d")
        for table, keys in {**tables, "idle": "PRIMARY"}.items():
            e.sql(f"CREATE TABLE d.{table} (k INT NOT NULL, p INT NOT NULL, v INT {'SUM' * (keys == 'AGGREGATE')}) {keys} KEY(k, p) "
                  "PARTITION BY (p) DISTRIBUTED BY HASH(k) BUCKETS 2")
            e.sql(f"INSERT INTO d.{table} SELECT -r.range, r.range % 5, 1 FROM range(1000) r")
        e.sql("CREATE MATERIALIZED VIEW d.mv PARTITION BY (p) REFRESH MANUAL AS SELECT p, sum(v) v FROM d.idle GROUP BY p")
        e.sql("REFRESH MATERIALIZED VIEW d.mv")
        old = old_rowsets(e, [f"d.{table}" for table in (*tables, "idle", "mv")])
        writers = [pool.submit(write, e, table, stop) for table in tables]
        try:
            e.build, leader = BUILD, e.wait_together()
            for name in ("be0", "be1", "be2", *(e.name((leader + i) % 3) for i in (1, 2, 3))):
                time.sleep(3)
                e.restart(name, how=signal.SIGINT)
            e.wait("all are converted", lambda: not any(path.exists() for path in old))
        finally:
            stop.set()
        assert min(writer.result() for writer in writers) > 10
        for _ in range(2):
            assert e.sql("SELECT count(*), sum(v) FROM d.mv") == ((5, 1000),)
            e.sql("REFRESH MATERIALIZED VIEW d.mv")
