"""A timestamptz stays an instant in a zone with daylight saving. The model is DuckDB on the same values in UTC."""
import collections
import datetime
import re
import zoneinfo

import duckdb
import pyarrow as pa
import pymysql
import pytest
from lake_fixture import Lake
from pyiceberg.transforms import DayTransform

ZONE = "America/New_York"
LOCAL = {"init_command": f"SET time_zone = '{ZONE}'", "database": "glue.d"}
INSTANT = pa.timestamp("us", "UTC")
SCHEMA = pa.schema({"k": pa.int64(), "t": INSTANT, "s": pa.struct({"t": INSTANT, "n": pa.int64()})})
# The clocks go back at 06:00 UTC, so 05:10 and 06:10 are both 01:10.
TIMES = ["04:50", "05:10", "05:50", "06:10", "06:10", "06:40", "07:20", None]


def at(time, day=2):
    return time and datetime.datetime.fromisoformat(f"2025-11-{day:02} {time}+00:00")


def rows_of(times):
    return [{"k": k, "t": at(time), "s": {"t": at(time), "n": k}} for k, time in enumerate(times)]


ROWS = {"a": rows_of(TIMES), "b": rows_of(["05:10", "05:50"])}


def create(lake, name, rows):
    lake.judges["glue"].create_table(f"d.{name}", SCHEMA).append(pa.Table.from_pylist(rows, SCHEMA))


def stored(lake, name):
    return lake.iceberg_table("glue", name).scan().to_arrow().sort_by("k").to_pylist()


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=1, cn=0) as lake:
        lake.sql("CREATE DATABASE own")
        for name, rows in ROWS.items():
            create(lake, name, rows)
        yield lake


@pytest.fixture(name="model", scope="module")
def duckdb_in_utc():
    duck = duckdb.connect()
    duck.sql("SET default_null_order = 'NULLS_FIRST_ON_ASC_LAST_ON_DESC'")
    naive = pa.schema({"k": pa.int64(), "t": pa.timestamp("us"), "s": pa.struct({"t": pa.timestamp("us"), "n": pa.int64()})})
    for name, rows in ROWS.items():
        duck.from_arrow(pa.Table.from_pylist(rows, naive)).create(name)
    return duck


def shown(value):
    if not isinstance(value, datetime.datetime):
        return value
    return value.replace(tzinfo=datetime.UTC).astimezone(zoneinfo.ZoneInfo(ZONE)).replace(tzinfo=None)


