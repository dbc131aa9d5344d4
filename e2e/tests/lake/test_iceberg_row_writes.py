"""DELETE, UPDATE and MERGE on Iceberg tables. DuckDB runs the same statements as the model, and PyIceberg reads what Roost has written."""
import datetime
import io
import json
import threading
import uuid

import duckdb
import pyarrow as pa
import pyarrow.orc
import pyarrow.parquet
import pymysql
import pytest
from iceberg_checks import ROWS, change, check_format, create, keys_of, live_files, load, ordered, overtake, proxied_lake, rows_of
from pyiceberg.manifest import DataFileContent
from pyiceberg.transforms import BucketTransform
from pyiceberg.types import LongType, StringType
from upsert_table import ACCOUNT, BOOK, CENTS, REGION, Upserts


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with proxied_lake() as lake:
        yield lake


@pytest.fixture(name="t")
def table_name(lake):
    lake.proxy.reset()
    return f"t{uuid.uuid4().hex[:8]}"


SOURCE = "(SELECT 2 AS k, 7 AS v UNION ALL SELECT 4, 0 UNION ALL SELECT 9, 8) s"
STATEMENTS = [
    ("DELETE FROM {t} WHERE k = 1", "delete"),
    ("DELETE FROM {t} WHERE k = 1", None),
    ("UPDATE {t} SET v = v + 1 WHERE k IN (2, 5)", "overwrite"),
    ("UPDATE {t} SET p = 'moved' WHERE k = 3", "overwrite"),
    ("UPDATE {t} SET v = 0 WHERE p = 'none'", None),
    (f"MERGE INTO {{t}} t USING {SOURCE} ON t.k = s.k WHEN MATCHED AND s.v = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET v = s.v "
     "WHEN NOT MATCHED THEN INSERT VALUES (s.k, 'new', s.v)", "overwrite"),
    (f"MERGE INTO {{t}} t USING {SOURCE} ON t.k = s.k WHEN NOT MATCHED THEN INSERT (k, v) VALUES (s.k, s.v)", "append"),
    (f"MERGE INTO {{t}} t USING {SOURCE} ON t.k = s.k WHEN NOT MATCHED THEN INSERT (k) VALUES (s.k)", None),
    (f"UPDATE {{t}} t SET v = t.v + s.v FROM {SOURCE} WHERE s.k = t.k", "overwrite"),
    ("UPDATE {t} SET v = v + (SELECT count(*) FROM {t}) WHERE v < (SELECT max(v) FROM {t})", "overwrite"),
    ("DELETE FROM {t} t USING (SELECT 9 AS k UNION ALL SELECT 9) s WHERE s.k = t.k", "delete"),
    ("DELETE FROM {t}", "delete"),
    (f"MERGE INTO {{t}} t USING {SOURCE} ON t.k = s.k WHEN NOT MATCHED THEN INSERT (k) VALUES (s.k)", "append"),
]


@pytest.mark.long("variants", cases=r"\]")
@pytest.mark.parametrize("layout", ["", "PARTITION BY (p, bucket(k, 2)) PROPERTIES ('location' = 's3a://lake/s3a/{t}')"])
def test_statements_agree_with_the_model(lake, t, layout):
    create(lake, t, layout.format(t=t))
    model = duckdb.connect()
    model.execute(f"CREATE TABLE m (k INT, p STRING, v INT); INSERT INTO m {ROWS}")
    for statement, operation in STATEMENTS:
        before = load(lake, t).current_snapshot()
        expected = model.execute(statement.format(t="m")).fetchone()[0]
        assert change(lake, statement.format(t=f"glue.d.{t}")) == expected, statement
        assert rows_of(lake, t) == ordered(model.execute("FROM m").fetchall()), statement
        after = load(lake, t).current_snapshot()
        assert (after.summary.operation.value if after != before else None) == operation, statement
        check_format(lake, t)


