"""Compaction, manifest merging and sort orders of Iceberg tables. PyIceberg reads what Roost has written."""
import collections
import datetime
import decimal
import io
import json
import uuid

import pyarrow as pa
import pyarrow.parquet
import pymysql
import pytest
from iceberg_checks import change, check_format, create, keys_of, live_files, load, overtake, proxied_lake, rows_of
from pyiceberg.manifest import DataFileContent
from pyiceberg.table.sorting import NullOrder, SortDirection
from pyiceberg.transforms import BucketTransform
from upsert_table import ACCOUNT, BOOK, CENTS, REGION, Upserts

COMPACT = "ALTER TABLE {} EXECUTE rewrite_data_files()"


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with proxied_lake() as lake:
        yield lake


@pytest.fixture(name="t")
def table_name(lake):
    lake.proxy.reset()
    return f"t{uuid.uuid4().hex[:8]}"


def fragment(lake, t, more="PARTITION BY (p)"):
    """Each of the three partitions gets two data files and a delete file."""
    create(lake, t, more)
    lake.sql(f"UPDATE glue.d.{t} SET v = v + 1 WHERE k % 2 = 0")
    return rows_of(lake, t)


def layout(lake, t):
    """The numbers of data files and of delete files."""
    counts = collections.Counter(f.content == DataFileContent.DATA for f in live_files(load(lake, t)))
    return counts[True], counts[False]


def columns_of_files(lake, t, column):
    bodies = [lake.s3.get_object(Bucket="lake", Key=f.file_path.split("/", 3)[3])["Body"].read()
              for f in live_files(load(lake, t)) if f.content == DataFileContent.DATA]
    return [pyarrow.parquet.read_table(io.BytesIO(body))[column].to_pylist() for body in bodies]


@pytest.mark.parametrize("statement", [COMPACT, "OPTIMIZE {} REWRITE DATA USING BIN_PACK"])
def test_each_partition_becomes_one_file(lake, t, statement):
    rows, before = fragment(lake, t), load(lake, t).current_snapshot()
    assert change(lake, statement.format(f"glue.d.{t}")) == 6
    assert (rows_of(lake, t), layout(lake, t)) == (rows, (3, 0))
    check_format(lake, t)
    table = load(lake, t)
    snapshot = table.current_snapshot()
    assert (snapshot.summary.operation.value, snapshot.summary["removed-delete-files"]) == ("replace", "3")
    assert {e.sequence_number for m in snapshot.manifests(table.io) for e in m.fetch_manifest_entry(table.io)} == {before.sequence_number}
    assert change(lake, statement.format(f"glue.d.{t}")) == 0
    assert load(lake, t).current_snapshot() == snapshot


def test_a_condition_chooses_whole_partitions(lake, t):
    lake.sql(f"CREATE TABLE glue.d.{t} (day DATE, p STRING, v INT) PARTITION BY month(day), p")
    for day in 1, 20:
        lake.sql(f"INSERT INTO glue.d.{t} VALUES " + ", ".join(f"('2026-0{m}-{day:02}', '{p}', 1)" for m in (1, 2) for p in "ab"))
    rows = rows_of(lake, t)
    for where, rewritten in ("day > '2026-03-01'", 0), ("day = '2026-01-20' AND upper(p) = 'A'", 2), ("month(day) = 2", 4):
        assert change(lake, f"OPTIMIZE {t} REWRITE DATA USING BIN_PACK WHERE {where}", database="glue.d") == rewritten
    assert (rows_of(lake, t), layout(lake, t)) == (rows, (5, 0))


def test_batches_and_sizes(lake, t):
    rows, call = fragment(lake, t), f"ALTER TABLE glue.d.{t} EXECUTE rewrite_data_files"
    assert change(lake, f"{call}('batch_size' = 1)") == 6
    assert len(load(lake, t).snapshots()) == 2 + 3
    assert change(lake, f"{call}(rewrite_all = true) WHERE p IS NULL") == 1
    lake.sql(f"INSERT INTO glue.d.{t} VALUES (7, 'a', 70)")
    assert change(lake, f"{call}(min_file_size_bytes = 10)") == 0
    assert (rows_of(lake, t), layout(lake, t)) == ([*rows, (7, "a", 70)], (4, 0))


