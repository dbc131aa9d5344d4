"""Small loads leave nothing behind. ROOST_LOADS sets their number; with -s the test prints what the nodes hold."""

import contextlib
import os
import pathlib
from concurrent.futures import ThreadPoolExecutor

import pytest
from faults_fixture import KINDS, Faulty, rounds

pytestmark = pytest.mark.long("limits")
LOADS = int(os.environ.get("ROOST_LOADS", rounds(80, 20000)))
REPORTS = 20
WRITERS = 4  # per table, with separate keys
KEYS = 25 * WRITERS
TABLES = {f"{name}_{model}": f"(k INT NOT NULL, v INT) {model} KEY (k) {place}"
          for name, place in KINDS.items() for model in ("duplicate", "primary")}


def folder_usage(folder):
    entries = size = 0
    for parent, folders, files in os.walk(folder):
        entries += len(folders) + len(files)
        for name in files:
            with contextlib.suppress(FileNotFoundError):
                size += pathlib.Path(parent, name).stat().st_size
    return f"{entries} files {size >> 10} KiB"


def process_usage(pid):
    """Of the process, and then of its executors."""
    proc = pathlib.Path(f"/proc/{pid}")
    found = []
    with contextlib.suppress(OSError):
        resident, shared = map(int, (proc / "statm").read_text().split()[1:3])
        found.append(f"{resident - shared >> 8} MiB {len(list((proc / 'fd').iterdir()))} descriptors")
        for children in proc.glob("task/*/children"):
            found += map(process_usage, children.read_text().split())
    return " + ".join(found)


def usage(e, bucket):
    folders = ("meta", "be0/data", "be0/stats", "be0/spill", "cn0/stats", "cn0/spill", "cn0/datacache")
    return {"bucket": folder_usage(bucket), **{name: folder_usage(e.folder / name) for name in folders},
            **{name: process_usage(process.popen.pid) for name, process in e.processes.items()}}


def load(e, table, values):
    for v in values:
        assert e.stream_load("d", table, f"{v % KEYS}\t{v}\n")["Status"] == "Success"
        if v % 5 == 0:
            assert e.scalar(f"SELECT max(v) FROM d.{table} WHERE v <= {v}") == v


def analyze(e):
    for table in TABLES:
        e.sql(f"ANALYZE TABLE d.{table}")


def test_small_loads(tmp_path):
    (tmp_path / "roost").mkdir()
    conf = f"roost_bucket_path = {tmp_path}\n"
    step = max(LOADS // len(TABLES) // REPORTS, 5)
    with Faulty(cn=1, s3=False, fe_conf=conf + "aws_s3_path = roost", worker_conf=conf) as e:
        e.sql("CREATE DATABASE d")
        for table, definition in TABLES.items():
            e.sql(f"CREATE TABLE d.{table} {definition}")
        for first in range(0, LOADS // len(TABLES), step):
            with ThreadPoolExecutor(WRITERS * len(TABLES)) as pool:
                writers = [pool.submit(load, e, table, range(first + i, first + step, WRITERS)) for table in TABLES for i in range(WRITERS)]
            for writer in writers:
                writer.result()
            analyze(e)
            print(f"\n{(first + step) * len(TABLES)} loads: {usage(e, tmp_path)}", flush=True)

        def settled():
            analyze(e)
            objects = list(tmp_path.glob("roost/tables/**/*.parquet"))
            empty = [path for path in tmp_path.glob("roost/**/") if not any(path.iterdir())]
            statistics = [path for path in (e.folder / "cn0/stats").rglob("*") if path.is_file()]
            assert len(objects) < 35 and not empty and len(statistics) <= len(objects), (len(objects), len(empty), len(statistics))
            return True

        e.wait("only what the tables need is left", settled)
        print(f"\nsettled: {usage(e, tmp_path)}")