def test_a_file_that_loses_all_rows_is_removed(lake, t):
    create(lake, t)
    before = keys_of(lake, f"glue/d/{t}/data/")
    assert change(lake, f"DELETE FROM {t} WHERE d.{t}.p = 'a'", database="glue.d") == 2
    assert [f.content for f in live_files(load(lake, t))] == [DataFileContent.DATA] * 2
    assert (keys_of(lake, f"glue/d/{t}/data/"), len(rows_of(lake, t))) == (before, 4)


def test_many_rows_on_several_nodes(lake, t):
    lake.sql(f"CREATE TABLE glue.d.{t} PARTITION BY (p) AS SELECT n AS k, n % 3 AS p, n AS v FROM TABLE(generate_series(1, 300000)) g(n)")
    with lake.connect(autocommit=True) as connection, connection.cursor() as cursor:
        for seed in 1, 2:  # Such plans also distribute small writes.
            cursor.execute(f"SET roost_plan_seed = {seed}")
            assert cursor.execute(f"UPDATE glue.d.{t} SET v = v + 1, p = k % 2 WHERE k % 5 = 0") == 60000
        assert cursor.execute(f"DELETE FROM glue.d.{t} WHERE k % 7 = 0") == 300000 // 7
    rows = load(lake, t).scan().to_arrow().sort_by("k")
    assert rows["v"].to_pylist() == [k + 2 * (k % 5 == 0) for k in range(1, 300001) if k % 7]
    check_format(lake, t)


def test_earlier_specs_and_schemas(lake, t):
    create(lake, t)
    table = load(lake, t)
    with table.update_spec() as spec:
        spec.remove_field("p").add_field("k", BucketTransform(2), "half")
    with table.update_schema() as schema:
        schema.update_column("v", LongType()).rename_column("v", "cents").add_column("__op", StringType())
    lake.sql(f"INSERT INTO glue.d.{t} VALUES (7, 'a', 70, 'c'), (8, 'a', 80, 'c'), (9, 'a', 90, 'c')")
    assert change(lake, f"UPDATE glue.d.{t} SET cents = cents * 1000000000, __op = 'u' WHERE k IN (1, 5, 6, 7)") == 4
    assert change(lake, f"MERGE INTO glue.d.{t} t USING {SOURCE} ON t.k = s.k WHEN MATCHED THEN DELETE") == 3
    expected = [(1, "a", 10**10, "u"), (3, "b", 30, None), (5, None, 5 * 10**10, "u"), (6, None, 6 * 10**10, "u"),
                (7, "a", 7 * 10**10, "u"), (8, "a", 80, "c")]
    assert rows_of(lake, t) == expected
    check_format(lake, t)
    with load(lake, t).update_schema() as schema:
        schema.delete_column("p")
    assert change(lake, f"DELETE FROM glue.d.{t} WHERE k = 3") == 1
    assert ordered(lake.sql(f"SELECT * FROM glue.d.{t}")) == [(k, *rest) for k, _, *rest in expected if k != 3]


def rewrite_as_orc(table, rows):
    """Of the data file that was added last."""
    body, entry = io.BytesIO(), table.pending[-1][2]
    pyarrow.orc.write_table(table.arrow(rows, list(table.fields)), body)
    table.put(entry[100].partition(f"{table.key}/")[2], body.getvalue())
    entry |= {101: "ORC", 104: len(body.getvalue())}


