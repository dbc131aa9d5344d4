"""Repeated queries on an Iceberg table of many files follow its schema, its deletes and its policies."""
import json
import re
import urllib.request

import duckdb
import pymysql
import pytest
from faults_fixture import rng
from lake_fixture import Lake
from lake_tables import Iceberg

ROWS = "SELECT i::INT AS k, (i % 7)::INT AS a, (i % 11)::INT AS b, 'E' || i % 3 AS entity, 's' || i % 5 AS s FROM range({}, {}) t(i)"


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1) as e:
        e.sql("CREATE DATABASE own")
        yield e


def table_of(lake, name, files):
    table = Iceberg(lake, duckdb.connect(), rng(name), name, ROWS.format(0, 0))
    for i in range(files):
        table.append(ROWS.format(100 * i, 100 * i + 100))
    table.commit()
    return table


def compare(cursor, table, relation, model):
    for report in ("SELECT s, sum(a), max(b) FROM {} v WHERE a > {} GROUP BY 1", "SELECT * FROM {} v WHERE b = {}",
                   "SELECT count(*) FROM {} v WHERE s = 's{}'"):
        for n in range(4):
            cursor.execute(report.format(relation, n))
            assert sorted(cursor.fetchall()) == sorted(table.duck.sql(report.format(model, n)).fetchall()), (report, n)


def generic_hits(lake):
    with urllib.request.urlopen(f"http://127.0.0.1:{lake.http_port}/metrics") as reply:
        return float(re.search(r"^roost_fe_generic_plan_hits_total (\S+)", reply.read().decode(), re.MULTILINE)[1])


def test_a_view_follows_the_schema(lake):
    table = table_of(lake, "evolving", 3)
    select = f"SELECT k, a, b, s FROM {table.name}"
    lake.sql(f"CREATE VIEW own.evolving AS {select}")
    with lake.connect() as connection:
        for change in (lambda: None, lambda: table.swap("a", "b"), lambda: table.swap("s", "entity"),
                       lambda: table.alter("ALTER a TYPE BIGINT"),
                       lambda: table.append(f"SELECT * REPLACE (a + 5000000000 AS a) FROM ({ROWS.format(900, 950)})"),
                       lambda: table.add_again("b", 2), lambda: table.delete_by_equality(["a"], "a = 4")):
            change()
            table.commit()
            before = generic_hits(lake)
            compare(connection.cursor(), table, "own.evolving", f"({select})")
            assert generic_hits(lake) >= before + 6


def test_policies_apply_after_equality_deletes(lake):
    table = table_of(lake, "guarded", 40)
    lake.sql(f"CREATE VIEW own.guarded AS SELECT k, a, b, s FROM {table.name}")
    with lake.connect(database="own") as connection:
        cursor = connection.cursor()
        compare(cursor, table, "guarded", f"(SELECT k, a, b, s FROM {table.name})")
        cursor.execute("CREATE ROW ACCESS POLICY p AS (e STRING) RETURNS BOOLEAN -> e <> 'E0'")
        cursor.execute("CREATE MASKING POLICY m AS (v STRING) RETURNS STRING -> if(v = 's0', v, 's1')")
        cursor.execute(f"ALTER TABLE {table.name} ADD ROW ACCESS POLICY p ON (entity)")
        cursor.execute(f"ALTER TABLE {table.name} MODIFY COLUMN s SET MASKING POLICY m")
        for columns, where in ((["k"], "k % 97 = 0"), (["s"], "s = 's1'"), (["entity", "a"], "entity = 'E1' AND a = 5")):
            table.delete_by_equality(columns, where)
            table.append(ROWS.format(0, 50))
            table.commit()
            compare(cursor, table, "guarded", f"(SELECT k, a, b, if(s = 's0', s, 's1') AS s FROM {table.name} WHERE entity <> 'E0')")


def test_a_restricted_plan_follows_a_mask_through_earlier_schemas(lake):
    table = table_of(lake, "masked", 1)
    lake.sql("CREATE MASKING POLICY own.zero AS (v INT) RETURNS INT -> 0")
    lake.sql(f"ALTER TABLE {table.name} MODIFY COLUMN a SET MASKING POLICY own.zero")
    with lake.connect() as connection:
        before = generic_hits(lake)
        compare(connection.cursor(), table, table.name, f"(SELECT k, 0 AS a, b, entity, s FROM {table.name})")
        assert generic_hits(lake) > before
        for _ in range(2):  # The columns end as they were, but b has had the masked name.
            table.swap("a", "b")
            table.commit()
        compare(connection.cursor(), table, table.name, f"(SELECT k, 0 AS a, 0 AS b, entity, s FROM {table.name})")


def test_a_generic_plan_reports_unreadable_metadata(lake):
    table = table_of(lake, "damaged", 1)
    with lake.connect() as connection, connection.cursor() as cursor:
        compare(cursor, table, table.name, f"(SELECT k, a, b, entity, s FROM {table.name})")
        # A new snapshot keeps the schema, and so the plan.
        metadata = json.load(lake.s3.get_object(Bucket="lake", Key="folder/d/damaged/metadata/v1.metadata.json")["Body"])
        metadata["snapshots"].append({"snapshot-id": 2, "schema-id": 1, "manifest-list": table.put("metadata/list2.avro", b"not Avro")})
        table.put("metadata/v2.metadata.json", json.dumps(metadata | {"current-snapshot-id": 2}).encode())
        before = generic_hits(lake)
        lake.sql(f"REFRESH EXTERNAL TABLE {table.name}")
        with pytest.raises(pymysql.MySQLError, match=r"damaged.*list2\.avro"):
            cursor.execute(f"SELECT * FROM {table.name} v WHERE b = 5")
        assert generic_hits(lake) > before