@pytest.mark.parametrize("query", [
    "SELECT a.k, b.k, a.t FROM a JOIN b USING (t)",
    "SELECT a.k, b.k FROM a LEFT JOIN b ON a.t > b.t",
    "SELECT a.k FROM a JOIN b ON a.s.t = b.t",
    "SELECT k FROM a WHERE t IN (SELECT t FROM b)",
    "SELECT k FROM a WHERE t NOT IN (SELECT t FROM b UNION ALL SELECT min(t) FROM a)",
    "SELECT k FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.t = a.t)",
    "SELECT k FROM a WHERE t > (SELECT coalesce(max(t), '1900-01-01') FROM b)",
    "SELECT k FROM a WHERE t > (SELECT max(t) FROM b) - INTERVAL 10 MINUTE",
    "SELECT a.k, b.k FROM a, b WHERE a.t BETWEEN b.t AND b.t + INTERVAL 30 MINUTE",
    "SELECT a.k, b.k FROM a LEFT JOIN b ON a.k = b.k WHERE a.t <= coalesce(b.t, '9999-12-31 23:59:59')",
    "SELECT t, count(*) FROM a GROUP BY t",
    "SELECT t, count(*) FROM a GROUP BY ROLLUP (t)",
    "SELECT count(DISTINCT t), min(t), max(t), max_by(k, t) FROM a WHERE k < 4",
    "SELECT DISTINCT t FROM a ORDER BY t DESC LIMIT 4",
    "SELECT t FROM a UNION SELECT t FROM b",
    "SELECT t FROM a EXCEPT SELECT t FROM b",
    "SELECT k, t FROM a UNION ALL SELECT k + 10, t FROM b ORDER BY 2, 1",
    "SELECT k, t FROM a ORDER BY t DESC, k LIMIT 4",
    "SELECT k, row_number() OVER (ORDER BY t, k), count(*) OVER (PARTITION BY t), lag(t) OVER (ORDER BY k) FROM a",
    "SELECT date_trunc('hour', t), count(*) FROM a GROUP BY 1 ORDER BY 1",
    "SELECT a.k, b.k FROM a JOIN b ON date_trunc('minute', a.t) = date_trunc('second', b.t)",
    "SELECT array_length(array_agg(DISTINCT t)), array_agg(DISTINCT t ORDER BY t)[4] FROM a WHERE t IS NOT NULL",
    ("WITH RECURSIVE h (t, n) AS (SELECT min(t), 0 FROM a UNION ALL SELECT t + INTERVAL 40 MINUTE, n + 1 FROM h WHERE n < 4) "
     "SELECT n, t, (SELECT count(*) FROM a WHERE a.t <= h.t) FROM h"),
    ("WITH RECURSIVE h (t) AS (SELECT t FROM b UNION SELECT a.t FROM a JOIN h ON a.t > h.t) SELECT t FROM h ORDER BY t"),
    "SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY t) = max(if(k = 3, t, NULL)), median(t) FROM a WHERE k > 0",
    "SELECT array_length(array_distinct(array_agg(t))) FROM a WHERE t IS NOT NULL",
    "SELECT DISTINCT ON (t) k FROM a ORDER BY t, k",
    "SELECT k, t + k * INTERVAL 10 MINUTE FROM a",
    "SELECT a.k, greatest(a.t, b.t) FROM a, b WHERE a.k < 7",
    ("WITH c AS (SELECT t AS u, count(*) AS n FROM a GROUP BY 1) SELECT c.n, d.u FROM c JOIN (SELECT max(u) AS u FROM c WHERE n = 2) d "
     "ON c.u >= d.u")])
def test_queries(lake, model, query):
    expected = [tuple(map(shown, row)) for row in model.sql(query).fetchall()]
    arrange = list if re.search(r"ORDER BY [^)]*$", query) else collections.Counter
    for _ in range(3):  # The last run has a cached plan.
        assert arrange(lake.sql(query, **LOCAL)) == arrange(expected)


@pytest.mark.parametrize("fallback", ["curdate() - INTERVAL 30 YEAR", "min(t) - INTERVAL 1 DAY", "min(date(t))",
                                      "str_to_date('1900', '%Y')"])
def test_a_watermark_with_a_computed_fallback(lake, fallback):
    query = f"SELECT k FROM a WHERE t > (SELECT coalesce(max(t), {fallback}) FROM b) ORDER BY k"
    assert lake.sql(query, **LOCAL) == ((3,), (4,), (5,), (6,))


def test_elapsed_time_and_local_times(lake):
    query = ("SELECT unix_timestamp(a.t), timestampdiff(MINUTE, b.t, a.t), convert_tz(a.t, @@time_zone, 'UTC') "
             "FROM a, b WHERE a.k = 3 AND b.k = 1")
    assert lake.sql(query, **LOCAL) == ((at("06:10").timestamp(), 20, at("06:10").replace(tzinfo=None)),)
    assert len(lake.sql("SELECT * FROM a", **LOCAL)[0]) == len(SCHEMA)


@pytest.mark.parametrize(("condition", "keys"), [
    ("t = '{}'", [1]), ("t > '{}'", [2, 3, 4, 5, 6]), ("TIMESTAMP '{}' >= t", [0, 1]), ("t IN ('{}', '2025-11-02 00:50:00')", [0, 1]),
    ("t BETWEEN '2025-11-01' AND '{}'", [0, 1])])
def test_a_repeated_literal_is_its_first_occurrence(lake, condition, keys):
    query = f"SELECT k FROM a WHERE {condition} ORDER BY k"
    for minute in range(3):  # These could leave a cached plan.
        lake.sql(query.format(f"2025-11-02 00:0{minute}:00"), **LOCAL)
    assert [k for (k,) in lake.sql(query.format("2025-11-02 01:10:00"), **LOCAL)] == keys