@pytest.mark.parametrize("orc", [False, True])
def test_deletes_of_other_writers_stay(lake, t, orc):
    table, places = Upserts(lake.put, t), []
    for first in 0, 3:
        rows = [{ACCOUNT: n, BOOK: "x", REGION: 1, CENTS: n} for n in range(first, first + 3)]
        places += table.append(rows, 1)
        if orc:
            rewrite_as_orc(table, rows)
    table.commit()
    table.delete_keys([{ACCOUNT: 1}], [ACCOUNT], None)
    table.delete_places([places[2]])
    snapshot = table.commit()
    key = f"{table.key}/metadata/v{table.version}.metadata.json"
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=key)["Body"])
    lake.put(key, json.dumps(metadata | {"location": f"s3://lake/{table.key}", "default-spec-id": 1, "last-sequence-number": snapshot}))
    assert change(lake, f"UPDATE {table.name} SET account = 1, cents = -cents WHERE account < 4") == 2
    assert change(lake, f"DELETE FROM {table.name} WHERE account = 5") == 1
    assert lake.sql(f"SELECT account, cents FROM {table.name} ORDER BY 2") == ((1, -3), (1, 0), (4, 4))


def test_values_that_stay_are_copied_exactly(lake, t):
    """Berlin's clocks show 02:30 at both instants."""
    first, second = (datetime.datetime(2025, 10, 26, hour, 30, tzinfo=datetime.UTC) for hour in (0, 1))
    instant = pa.timestamp("us", "UTC")
    schema = pa.schema({"k": pa.int32(), "at": instant, "all": pa.list_(instant), "s": pa.struct({"at": instant, "n": pa.int32()}),
                        "clock": pa.time64("us"), "raw": pa.binary(), "x": pa.float64(), "m": pa.map_(pa.string(), pa.int32())})
    rows = [{"k": k, "at": at, "all": [first, second], "s": {"at": at, "n": k}, "clock": datetime.time(1, 2, 3, 4), "raw": b"\xff\x00",
             "x": 0.1 + k, "m": [("a", k)]} for k, at in enumerate([first, second, None, second])]
    table = lake.judges["glue"].create_table(f"d.{t}", schema)
    table.append(pa.Table.from_pylist(rows, schema))
    berlin = {"init_command": "SET time_zone = 'Europe/Berlin'"}
    assert change(lake, f"UPDATE glue.d.{t} SET k = k + 10 WHERE k < 3", **berlin) == 3
    assert change(lake, f"MERGE INTO glue.d.{t} t USING (SELECT 3 AS k UNION ALL SELECT 11) s ON s.k = t.k WHEN MATCHED AND s.k = 3 "
                        "THEN UPDATE SET `at` = '2025-01-01 01:00:00' WHEN MATCHED THEN UPDATE SET k = 11", **berlin) == 2
    expected = [rows[3] | {"at": datetime.datetime(2025, 1, 1, tzinfo=datetime.UTC)}, *(row | {"k": row["k"] + 10} for row in rows[:3])]
    assert load(lake, t).scan().to_arrow().sort_by("k").to_pylist() == expected


def test_caches_and_materialized_views_follow(lake, t):
    create(lake, t)
    report = f"SELECT p, sum(v) FROM glue.d.{t} WHERE k > 0 GROUP BY 1"
    lake.sql(f"CREATE MATERIALIZED VIEW own.{t} PARTITION BY p REFRESH DEFERRED MANUAL AS SELECT p, sum(v) s FROM glue.d.{t} GROUP BY 1")
    settings = {"init_command": "SET roost_scan_summaries = 'force', roost_scan_aggregation_rows = 1, enable_query_cache = true"}
    for statement, expected in (("DELETE FROM {} WHERE p IS NULL", [("a", "30"), ("b", "70")]),
                                ("DELETE FROM {} WHERE k = 1", [("a", "20"), ("b", "70")]),
                                ("UPDATE {} SET p = 'a' WHERE k = 3", [("a", "50"), ("b", "40")])):
        lake.sql(statement.format(f"glue.d.{t}"), **settings)
        answers = [lake.sql(report, **settings) for _ in range(3)]
        lake.sql(f"REFRESH MATERIALIZED VIEW own.{t} WITH SYNC MODE")
        for rows in *answers, lake.sql(f"SELECT * FROM own.{t}"):
            assert sorted((p, str(total)) for p, total in rows) == expected
    assert lake.scalar(f"SELECT count(*) FROM glue.d.{t}") == 3
    lake.sql(f"DROP MATERIALIZED VIEW own.{t}")