def test_the_deletes_that_an_overwrite_leaves_are_removed(lake, t):
    rows = fragment(lake, t)
    lake.sql(f"INSERT OVERWRITE glue.d.{t} SELECT * FROM glue.d.{t}")
    assert change(lake, COMPACT.format(f"glue.d.{t}")) == 0
    assert (rows_of(lake, t), layout(lake, t)) == (rows, (3, 0))


def test_files_of_an_earlier_spec_move_to_the_current_one(lake, t):
    rows = fragment(lake, t)
    with load(lake, t).update_spec() as spec:
        spec.remove_field("p").add_field("k", BucketTransform(2), "half")
    lake.sql(COMPACT.format(f"glue.d.{t}"))
    assert (rows_of(lake, t), [f.spec_id for f in live_files(load(lake, t))]) == (rows, [1, 1])
    check_format(lake, t)


def test_values_are_copied_exactly(lake, t):
    """Berlin's clocks show 02:30 at both instants."""
    first, second = (datetime.datetime(2025, 10, 26, hour, 30, tzinfo=datetime.UTC) for hour in (0, 1))
    instant = pa.timestamp("us", "UTC")
    rows = pa.table({
        "k": [1, 2], "at": pa.array([first, second], instant), "all": pa.array([[second, None], None], pa.list_(instant)),
        "s": pa.array([{"at": second, "n": None}, None], pa.struct({"at": instant, "n": pa.int32()})),
        "clock": [datetime.time(1, 2, 3, 4), None], "raw": [b"\xff\x00", b""], "x": [float("inf"), 1e-310], "text": ["a\0 ", "é" * 70000],
        "m": pa.array([[("a", 1)], []], pa.map_(pa.string(), pa.int32())), "day": pa.array([-800000, 3000000], pa.date32()),
        "local": pa.array([-70 * 10**15, 3 * 10**17], pa.timestamp("us")), "far": pa.array([-70 * 10**15, 3 * 10**17], instant),
        "amount": pa.array([decimal.Decimal("9" * 36 + ".99"), None], pa.decimal128(38, 2))})
    table = lake.judges["glue"].create_table(f"d.{t}", rows.schema, properties={"write.metadata.metrics.default": "none"})
    for at in 0, 1:
        table.append(rows.slice(at, 1))
    lake.sql(f"ALTER TABLE glue.d.{t} SET ('write.metadata.metrics.default' = 'full')")
    before = table.scan().to_arrow().sort_by("k")
    assert change(lake, COMPACT.format(f"glue.d.{t}"), init_command="SET time_zone = 'Europe/Berlin'") == 2
    after = load(lake, t).scan().to_arrow().sort_by("k")
    assert [name for name in rows.column_names if not after[name].cast(before[name].type).equals(before[name])] == []


# == other commits ==============================================================================================
@pytest.mark.long("variants", cases="INSERT|UPDATE")
@pytest.mark.parametrize(("other", "attempts", "total"), [
    ("INSERT INTO {} VALUES (7, 'a', 100)", 1, 313), ("DELETE FROM {} WHERE k = 1", 2, 203),
    ("UPDATE {} SET v = 0 WHERE k = 2", 2, 192), ("INSERT OVERWRITE {} VALUES (1, 'a', 0)", 2, 182), (COMPACT, 1, 213)])
def test_no_concurrent_change_is_lost(lake, t, other, attempts, total):
    fragment(lake, t)
    seen = overtake(lake, other.format(f"glue.d.{t}"))
    lake.sql(COMPACT.format(f"proxied.d.{t}"))
    assert (len(seen), sum(v for _, _, v in rows_of(lake, t)), layout(lake, t)[1]) == (attempts, total, 0)
    assert bool(keys_of(lake, f"glue/d/{t}/data/{seen[0]}")) == other.startswith("INSERT INTO")


