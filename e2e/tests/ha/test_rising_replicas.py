"""A table whose owner chose no replication_num gets more replicas as BEs join."""

import collections
import re
import shutil

from ha_fixture import Replicated


def number(e, table):
    return int(re.search(r'"replication_num" = "(\d)"', e.sql(f"SHOW CREATE TABLE d.{table}")[0][1])[1])


def holders(e, table):
    found = collections.defaultdict(set)
    for replica in e.rows(f"SHOW TABLET FROM d.{table}"):
        found[replica["TabletId"]].add(replica["BackendId"])
    return list(found.values())


def test_replicas_rise_with_the_bes():
    tables = {"plain": "", "chosen": "'replication_num' = '1'", "altered": "", "orders": "'colocate_with' = 'a'",
              "lines": "'colocate_with' = 'a'", "held": "'colocate_with' = 'b'", "holder": "'colocate_with' = 'b', 'replication_num' = '1'"}
    rising = ("plain", "orders", "lines")
    with Replicated(fes=1, be=1) as e:
        e.sql("CREATE DATABASE d")
        for name, properties in tables.items():
            e.sql(f"CREATE TABLE d.{name} (k INT) DISTRIBUTED BY HASH(k) BUCKETS 4 {properties and f'PROPERTIES ({properties})'}")
            e.sql(f"INSERT INTO d.{name} SELECT * FROM TABLE(generate_series(1, 100))")
        e.sql("ALTER TABLE d.altered SET ('replication_num' = '1')")
        e.sql("CREATE TABLE d.staged (k INT) PARTITION BY RANGE (k) (PARTITION p VALUES LESS THAN ('1000'))")
        e.sql("ALTER TABLE d.staged ADD TEMPORARY PARTITION q VALUES LESS THAN ('1000')")
        e.sql("INSERT INTO d.staged TEMPORARY PARTITION (q) SELECT k FROM d.plain")
        for name in ("be1", "be2", "be3"):
            e.start_worker("be", name)
        unhealthy = []

        def risen():
            unhealthy.append(e.statistic()["UnhealthyTabletNum"])
            return all(number(e, name) == 3 for name in (*rising, "staged"))
        e.wait("three replicas", risen)
        assert set(unhealthy) == {0}
        for name in tables:
            assert {len(nodes) for nodes in holders(e, name)} == {3 if name in rising else 1}, name
        assert holders(e, "orders") == holders(e, "lines")
        e.sql("CREATE TABLE d.late (k INT) DISTRIBUTED BY HASH(k) BUCKETS 4 PROPERTIES ('colocate_with' = 'b')")
        assert number(e, "late") == 1
        e.sql("ALTER TABLE d.staged REPLACE PARTITION (p) WITH TEMPORARY PARTITION (q)")
        e.wait("complete replicas", lambda: e.statistic()["UnhealthyTabletNum"] == 0)
        e.kill("be0")
        shutil.rmtree(e.folder / "be0")
        assert [e.scalar(f"SELECT sum(k) FROM d.{name}") for name in (*rising, "staged")] == [5050] * 4
        assert number(e, "plain") == 3