def test_athenas_dialect_and_a_source_in_another_catalog(lake, t):
    lake.sql(f"CREATE TABLE glue.d.{t} (k INT NOT NULL, v DECIMAL(9, 2))")
    lake.sql(f"CREATE TABLE own.{t} AS SELECT 1 AS k, 1.5 AS v UNION ALL SELECT 2, 2.5")
    merge = (f'MERGE INTO "glue"."d"."{t}" AS t USING default_catalog.own.{t} AS s ON t.k = s.k '
             "WHEN MATCHED THEN UPDATE SET v = t.v + s.v WHEN NOT MATCHED THEN INSERT (k, v) VALUES (s.k, s.v)")
    lake.wait("the current feature level", lambda: lake.rows("SHOW PROC '/feature_level'")[0]["State"] == "CURRENT")
    assert [change(lake, merge, init_command="SET sql_dialect = 'athena'") for _ in range(2)] == [2, 2]
    lake.refused(f"UPDATE glue.d.{t} SET k = NULL WHERE k = 1", "'k'", "null")
    assert rows_of(lake, t) == [(1, "3.00"), (2, "5.00")]


# == pruning ====================================================================================================
MONTHS = {"p": "concat('m', n % 36)", "month(p)": "CAST(date_add('2023-01-15', INTERVAL n % 36 MONTH) AS DATE)", "p ": "n % 36"}


@pytest.mark.parametrize(("layout", "on"), [*((layout, "t.k = s.k AND t.p = s.p") for layout in MONTHS),
                                            ("p", "t.k = s.k AND t.p = 'm7'"), ("p ", "t.id = s.id")])
def test_a_merge_reads_and_writes_one_of_36_partitions(lake, t, layout, on):
    """The bounds of k are alike in all files, and those of id are apart."""
    columns = f"n AS k, {MONTHS[layout]} AS p, n % 36 * 1000000 + n AS id"
    lake.sql(f"CREATE TABLE glue.d.{t} PARTITION BY {layout if '(' in layout else '(p)'} AS "
             f"SELECT {columns}, 0 AS v FROM TABLE(generate_series(0, 35999)) g(n)")
    lake.sql(f"CREATE TABLE glue.d.{t}_new AS SELECT {columns} FROM TABLE(generate_series(18007, 54006, 36)) g(n)")
    files = {f.file_path.removeprefix("s3:/"): f for f in live_files(load(lake, t))}
    assert change(lake, f"MERGE INTO proxied.d.{t} t USING glue.d.{t}_new s ON {on} WHEN MATCHED THEN UPDATE SET v = 1 "
                        "WHEN NOT MATCHED THEN INSERT VALUES (s.k, s.p, s.id, 2)") == 1000
    read = {r.path for r in lake.proxy.seen if r.path in files}
    written = {r.path for r in lake.proxy.seen if r.method == "PUT" and "/data/" in r.path}
    added = [f for f in live_files(load(lake, t)) if f.file_path.removeprefix("s3:/") not in files]
    assert (len(files), len(read), len(written)) == (36, 1, 2)
    assert [f.partition for f in added] == [files[read.pop()].partition] * 2
    assert lake.sql(f"SELECT v, count(*) FROM proxied.d.{t} GROUP BY 1 ORDER BY 1") == ((0, 35500), (1, 500), (2, 500))


# == other commits ==============================================================================================
UPSERT = ("MERGE INTO {} t USING (SELECT 7 AS k, 'a' AS p) s ON t.k = s.k AND t.p = s.p WHEN MATCHED THEN UPDATE SET v = v + 1 "
          "WHEN NOT MATCHED THEN INSERT VALUES (s.k, s.p, 1)")