@pytest.mark.parametrize("zone", ["UTC", "+09:00", ZONE])
def test_epochs_and_offsets_do_not_depend_on_the_sessions_zone(lake, zone):
    session = {"database": "glue.d", "init_command": f"SET time_zone = '{zone}'"}
    assert lake.sql("SELECT extract(epoch FROM max(t)), epoch(min(t)) FROM a WHERE k IN (0, 3)", **session) == (
        (at("06:10").timestamp(), at("04:50").timestamp()),)
    for condition, keys in (("t > '2025-11-02T06:05:00Z'", [3, 4, 5, 6]), ("t IN ('2025-11-02 05:50:00+01:00')", [0]),
                            ("t BETWEEN '2025-11-02 07:00:00+01:00' AND '9999-12-31 23:59:59Z'", [3, 4, 5, 6])):
        assert [k for (k,) in lake.sql(f"SELECT k FROM a WHERE {condition} ORDER BY k", **session)] == keys, condition


@pytest.mark.parametrize("query", [
    "SELECT unix_timestamp(time_slice(t, INTERVAL 30 MINUTE)), count(*) FROM a GROUP BY time_slice(t, INTERVAL 30 MINUTE)",
    "SELECT unix_timestamp(time_slice(t, INTERVAL 1 HOUR)), unix_timestamp(time_slice(t, INTERVAL 45 SECOND)) FROM a",
    "SELECT unix_timestamp(time_slice(t, INTERVAL 30 MINUTE, CEIL)), count(*) FROM a GROUP BY time_slice(t, INTERVAL 30 MINUTE, CEIL)",
    "SELECT unix_timestamp(percentile_disc(t, 0.3)), unix_timestamp(percentile_cont(t, 0.3)) FROM a",
    "SELECT k FROM a WHERE t >= from_unixtime(1762063800)",
    "SELECT k FROM a WHERE t BETWEEN to_datetime(1762062600) AND from_unixtime(1762063800)",
    "SELECT a.k, b.k FROM a JOIN b ON a.t = from_unixtime(1762063800 + b.k)"])
def test_a_named_zone_gives_the_result_of_utc(lake, query):
    expected = collections.Counter(lake.sql(query, database="glue.d", init_command="SET time_zone = 'UTC'"))
    for _ in range(3):
        assert collections.Counter(lake.sql(query, **LOCAL)) == expected


def test_trinos_dialect_counts_elapsed_time(lake):
    session = {"database": "glue.d", "init_command": f"SET time_zone = '{ZONE}', sql_dialect = 'trino'"}
    query = ("SELECT date_diff('minute', b.t, a.t), to_unixtime(date_add('minute', 30, a.t)), to_unixtime(a.t - INTERVAL '1' HOUR), "
             "b.t > TIMESTAMP '2025-11-02 06:05:00 UTC' FROM a, b WHERE a.k = 3 AND b.k = 0")
    assert lake.sql(query, **session) == ((60, at("06:40").timestamp(), at("05:10").timestamp(), 0),)


@pytest.mark.parametrize(("time", "keys"), [
    ("from_iso8601_timestamp('2025-11-02T06:10:00Z')", [3, 4, 5, 6]),
    ("from_iso8601_timestamp('2025-11-02T01:10:00.0009-05:00')", [3, 4, 5, 6]),
    ("from_iso8601_timestamp('2025-11-02T05:20:00Z')", [2, 3, 4, 5, 6]),
    ("parse_datetime('02.11.2025 07:10 +0100', 'dd.MM.yyyy HH:mm Z')", [3, 4, 5, 6]),
    ("from_iso8601_timestamp(if(k < 9, '2025-11-02T06:10:00Z'))", [3, 4, 5, 6]),
    ("from_iso8601_timestamp(if(k < 9, '2025-11-02T02:00:00'))", [6])])