@pytest.mark.parametrize(("ours", "total"), [("DELETE FROM {} WHERE k = 1", 203), ("INSERT OVERWRITE {} VALUES (1, 'a', 0)", 182)])
def test_a_compaction_fails_no_write(lake, t, ours, total):
    fragment(lake, t)
    overtake(lake, COMPACT.format(f"glue.d.{t}"))
    lake.sql(ours.format(f"proxied.d.{t}"))
    assert sum(v for _, _, v in rows_of(lake, t)) == total


def commit_for_writers(lake, table):
    """Completes the metadata, which Upserts writes only for readers."""
    snapshot = table.commit()
    key = f"{table.key}/metadata/v{table.version}.metadata.json"
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=key)["Body"])
    for one in metadata["snapshots"]:
        one["sequence-number"] = one["snapshot-id"]
    lake.put(key, json.dumps(metadata | {"default-spec-id": 1, "last-sequence-number": snapshot, "table-uuid": table.key}))


@pytest.mark.parametrize(("region", "scope", "attempts"), [(1, 1, 1), (1, None, 1), (None, None, 1), (None, 1, 2)])
def test_equality_deletes_still_apply(lake, t, region, scope, attempts):
    """A file without a region moves to a partition, whose concurrent deletes were not meant for it."""
    table = Upserts(lake.put, t)
    table.append([{ACCOUNT: n, BOOK: "x", REGION: 1, CENTS: n} for n in range(5)], region)
    commit_for_writers(lake, table)
    table.delete_keys([{ACCOUNT: 1}], [ACCOUNT], None)
    table.append([{ACCOUNT: 1, BOOK: "x", REGION: 1, CENTS: 100}], region)
    commit_for_writers(lake, table)
    seen = overtake(lake, lambda: [table.delete_keys([{ACCOUNT: 2}], [ACCOUNT], scope), commit_for_writers(lake, table)])
    lake.sql(COMPACT.format(f"proxied_folder.d.{t}"))
    assert sorted(lake.sql(f"SELECT account, cents FROM {table.name}")) == sorted((r[ACCOUNT], r[CENTS]) for r in table.live.values())
    assert len(seen) == attempts
    assert lake.sql(f"SELECT content, count(*) FROM folder.d.`{t}$files` GROUP BY 1 ORDER BY 1") == ((0, 1), (2, 1))[:3 - attempts]


def test_a_killed_compaction_commits_nothing(lake, t):
    fragment(lake, t)
    with lake.connect(autocommit=True) as connection:
        overtake(lake, f"KILL QUERY {connection.thread_id()}")
        with pytest.raises(pymysql.MySQLError, match="1317"):
            connection.cursor().execute(COMPACT.format(f"proxied.d.{t}"))
    assert layout(lake, t) == (6, 3)


# == refusals ===================================================================================================
def test_bad_input_changes_nothing(lake, t):
    fragment(lake, t)
    call, before = f"ALTER TABLE glue.d.{t} EXECUTE rewrite_data_files", keys_of(lake, f"glue/d/{t}/")
    for rest, word in (("(speed = 1)", "batch_size"), ("(batch_size = -1)", "positive"), ("(rewrite_all = 'maybe')", "true or false"),
                       ("() WHERE v = 1", "partition columns"), ("() WHERE p IN (SELECT 'a')", "subquery"), ("() WHERE no(p)", "no")):
        lake.refused(call + rest, word)
    lake.refused(f"OPTIMIZE glue.d.{t} REWRITE DATA USING SORT", 1064)
    lake.refused(f"ALTER TABLE glue.d.{t} COMPACT", 1235, "rewrite_data_files")
    lake.refused(COMPACT.format(f"glue.d.{t}$files"), 1235)
    assert keys_of(lake, f"glue/d/{t}/") == before


@pytest.mark.parametrize(("old", "new"), [('"format-version":2', '"format-version":3'), ('"timestamp"', '"timestamp_ns"')])
def test_a_table_that_cannot_be_copied_exactly_is_refused(lake, t, old, new):
    lake.sql(f"CREATE TABLE folder.d.{t} (at DATETIME)")
    key = f"folder/d/{t}/metadata/v1.metadata.json"
    lake.put(key, lake.s3.get_object(Bucket="lake", Key=key)["Body"].read().decode().replace(old, new))
    lake.refused(COMPACT.format(f"folder.d.{t}"), 1235, "cannot compact")