INCREMENT = "UPDATE {} SET v = v + 1 WHERE p = 'a' AND k = 1"
RACES = [  # ours, the other, the isolation level, our attempts, and the sum of v in any case
    (INCREMENT, INCREMENT, "serializable", 2, 212),
    (INCREMENT, INCREMENT, "snapshot", 2, 212),
    (INCREMENT, "DELETE FROM {} WHERE k = 1", "snapshot", 1, 200),
    (INCREMENT, "UPDATE {} SET v = 0 WHERE k = 3", "serializable", 1, 181),
    (INCREMENT, "INSERT INTO {} VALUES (1, 'b', 100), (8, 'a', 100)", "serializable", 1, 411),
    (INCREMENT, "INSERT INTO {} VALUES (1, 'a', 100)", "serializable", 2, 312),
    (INCREMENT, "INSERT INTO {} VALUES (1, 'a', 100)", "snapshot", 1, 311),
    ("DELETE FROM {} WHERE k = 1", "INSERT OVERWRITE {0} SELECT * FROM {0}", "snapshot", 2, 200),
    (UPSERT, UPSERT, "serializable", 2, 212),
    (UPSERT.replace("7 AS k, 'a' AS p", "1 AS k, 'a' AS p UNION ALL SELECT 3, 'a'"),
     "INSERT INTO {} VALUES (3, 'b', 100)", "serializable", 1, 312),
    ("UPDATE {0} SET v = (SELECT count(*) FROM {0}) WHERE k = 1", "INSERT INTO {} VALUES (9, 'c', 0)", "serializable", 2, 207),
]


@pytest.mark.parametrize("race", RACES)
def test_a_conflict_runs_the_statement_again(lake, t, race):
    ours, other, level, count, total = race
    create(lake, t, f"PARTITION BY (p) PROPERTIES ('write.{ours.split()[0].lower()}.isolation-level' = '{level}')")
    attempts = overtake(lake, other.format(f"glue.d.{t}"))
    change(lake, ours.format(f"proxied.d.{t}"))
    assert (len(attempts), sum(v for _, _, v in rows_of(lake, t))) == (count, total)
    assert count == 1 or not keys_of(lake, f"glue/d/{t}/data/{attempts[0]}")


def test_a_rollback_or_a_new_column_is_a_conflict(lake, t):
    create(lake, t)
    first = load(lake, t).current_snapshot().snapshot_id
    lake.sql(f"UPDATE glue.d.{t} SET v = 100 WHERE k = 1")
    attempts = overtake(lake, lambda: load(lake, t).manage_snapshots().rollback_to_snapshot(first).commit(),
                        lambda: load(lake, t).update_schema().add_column("more", LongType()).commit())
    change(lake, INCREMENT.format(f"proxied.d.{t}"))
    assert (len(attempts), rows_of(lake, t)[0]) == (3, (1, "a", 11, None))