def test_trinos_parsed_times_are_compared_as_instants(lake, time, keys):
    session = {"database": "glue.d", "init_command": f"SET time_zone = '{ZONE}', sql_dialect = 'trino'"}
    for _ in range(3):
        assert [k for (k,) in lake.sql(f"SELECT k FROM a WHERE t >= {time} ORDER BY k", **session)] == keys


def test_an_hour_starts_on_the_local_clock(lake):
    query = "SELECT unix_timestamp(date_trunc('hour', t)) FROM a WHERE k = 0"
    assert lake.sql(query, database="glue.d", init_command="SET time_zone = 'Australia/Adelaide'") == ((at("04:30").timestamp(),),)


def test_trinos_dialect_compares_a_stored_nan_as_trino_does(lake):
    rows = pa.table({"x": [1.0, float("nan"), float("inf")], "y": [1.0, float("nan"), 2.0]})
    lake.judges["glue"].create_table("d.reals", rows.schema).append(rows)
    trino = {"init_command": "SET sql_dialect = 'trino'"}
    for table in ("glue.d.reals", "(SELECT * FROM glue.d.reals LIMIT 9) t"):
        assert lake.sql(f"SELECT count(*) FROM {table} WHERE x > 0", **trino) == ((2,),)
        assert lake.sql(f"SELECT max(y) FROM {table}", **trino) == ((2,),)


@pytest.mark.parametrize(("name", "statement"), [
    ("appended", "INSERT INTO {} SELECT * FROM a WHERE k > 1"),
    ("watermark", "INSERT INTO {0} SELECT * FROM a WHERE t > (SELECT max(t) FROM {0}) OR t IS NULL"),
    ("listed", "INSERT INTO {} (s, k, t) SELECT DISTINCT s, k, t FROM a WHERE k > 1 ORDER BY k LIMIT 9"),
    ("named", "INSERT INTO {} BY NAME SELECT s, t, k FROM a WHERE k > 1"),
    ("replaced", "INSERT OVERWRITE {0} SELECT * FROM {0} UNION ALL SELECT * FROM a WHERE k > 1"),
    ("merged", "MERGE INTO {} p USING a ON p.t = a.t WHEN MATCHED THEN UPDATE SET k = a.k "
               "WHEN NOT MATCHED THEN INSERT VALUES (a.k, a.t, a.s)")])
def test_copies(lake, name, statement):
    create(lake, name, ROWS["a"][:2])
    lake.sql(statement.format(name), **LOCAL)
    assert stored(lake, name) == ROWS["a"]


def test_changes(lake):
    create(lake, "changed", [row | {"t": None} for row in ROWS["a"]])
    lake.sql("UPDATE changed SET t = s.t", **LOCAL)
    assert stored(lake, "changed") == ROWS["a"]
    lake.sql("DELETE FROM changed WHERE t IN (SELECT t FROM b)", **LOCAL)
    lake.sql("INSERT INTO changed (k, t) VALUES (9, '2025-11-02 03:00:00')", **LOCAL)
    assert stored(lake, "changed") == [ROWS["a"][0], *ROWS["a"][3:], {"k": 9, "t": at("08:00"), "s": None}]


@pytest.mark.parametrize("zone", ["UTC", ZONE])
def test_create_table_as_keeps_the_type(lake, zone):
    name = f"created{len(zone)}"
    lake.sql(f"CREATE TABLE glue.d.{name} AS SELECT * FROM glue.d.a", init_command=f"SET time_zone = '{zone}'")
    assert stored(lake, name) == ROWS["a"]


def test_a_write_with_ties_keeps_the_instants(lake):
    query = "SELECT * FROM glue.d.a ORDER BY k FETCH FIRST 1000 ROWS WITH TIES"
    for write in "CREATE TABLE glue.d.tied AS", "INSERT OVERWRITE glue.d.tied":
        lake.sql(f"{write} {query}", **LOCAL)
        assert stored(lake, "tied") == ROWS["a"]


def test_create_table_as_can_store_local_times(lake):
    lake.sql("CREATE TABLE glue.d.clocks AS SELECT k, convert_tz(t, @@time_zone, @@time_zone) AS t FROM a", **LOCAL)
    assert [row["t"] for row in stored(lake, "clocks")] == [shown(at(time)) for time in TIMES]