def test_privileges_and_policies(lake, t):
    rows, statement = fragment(lake, t), COMPACT.format(f"glue.d.{t}")
    lake.sql(f"CREATE USER {t}")
    lake.sql(f"GRANT INSERT, UPDATE, DELETE ON TABLE d.{t} TO {t}", database="glue.d")
    lake.refused(statement, 5203, user=t)
    lake.sql(f"GRANT ALTER ON TABLE d.{t} TO {t}", database="glue.d")
    assert change(lake, f"{statement} WHERE p = 'a'", user=t) == 2
    lake.sql(f"CREATE ROW ACCESS POLICY own.{t} AS (k INT) RETURNS BOOLEAN -> k < 4")
    lake.sql(f"CREATE MASKING POLICY own.{t}_mask AS (v INT) RETURNS INT -> 0")
    lake.sql(f"ALTER TABLE glue.d.{t} ADD ROW ACCESS POLICY own.{t} ON (k)")
    lake.sql(f"ALTER TABLE glue.d.{t} MODIFY COLUMN v SET MASKING POLICY own.{t}_mask")
    lake.refused(statement, 1142, user=t)
    assert change(lake, f"{statement} WHERE p = 'b' OR p IS NULL") == 4
    assert sorted(tuple(row.values()) for row in load(lake, t).scan().to_arrow().to_pylist()) == rows


def test_a_condition_cannot_test_a_masked_column(lake, t):
    """The number of rewritten files would show whether a value exists."""
    fragment(lake, t)
    lake.sql(f"CREATE USER {t}")
    lake.sql(f"GRANT SELECT, ALTER ON TABLE d.{t} TO {t}", database="glue.d")
    lake.sql(f"CREATE MASKING POLICY own.{t} AS (p STRING) RETURNS STRING -> '*'")
    lake.sql(f"ALTER TABLE glue.d.{t} MODIFY COLUMN p SET MASKING POLICY own.{t}")
    lake.refused(COMPACT.format(f"glue.d.{t}") + " WHERE p = 'a'", 1142, user=t)
    assert change(lake, COMPACT.format(f"glue.d.{t}"), user=t) == 6


# == commits ====================================================================================================
def test_delete_manifests_are_merged(lake, t):
    lake.sql(f"CREATE TABLE glue.d.{t} PARTITION BY (p) PROPERTIES ('commit.manifest.min-count-to-merge' = '4') AS "
             "SELECT n AS k, n % 2 AS p, 0 AS v FROM TABLE(generate_series(1, 20)) g(n)")
    for k in range(1, 7):
        lake.sql(f"UPDATE glue.d.{t} SET v = 1 WHERE k = {k}")
    assert lake.scalar(f"SELECT count(*) FROM glue.d.`{t}$manifests`") <= 4
    assert sorted(rows_of(lake, t)) == [(k, k % 2, int(k < 7)) for k in range(1, 21)]
    assert len(load(lake, t).inspect.entries()) == 2 + 2 * 6
    check_format(lake, t)


@pytest.mark.parametrize("hint", ["9", "2", "500", "text"])
def test_a_folder_table_is_current_whatever_its_hint(lake, t, hint):
    lake.sql(f"CREATE TABLE folder.d.{t} AS SELECT 1 AS k")
    body = lake.s3.get_object(Bucket="lake", Key=f"folder/d/{t}/metadata/v2.metadata.json")["Body"].read()
    for version in range(3, 22):
        lake.put(f"folder/d/{t}/metadata/v{version}.metadata.json", body)
    lake.put(f"folder/d/{t}/metadata/version-hint.text", hint)
    lake.sql(f"INSERT INTO folder.d.{t} VALUES (2)")
    lake.sql(f"INSERT INTO proxied_folder.d.{t} VALUES (3)")
    assert lake.iceberg_table("folder", t).metadata_location.endswith("/v23.metadata.json")
    assert not [r.path for r in lake.proxy.seen if "list-type" in r.path and "metadata%2F&" in f"{r.path}&"]