def test_concurrent_increments_are_all_counted(lake, t):
    create(lake, t, catalog="folder")
    threads = [threading.Thread(target=change, args=(lake, INCREMENT.format(f"folder.d.{t}"))) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert lake.sql(f"SELECT v FROM folder.d.{t} WHERE k = 1") == ((14,),)


def test_a_change_reads_the_current_snapshot(lake, t):
    create(lake, t)
    assert lake.scalar(f"SELECT sum(v) FROM proxied.d.{t}") == 210
    load(lake, t).append(pa.table({"k": pa.array([1], pa.int32()), "p": ["a"], "v": pa.array([5], pa.int32())}))
    assert change(lake, INCREMENT.format(f"proxied.d.{t}")) == 2
    assert lake.scalar(f"SELECT sum(v) FROM proxied.d.{t}") == 217


@pytest.mark.parametrize("stored", [True, False])
def test_an_unknown_outcome_is_not_repeated_and_keeps_its_files(lake, t, stored):
    """The commit gets an error. Either it is stored and an outage follows, or a conflicting commit takes its place."""
    def lose(request, body):
        if stored:
            lake.put(request.path.removeprefix("/lake/"), body)
            lake.proxy.rule = lambda later: setattr(later, "answer", (507, "InsufficientStorage"))
        else:
            lake.sql(INCREMENT.format(f"folder.d.{t}"))
        return 507, {}, b""

    def rule(request):
        if request.method == "PUT" and request.path.endswith(".metadata.json"):
            request.reply = lambda body: lose(request, body)
    create(lake, t, catalog="folder")
    lake.proxy.reset(rule)
    lake.refused(INCREMENT.format(f"proxied_folder.d.{t}"), "it is not known whether")
    written = {r.path.removeprefix("/lake/") for r in lake.proxy.seen if r.method == "PUT" and r.path.endswith(".parquet")}
    assert len(written) == 2
    assert written <= keys_of(lake, f"folder/d/{t}/data/")
    lake.sql(f"REFRESH EXTERNAL TABLE folder.d.{t}")
    assert lake.sql(f"SELECT v FROM folder.d.{t} WHERE k = 1") == ((11,),)


def test_a_killed_statement_commits_nothing(lake, t):
    create(lake, t)
    with lake.connect(autocommit=True) as connection:
        overtake(lake, lambda: [lake.sql(INCREMENT.format(f"glue.d.{t}")), lake.sql(f"KILL QUERY {connection.thread_id()}")])
        with pytest.raises(pymysql.MySQLError, match="1317"):
            connection.cursor().execute(INCREMENT.format(f"proxied.d.{t}"))
    assert rows_of(lake, t)[0] == (1, "a", 11)


@pytest.mark.long("faults")
def test_a_statement_outlasts_the_cn_that_writes_it(lake, t):
    create(lake, t)
    cns = ["cn0", "cn1"]
    attempts = overtake(lake, lambda: [[lake.kill(cn) for cn in cns], [lake.back(cn) for cn in cns]])
    assert change(lake, f"UPDATE proxied.d.{t} SET v = v + 1 WHERE k % 2 = 0") == 3
    lake.wait_alive()
    assert (bool(attempts), sum(v for _, _, v in rows_of(lake, t))) == (True, 213)
    check_format(lake, t)


# == refusals ===================================================================================================
def test_refusals_change_nothing(lake, t):
    create(lake, t, "PROPERTIES ('write.delete.mode' = 'copy-on-write')")
    load(lake, t).transaction().set_properties({"write.update.isolation-level": "none"}).commit_transaction()
    name, before = f"glue.d.{t}", keys_of(lake, f"glue/d/{t}/")
    merge = "MERGE INTO {} t USING (SELECT 1 AS k UNION ALL SELECT 1) s ON s.k = t.k WHEN MATCHED THEN DELETE"
    lake.refused(f"DELETE FROM {name}", 1235, "write.delete.mode", "copy-on-write")
    lake.refused(f"UPDATE {name} SET v = 1", 1235, "write.update.isolation-level")
    lake.refused(merge.format(name), "several source rows match")
    lake.refused(merge.format(f"{name}$files"), 1235)
    lake.refused(merge.format(f"{name} FOR VERSION AS OF 'main'"), "AS OF")
    lake.refused(f"DELETE FROM {name} PARTITION (a)", 1235, "PARTITION")
    lake.refused(merge.format(name), 1235, "transactions", init_command="BEGIN")
    lake.refused(f"DELETE FROM {name}_absent", 1146)
    assert keys_of(lake, f"glue/d/{t}/") == before


@pytest.mark.parametrize(("version", "reason"), [(1, "no delete files"), (3, "deletion vectors")])
def test_other_format_versions_are_refused(lake, t, version, reason):
    lake.sql(f"CREATE TABLE folder.d.{t} (k INT)")
    (key,) = (key for key in keys_of(lake, f"folder/d/{t}/") if key.endswith(".metadata.json"))
    lake.put(key, json.dumps(json.load(lake.s3.get_object(Bucket="lake", Key=key)["Body"]) | {"format-version": version}))
    lake.refused(f"DELETE FROM folder.d.{t}", 1235, reason)


def test_privileges_and_policies(lake, t):
    create(lake, t)
    name, user = f"glue.D.{t.upper()}", {"user": t}
    lake.sql(f"CREATE USER {t}")
    lake.refused(f"DELETE FROM {name}", 5203, **user)
    lake.sql(f"GRANT UPDATE ON TABLE d.{t} TO {t}", database="glue.d")
    lake.refused(f"DELETE FROM {name}", 5203, **user)
    lake.refused(f"UPDATE {name} SET v = 1 WHERE assert_true(k < 0, p)", "Could not process", **user)
    lake.sql(f"GRANT SELECT, DELETE ON TABLE d.{t} TO {t}", database="glue.d")
    lake.refused(UPSERT.format(name), 5203, **user)
    lake.sql(f"CREATE ROW ACCESS POLICY own.{t} AS (k INT) RETURNS BOOLEAN -> k < 4 OR is_role_in_session('root')")
    lake.sql(f"CREATE MASKING POLICY own.{t}_mask AS (v INT) RETURNS INT -> if(is_role_in_session('root'), v, 0)")
    lake.sql(f"ALTER TABLE glue.d.{t} ADD ROW ACCESS POLICY own.{t} ON (k)")
    lake.sql(f"ALTER TABLE glue.d.{t} MODIFY COLUMN v SET MASKING POLICY own.{t}_mask")
    for statement in ("UPDATE {} SET k = v", "UPDATE {} SET v = 1", "DELETE FROM {} WHERE v = 10"):
        lake.refused(statement.format(name), 1142, **user)
    assert change(lake, f"DELETE FROM {name} WHERE p = 'b'", **user) == 1
    assert change(lake, f"UPDATE {name} SET p = 'z'", **user) == 2
    assert rows_of(lake, t) == [(1, "z", 10), (2, "z", 20), (4, "b", 40), (5, None, 50), (6, None, 60)]


def test_a_mask_outlasts_renames_and_covers_the_copy_in_utc(lake, t):
    rows = pa.table({"note": ["none"], "born": pa.array([0], pa.timestamp("us", "UTC")), "team": ["closed"]})
    lake.judges["glue"].create_table(f"d.{t}", rows.schema).append(rows)
    name, user = f"glue.d.{t}", {"user": t, "init_command": "SET time_zone = 'Europe/Berlin'"}
    for statement in (f"CREATE USER {t}", f"GRANT SELECT, UPDATE ON TABLE d.{t} TO {t}",
                      f"CREATE MASKING POLICY default_catalog.own.{t} AS (v DATETIME, team STRING) RETURNS DATETIME -> "
                      "if(team = 'open' OR is_role_in_session('root'), v, NULL)",
                      f"ALTER TABLE {t} MODIFY COLUMN born SET MASKING POLICY default_catalog.own.{t} USING (born, team)"):
        lake.sql(statement, database="glue.d")
    guess = f"UPDATE {name} NATURAL JOIN (SELECT CAST('1970-01-01' AS DATETIME) AS __roost_utc1) s SET note = 'guessed'"
    lake.refused(guess, 1142, **user)
    load(lake, t).update_schema().rename_column("born", "birth").rename_column("team", "unit").commit()
    for statement in guess, f"UPDATE {name} SET unit = 'open'", f"UPDATE {name} SET birth = NULL":
        lake.refused(statement, 1142, **user)
    assert change(lake, f"UPDATE {name} SET note = concat(note, unit)", **user) == 1
    assert rows_of(lake, t) == [("noneclosed", datetime.datetime(1970, 1, 1), "closed")]