def test_pruning(lake):
    table = lake.judges["glue"].create_table("d.daily", SCHEMA)
    table.update_spec().add_field("t", DayTransform(), "day").commit()
    lake.sql("INSERT INTO glue.d.daily (k, t) VALUES " + ", ".join(f"({day}, '2025-11-{day:02} 12:00:00')" for day in range(1, 21)))
    for query in ("SELECT t, count(*) FROM daily WHERE t >= '2025-11-19' GROUP BY t", "SELECT max(t) FROM daily",
                  "SELECT k FROM daily WHERE t >= '2025-11-19T00:00:00Z'",
                  "SELECT k FROM daily WHERE t = (SELECT max(t) FROM daily)",
                  "SELECT k FROM daily WHERE t >= date_trunc('day', (SELECT max(t) FROM daily))",
                  "SELECT x.k FROM daily x JOIN daily y ON x.t = y.t WHERE y.t >= '2025-11-19'"):
        files = re.findall(r"files=(\d+)/20", lake.explain(query, **LOCAL))
        assert files and all(int(n) <= 5 for n in files), (query, files)
    assert lake.sql("SELECT k FROM daily WHERE t = (SELECT max(t) FROM daily)", **LOCAL) == ((20,),)


def test_a_materialized_view_keeps_instants_apart(lake):
    query = "SELECT k % 2 AS odd, max(t) AS latest, count(DISTINCT t) AS n FROM glue.d.a WHERE k < 4 GROUP BY 1"
    lake.sql(f"CREATE MATERIALIZED VIEW own.latest REFRESH DEFERRED MANUAL AS {query}", init_command=LOCAL["init_command"])
    lake.sql("REFRESH MATERIALIZED VIEW own.latest WITH SYNC MODE")
    assert lake.sql("SELECT * FROM own.latest ORDER BY 1") == ((0, shown(at("05:50")), 2), (1, shown(at("06:10")), 2))


@pytest.mark.parametrize("zone", ["UTC", "+09:00", ZONE])
def test_a_sessions_zone_does_not_move_a_policy(lake, zone):
    name, session = f"guarded{len(zone)}", {"init_command": f"SET time_zone = '{zone}'"}
    create(lake, name, ROWS["a"])
    lake.sql(f"CREATE ROW ACCESS POLICY own.{name} AS (t DATETIME) RETURNS BOOLEAN -> t < '2025-11-02 06:30:00'")
    lake.sql(f"CREATE MASKING POLICY own.late_{name} AS (t DATETIME) RETURNS DATETIME -> "
             "if(t < '2025-11-02 05:00:00', CAST('2025-01-01' AS DATETIME), t)")
    lake.sql(f"ALTER TABLE glue.d.{name} ADD ROW ACCESS POLICY own.{name} ON (t)")
    lake.sql(f"ALTER TABLE glue.d.{name} MODIFY COLUMN t SET MASKING POLICY own.late_{name}")
    masked = datetime.datetime(2025, 1, 1, tzinfo=datetime.UTC)
    assert lake.sql(f"SELECT k, unix_timestamp(t) FROM glue.d.{name} ORDER BY k", **session) == tuple(
        (k, time.timestamp()) for k, time in enumerate([masked, *map(at, TIMES[1:5])]))


ISO = "from_iso8601_timestamp('2025-11-02T{}:00Z')"
TEXTS = "(VALUES " + ", ".join(f"({k}, '2025-11-02T{time}:00Z')" for k, time in enumerate(TIMES[:-1])) + ") v (k, x)"
LISTED = [f"({k}, {ISO.format(time)})" for k, time in enumerate(TIMES[:-1])]