# == sort orders ================================================================================================
@pytest.mark.parametrize("more", ["", "PARTITION BY (p)"])
def test_writes_and_compaction_follow_the_sort_order(lake, t, more):
    rows = "SELECT n * 7919 % 1000 AS k, n % 2 AS p, -n AS v FROM TABLE(generate_series(1, 1000)) g(n)"
    lake.sql(f"CREATE TABLE glue.d.{t} {more} ORDER BY (K) AS {rows}")
    (field,) = load(lake, t).sort_order().fields
    assert (field.source_id, field.direction, field.null_order) == (1, SortDirection.ASC, NullOrder.NULLS_LAST)
    for statement in f"INSERT INTO {{}} {rows}", "UPDATE {} SET k = -k WHERE k % 3 = 0", COMPACT:
        lake.sql(statement.format(f"glue.d.{t}"))
        assert all(keys == sorted(keys) for keys in columns_of_files(lake, t, "k"))
    lake.sql(f"ALTER TABLE glue.d.{t} ORDER BY (v, k)")
    lake.sql(f"ALTER TABLE glue.d.{t} EXECUTE rewrite_data_files(rewrite_all = true)")
    assert all(values == sorted(values) for values in columns_of_files(lake, t, "v"))
    assert "ORDER BY (`v`, `k`)" in lake.sql(f"SHOW CREATE TABLE glue.d.{t}")[0][1]
    assert [field.source_id for field in load(lake, t).sort_order().fields] == [3, 1]


def test_an_invalid_sort_order_is_refused(lake, t):
    lake.refused(f"CREATE TABLE glue.d.{t} (k INT, a ARRAY<INT>) ORDER BY (a)", "nested")
    create(lake, t)
    lake.refused(f"ALTER TABLE glue.d.{t} ORDER BY (absent)", "no such column")
    lake.refused(f"ALTER TABLE glue.d.{t} ORDER BY (k, K)", "twice")


# == in the background ==========================================================================================
def test_only_a_table_with_the_property_is_maintained(lake, t):
    for name in f"{t}_plain", t:
        create(lake, name, "PROPERTIES ('history.expire.max-snapshot-age-ms' = '1')")
        for k in range(1, 4):
            lake.sql(f"UPDATE glue.d.{name} SET v = 0 WHERE k = {k}")
    lake.refused(f"ALTER TABLE glue.d.{t} SET ('roost.maintenance.enabled' = 'yes')", "true false")
    lake.sql(f"ALTER TABLE glue.d.{t} SET ('roost.maintenance.enabled' = 'true')")
    lake.wait("the table is compacted and its snapshots expire", lambda: layout(lake, t) == (1, 0) and len(load(lake, t).snapshots()) <= 2)
    assert rows_of(lake, t) == rows_of(lake, f"{t}_plain")
    assert (layout(lake, f"{t}_plain"), len(load(lake, f"{t}_plain").snapshots())) == ((4, 3), 4)


def test_background_expiry_keeps_the_rows_of_yesterday(lake, t):
    """The table was last written a month ago, and is emptied by mistake today."""
    create(lake, t, catalog="folder")
    lake.sql(f"DELETE FROM folder.d.{t} WHERE k = 1")
    key = f"folder/d/{t}/metadata/v3.metadata.json"
    metadata = json.load(lake.s3.get_object(Bucket="lake", Key=key)["Body"])
    for entry in *metadata["snapshots"], *metadata["snapshot-log"]:
        entry["timestamp-ms"] -= 30 * 86_400_000
    lake.put(key, json.dumps(metadata))
    lake.sql(f"TRUNCATE TABLE folder.d.{t}")
    lake.sql(f"ALTER TABLE folder.d.{t} SET ('roost.maintenance.enabled' = 'true')")
    lake.wait("the first snapshot expires", lambda: len(lake.iceberg_table("folder", t).snapshots()) < 3)
    lake.sql(f"ALTER TABLE folder.d.{t} EXECUTE rollback_to_timestamp(now() - INTERVAL 1 DAY)")
    assert sorted(lake.iceberg_table("folder", t).scan().to_arrow()["k"].to_pylist()) == [2, 3, 4, 5, 6]
