"""Workers and executors keep the descriptions of files. Results stay right whatever they have kept or lost."""
import os
import re
import signal
import urllib.request

import pyarrow as pa
import pytest
from lake_fixture import Lake, parquet
from upsert_table import ACCOUNT, CENTS, Upserts


FILES = 40


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=0, cn=1) as lake:
        lake.sql("SET GLOBAL enable_query_cache = false")
        lake.sql("SET GLOBAL roost_enable_result_cache = false")
        yield lake


def hits(lake):
    with urllib.request.urlopen(f"http://127.0.0.1:{lake.nodes('cn')[0]['HttpPort']}/metrics", timeout=30) as reply:
        return sum(map(int, re.findall(r"^roost_file_description_hits_total (\d+)", reply.read().decode(), re.M)))


def check(lake, source, live):
    """Often enough for every hop to refer to what it has sent, and with changing columns."""
    for name, column in [("cents", CENTS), ("account", ACCOUNT)] * 3:
        assert sorted(lake.sql(f"SELECT {name} FROM {source}")) == sorted((row[column],) for row in live.values())


def described(lake, name, files=FILES):
    t = Upserts(lake.put, name)
    for n in range(files):
        t.append([{ACCOUNT: k, CENTS: 100 * n + k} for k in range(3)], n % 2)
    snapshot = t.commit()
    check(lake, t.name, t.live)
    return t, snapshot


def reused(lake, t):
    before = hits(lake)
    assert lake.scalar(f"SELECT sum(cents) FROM {t.name}") == sum(row[CENTS] for row in t.live.values())
    return hits(lake) - before


def commit(lake, t):
    snapshot = t.commit()
    lake.sql(f"REFRESH EXTERNAL TABLE {t.name}")
    return snapshot


def test_an_append_leaves_the_other_files_described(lake):
    t, _ = described(lake, "appended", 150)
    assert reused(lake, t) == 150
    t.append([{ACCOUNT: 7, CENTS: 7}], 0)
    commit(lake, t)
    assert 75 < reused(lake, t) <= 150
    assert reused(lake, t) == 151


def test_a_change_of_rows_leaves_the_other_files_described(lake):
    """The files have fixed names, because their names decide which of them share a chunk with a changed one."""
    table = lake.judges["glue"].create_table("d.changed", pa.schema({"v": pa.int64()}))
    keys = [f"changed/{n}.parquet" for n in range(150)]
    for n, key in enumerate(keys):
        lake.put(key, parquet(pa.table({"v": [2 * n, 2 * n + 1]})))
    table.add_files([f"s3://lake/{key}" for key in keys])
    for v in 7, 100, 200, 290:
        before = hits(lake)
        lake.sql(f"UPDATE glue.d.changed SET v = -v WHERE abs(v) = {v}")
    assert hits(lake) - before > 75
    assert sorted(v for v, in lake.sql("SELECT v FROM glue.d.changed")) == sorted(-v if v in (7, 100, 200, 290) else v for v in range(300))


def test_each_snapshot_has_its_own_deletes_and_columns(lake):
    t, first = described(lake, "deleted")
    states = {first: dict(t.live)}
    for change in (lambda: t.delete_keys([{ACCOUNT: 1}], [ACCOUNT], 1), lambda: t.delete_places(list(t.live)[30:31]),
                   lambda: t.delete_keys([{ACCOUNT: 2}], [ACCOUNT], None)):
        change()
        t.fields = dict(reversed(t.fields.items())) | {10 + len(states): (f"extra{len(states)}", "string")}
        t.append([{ACCOUNT: 1, CENTS: -1}], 1)
        states[commit(lake, t)] = dict(t.live)
    for snapshot in [*states, first]:
        check(lake, f"{t.name} FOR VERSION AS OF {snapshot}", states[snapshot])


def test_another_catalog_shares_nothing(lake):
    t, _ = described(lake, "twice")
    lake.catalog("other", {"type": "iceberg", "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": "s3://lake/folder"})
    t.name = t.name.replace("folder", "other")
    assert [reused(lake, t), reused(lake, t)] == [0, FILES]


def test_a_damaged_file_is_named_and_read_again_once_repaired(lake):
    t = Upserts(lake.put, "damaged")
    uri = [t.append([{ACCOUNT: n, CENTS: n}, {ACCOUNT: -1, CENTS: -1}], 0) for n in range(9)][4][0][0]
    t.commit()
    key = uri.removeprefix("s3://lake/")
    whole = lake.s3.get_object(Bucket="lake", Key=key)["Body"].read()
    lake.put(key, whole[:4] + b"\xff" * 8 + whole[12:])  # the first page of the accounts
    assert [reused(lake, t) for _ in range(4)][-1] == 9
    lake.refused(f"SELECT account FROM {t.name}", uri)
    lake.put(key, whole)
    check(lake, t.name, t.live)


def test_a_new_executor_and_a_new_worker_get_the_descriptions_again(lake):
    t, _ = described(lake, "restarted")
    os.kill(lake.executor("cn0"), signal.SIGKILL)
    check(lake, t.name, t.live)
    assert "was not sent" not in lake.processes["cn0"].tail(100)
    lake.kill("cn0")
    lake.back("cn0")
    lake.wait_alive()
    assert [reused(lake, t) for _ in range(3)] == [0, 0, FILES]