@pytest.mark.parametrize(("dialect", "statement"), [
    ("trino", f"INSERT INTO # (k, t) SELECT k, from_iso8601_timestamp(x) FROM {TEXTS}"),
    ("trino", f"INSERT INTO # (k, t) WITH c AS (SELECT k, parse_datetime(x, 'yyyy-MM-dd''T''HH:mm:ssZ') t FROM {TEXTS}) SELECT * FROM c"),
    ("trino", f"INSERT INTO # (k, t) VALUES {', '.join(LISTED[1:])}, (0, TIMESTAMP '2025-11-02 00:50:00')"),
    ("trino", f"INSERT INTO # (k, t) VALUES {', '.join(LISTED * 3)}"),
    ("trino", f"MERGE INTO # p USING {TEXTS} ON p.k = v.k WHEN NOT MATCHED THEN INSERT (k, t) VALUES (v.k, from_iso8601_timestamp(x))"),
    ("trino", "INSERT INTO # (k, t) SELECT k, from_unixtime(to_unixtime(t)) FROM a WHERE k < 7"),
    ("starrocks", "INSERT INTO # (k, t) SELECT k, from_unixtime(unix_timestamp(t)) FROM a WHERE k < 7"),
    ("starrocks", f"INSERT INTO # (k, t) SELECT k, if(k < 9, convert_tz(left(x, 19), 'UTC', @@time_zone), NULL) FROM {TEXTS}")],
    ids=range(8))
def test_a_converted_time_is_written_as_its_instant(lake, request, dialect, statement):
    name = f"converted{request.node.callspec.id}"
    create(lake, name, [])
    lake.sql(statement.replace("#", name), database="glue.d", init_command=f"SET time_zone = '{ZONE}', sql_dialect = '{dialect}'")
    assert {(row["k"], row["t"]) for row in stored(lake, name)} == set(enumerate(map(at, TIMES[:-1])))


@pytest.fixture(name="arrays", scope="module")
def table_with_arrays(lake):
    schema = pa.schema({"k": pa.int64(), "l": pa.list_(INSTANT), "m": pa.map_(pa.string(), INSTANT)})
    rows = [{"k": k, "l": list(map(at, times)), "m": {"x": at(times[0])}}
            for k, times in enumerate([["06:10", "05:50", "05:10"], ["05:10", "05:50", "05:10"]])]
    lake.judges["glue"].create_table("d.arrays", schema).append(pa.Table.from_pylist(rows, schema))


@pytest.mark.usefixtures("arrays")
@pytest.mark.parametrize(("dialect", "query"), [
    ("starrocks", "SELECT k, unix_timestamp(l[1]), unix_timestamp(element_at(m, 'x')), l[1] > l[2] FROM arrays"),
    ("starrocks", "SELECT k, unix_timestamp(array_max(l)), array_length(array_distinct(l)), minute(array_sort(l)[3]) FROM arrays"),
    ("starrocks", "SELECT r.k, a.k, array_position(l, t) FROM arrays r JOIN a ON array_contains(l, t)"),
    ("starrocks", "SELECT x.k, y.k FROM arrays x JOIN arrays y ON x.l = y.l"),
    ("starrocks", "SELECT unix_timestamp(e), count(*) FROM arrays, unnest(l) u (e) GROUP BY e"),
    ("starrocks", "SELECT c.k, a.k FROM (SELECT DISTINCT k, e FROM arrays LEFT JOIN unnest(l) u (e) ON true) c JOIN a ON e = t"),
    ("trino", "SELECT k, to_unixtime(l[1]), to_unixtime(e) FROM arrays CROSS JOIN UNNEST(l) AS u (e)")], ids=range(7))
def test_the_elements_of_an_array_are_instants(lake, dialect, query):
    def rows(zone):
        return collections.Counter(lake.sql(query, database="glue.d", init_command=f"SET time_zone = '{zone}', sql_dialect = '{dialect}'"))
    assert rows(ZONE) == rows("UTC")


def test_a_text_that_does_not_parse_names_its_column(lake):
    with pytest.raises(pymysql.MySQLError, match="for column t:"):
        lake.sql("INSERT INTO glue.d.a (k, t) SELECT 1, from_iso8601_timestamp('soon')",
                 init_command=f"SET time_zone = '{ZONE}', sql_dialect = 'trino'")
