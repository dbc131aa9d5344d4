"""A text with an offset is written to a timestamptz, and compared with one, as its instant. PyIceberg reads the files."""
import datetime
import itertools
import zoneinfo

import pyarrow as pa
import pytest
from adbc_driver_flightsql import dbapi
from engine_fixture import free_ports
from interfaces import mysql_connector
from lake_fixture import Lake, properties
from pyiceberg.transforms import DayTransform

ZONE = "America/New_York"
INSTANT = pa.timestamp("us", "UTC")
SCHEMA = pa.schema({"k": pa.int64(), "t": INSTANT, "s": pa.struct({"t": INSTANT, "clock": pa.timestamp("us")}),
                    "l": pa.list_(INSTANT), "m": pa.map_(pa.string(), INSTANT)})
# In New York, the second and third are both 01:10.
TEXTS = ["2025-07-02T06:10:00Z", "2025-11-02T05:10:00.123456789Z", "2025-11-02 01:10:00-05:00", "2025-07-02 01:10:00+0530",
         "2025-07-02 06:10:00"]
ROWS = ", ".join(f"({k}, '{text}')" for k, text in enumerate(TEXTS))
SOURCE = f"(VALUES {ROWS}) v (k, x)"
NUMBERS = itertools.count()


@pytest.fixture(name="lake", scope="module")
def running_lake():
    port, = free_ports(1)
    with Lake(be=1, cn=0, fe_conf=f"arrow_flight_port = {port}\n") as lake:
        lake.flight = f"grpc://127.0.0.1:{port}"
        lake.put("texts.csv", "".join(f"{k},{text}\n" for k, text in enumerate(TEXTS)).encode())
        lake.put("zoned.csv", "".join(f"{k},{text}\n" for k, text in enumerate(TEXTS[:4])).encode())
        yield lake


@pytest.fixture(name="table")
def empty_table(lake):
    table = lake.judges["glue"].create_table(f"d.t{next(NUMBERS)}", SCHEMA)
    table.update_spec().add_field("t", DayTransform(), "day").commit()
    return table


def write(lake, table, statements, zone=ZONE, settings=""):
    for statement in statements.replace("#", table.name()[-1]).split(";"):
        lake.sql(statement, database="glue.d", init_command=f"SET time_zone = '{zone}'{settings}")


def zone_named(zone):
    return datetime.datetime.strptime(zone, "%z").tzinfo if zone[0] == "+" else zoneinfo.ZoneInfo(zone)


def instants(zone=ZONE):
    own = zone_named(zone)
    times = map(datetime.datetime.fromisoformat, TEXTS)
    return {k: time.replace(tzinfo=time.tzinfo or own).astimezone(datetime.UTC) for k, time in enumerate(times)}


def stored(table, value=lambda row: row["t"]):
    return {row["k"]: value(row) for row in table.refresh().scan().to_arrow().to_pylist()}


KEYS = f"INSERT INTO # (k) SELECT k FROM {SOURCE}"
CHOICE = "CASE k " + " ".join(f"WHEN {k} THEN '{text}'" for k, text in enumerate(TEXTS)) + " END"
WRITES = {
    "single": ";".join(f"INSERT INTO # (k, t) VALUES ({k}, '{text}')" for k, text in enumerate(TEXTS)),
    "short": f"INSERT INTO # (k, t) VALUES {ROWS}",
    "long": f"INSERT INTO # (k, t) VALUES {', '.join([ROWS] * 20)}",
    "mixed": f"INSERT INTO # (k, t) VALUES {ROWS}, (4, CAST('{TEXTS[4]}' AS DATETIME)), (4, 20250702061000)",
    "distinct": f"INSERT OVERWRITE # (t, k) SELECT DISTINCT x, k FROM {SOURCE}",
    "by name": f"INSERT INTO # BY NAME SELECT x AS t, k FROM {SOURCE}",
    "json": f"INSERT INTO # (k, t) SELECT k, json_query(json_object('x', x), '$.x') FROM {SOURCE}",
    "update": f"{KEYS};UPDATE # SET t = {CHOICE}",
    "coalesce": f"{KEYS};UPDATE # SET t = coalesce(t, {CHOICE})",
    "coalesce literal": KEYS + "".join(f";UPDATE # SET t = coalesce(t, '{text}') WHERE k = {k}" for k, text in enumerate(TEXTS)),
    "greatest": f"INSERT INTO # (k, t) SELECT k, '2020-01-01' FROM {SOURCE}" + "".join(
        f";UPDATE # SET t = greatest(t, '{text}') WHERE k = {k}" for k, text in enumerate(TEXTS)),
    "union": "INSERT INTO # (k, t) SELECT k, t FROM # " + "".join(f" UNION ALL SELECT {k}, '{text}'" for k, text in enumerate(TEXTS)),
    "merge": (f"{KEYS} WHERE k < 2;MERGE INTO # p USING {SOURCE} ON p.k = v.k WHEN MATCHED THEN UPDATE SET t = x "
              "WHEN NOT MATCHED THEN INSERT (k, t) VALUES (v.k, x)"),
}


@pytest.mark.long("variants", cases=r".*\+09:00")
@pytest.mark.parametrize("zone", [ZONE, "+09:00"])
@pytest.mark.parametrize("way", WRITES)
def test_statements(lake, table, way, zone):
    write(lake, table, WRITES[way], zone)
    assert stored(table) == instants(zone)
    assert {task.file.partition[0] for task in table.scan().plan_files()} >= {t.timestamp() // 86400 for t in instants(zone).values()}


@pytest.mark.long("variants", cases="UTC")
@pytest.mark.parametrize(("way", "settings"), [
    ("merge", "enable_insert_strict = false"), ("short", "sql_dialect = 'trino'"), ("long", "sql_mode = 'STANDARD_SQL'"),
    ("coalesce literal", "sql_mode = 'STANDARD_SQL'"), ("union", "sql_mode = 'STANDARD_SQL'")])
@pytest.mark.parametrize("zone", [ZONE, "UTC"])
def test_modes(lake, table, way, settings, zone):
    write(lake, table, WRITES[way], zone, f", {settings}")
    assert stored(table) == instants(zone)


@pytest.mark.parametrize("zone", [ZONE, "UTC"])
@pytest.mark.parametrize("statement", [
    f"SELECT k, row(x, x), [x], map{{'a': x}} FROM {SOURCE}",
    f"SELECT k, json_object('t', x, 'clock', x), concat('[\"', x, '\"]'), json_object('a', x) FROM {SOURCE}",
    "VALUES " + ", ".join(f"({k}, row('{x}', '{x}'), ['{x}'], map{{'a': '{x}'}})" for k, x in enumerate(TEXTS))], ids=range(3))
def test_nested_members(lake, table, statement, zone):
    write(lake, table, f"INSERT INTO # (k, s, l, m) {statement}", zone)
    assert stored(table, lambda row: {row["s"]["t"], row["l"][0], row["m"][0][1]}) == {k: {t} for k, t in instants(zone).items()}
    assert stored(table, lambda row: row["s"]["clock"])[2] == datetime.datetime.fromisoformat("2025-11-02 01:10")


@pytest.mark.parametrize("name", ["texts.csv", "zoned.csv"])
def test_files(lake, table, name):
    options = {"path": f"s3://lake/{name}", "format": "csv", "csv.column_separator": ","}
    write(lake, table, f"INSERT INTO # (k, t) SELECT * FROM FILES({properties(options | lake.keys)})")
    assert stored(table) == {k: t for k, t in instants().items() if k < 4 or name != "zoned.csv"}


def test_flight_parameters(lake, table):
    with dbapi.connect(lake.flight, {"username": "root", "password": ""}, autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute(f"SET time_zone = '{ZONE}'")
        cursor.fetchall()
        cursor.executemany(f"INSERT INTO glue.d.{table.name()[-1]} (k, t) VALUES (?, ?)", pa.table({"k": range(len(TEXTS)), "t": TEXTS}))
    assert stored(table) == instants()


@pytest.mark.parametrize("cast", ["CAST({} AS timestamp with time zone)", "TRY_CAST({} AS timestamp(6) with time zone)"], ids=["3", "6"])
def test_trinos_cast(lake, table, cast):
    texts = ["'2025-11-02 01:10:00 -05:00'", "'2025-11-02 06:10:00 UTC'", "'2025-11-02 01:10:00'"]
    listed = ", ".join(f"({k}, {cast.format(text)})" for k, text in enumerate(texts))
    rows = ", ".join(f"({k + 3}, {text})" for k, text in enumerate(texts))
    selected = f"SELECT k, {cast.format('x')} FROM (VALUES {rows}) v (k, x)"
    write(lake, table, f"INSERT INTO # (k, t) VALUES {listed};INSERT INTO # (k, t) {selected}", settings=", sql_dialect = 'trino'")
    write(lake, table, f"UPDATE # SET t = {cast.format('t')}", settings=", sql_dialect = 'trino'")
    assert stored(table, lambda row: f"{row['t']:%R}") == dict(enumerate(["06:10", "06:10", "05:10"] * 2))
    assert lake.sql(f"SELECT k FROM glue.d.{table.name()[-1]} WHERE t = {cast.format(texts[0])} ORDER BY k",
                    init_command=f"SET time_zone = '{ZONE}', sql_dialect = 'trino'") == ((0,), (1,), (3,), (4,))


@pytest.mark.parametrize(("column", "value"), [("t", "'soon'"), ("t", "'2025-13-01T00:00:00Z'"), ("l", "['soon']"), ("l", "'soon'")])
def test_an_invalid_text_fails(lake, table, column, value):
    for rows in (f"VALUES ({value})", f"VALUES ({value}), (NULL)", f"SELECT {value}"):
        lake.refused(f"INSERT INTO glue.d.{table.name()[-1]} ({column}) {rows}", f"Incorrect value for column {column}",
                     init_command=f"SET time_zone = '{ZONE}'")


def test_zone_names(lake, table):
    texts = {"2026-03-01 10:00:00 America/New_York": "15:00", "2026-07-01 12:30:00 America/Lima": "17:30",
             "2026-03-01 10:00:00 UTC": "10:00", "2026-07-01 14:00:00.5 america/new_york": "18:00",
             "2026-07-01 3:00:00 PM Europe/Berlin": "13:00", "2026-03-01T10:00:00+01:00[Europe/Paris]": "09:00",
             "2026-03-01 10:00:00 -0600 CST": "16:00"}
    rows = ", ".join(f"({k}, '{text}', ['{text}'])" for k, text in enumerate(texts))
    write(lake, table, f"INSERT INTO # (k, t, l) VALUES {rows}", "Asia/Tokyo")
    assert stored(table, lambda row: {f"{row['t']:%R}", f"{row['l'][0]:%R}"}) == {k: {utc} for k, utc in enumerate(texts.values())}
    name = f"glue.d.{table.name()[-1]}"
    assert lake.sql(f"SELECT k FROM {name} WHERE t = '{next(iter(texts))}'") == ((0,),)
    for suffix in "CST", "Europe/Nowhere":
        lake.refused(f"INSERT INTO {name} (t) VALUES ('2026-03-01 10:00:00 {suffix}')", "Incorrect value for column t")


@pytest.fixture(name="days", scope="module")
def one_row_a_day(lake):
    table = lake.judges["glue"].create_table("d.days", SCHEMA)
    table.update_spec().add_field("t", DayTransform(), "day").commit()
    rows = "(1, '2026-03-01 10:00:00Z'), (2, '2026-03-05 10:00:00Z'), (3, '2026-03-09 10:00:00Z')"
    write(lake, table, f"INSERT INTO # (k, t, s, l) SELECT k, x, row(x, x), [x] FROM (VALUES {rows}) v (k, x)")
    return "glue.d.days"


@pytest.mark.parametrize("query", [
    "# WHERE t = {}", "# WHERE {} >= t", "# WHERE t IN ({}, NULL)", "# WHERE t BETWEEN '2026-01-01' AND {}",
    "# WHERE nullif(t, {}) IS NULL", "# WHERE t IN (SELECT {})", "# WHERE t = (SELECT {})", "# WHERE t IN (trim({}), NULL)",
    "# WHERE k = 1 AND trim({}) IN (SELECT t FROM #)", "# WHERE t BETWEEN concat({}, '') AND concat('', {})",
    "#, (SELECT {} AS z) p WHERE t = z", "# JOIN (VALUES ({}), ('none')) p (z) ON z = t",
    "(SELECT k, max(t) AS t FROM # GROUP BY k) g WHERE t = trim({})", "# WHERE coalesce(t, now()) = trim({})",
    "#, (SELECT {} AS z) p WHERE nullif(t, z) IS NULL", "# WHERE k = 1 AND if(k > 5, t, {}) = t", "# WHERE t + INTERVAL 0 DAY = {}",
    "# WHERE months_add(t, 0) IN ({}, NULL)", "# WHERE date_trunc('hour', t) = trim({})", "# WHERE CAST(t AS DATETIME) = trim({})",
    "# WHERE timestampdiff(SECOND, t, {}) = 0", "# WHERE seconds_diff(trim({}), t) = 0", "# WHERE array_contains(l, {})",
    "# WHERE coalesce(t, '9999-12-31T00:00:00Z') <= {}", "# WHERE if(k < 5, t, '2020-01-01') <= trim({})",
    "# WHERE date_diff('second', t, {}) = 0", "# WHERE array_position(l, trim({})) = 1", "# WHERE s.t = trim({})"])
def test_the_zone_of_a_compared_string(lake, days, query):
    query = "SELECT k FROM " + query.replace("#", days)
    for zone in "+00:00", "+08:00", ZONE:
        session = {"init_command": f"SET time_zone = '{zone}'"}
        local = datetime.datetime(2026, 3, 1, 10, tzinfo=datetime.UTC).astimezone(zone_named(zone))
        for text in f"{local:%F %T}", "2026-03-01T10:00:00Z", "2026-03-01 11:00:00+01:00", "2026-03-01 04:00:00 America/Chicago":
            assert lake.sql(query.replace("{}", f"'{text}'"), **session) == ((1,),), (zone, text)
        lake.refused(query.replace("{}", "'2026-03-01 04:00:00 CST'"), "a region's name", **session)


@pytest.mark.parametrize("zone", ["+08:00", ZONE])
def test_members_meet_a_string_column(lake, zone):
    schema = SCHEMA.append(pa.field("z", pa.string())).append(pa.field("other", pa.struct({"t": pa.timestamp("us"), "clock": INSTANT})))
    table = lake.judges["glue"].create_table(f"d.t{next(NUMBERS)}", schema)
    write(lake, table, f"INSERT INTO # SELECT k, x, row(x, x), [x], map{{'a': x}}, x, row(x, x) FROM {SOURCE} WHERE k = 3")
    for member in "l[1]", "m['a']", "s.t", "array_max(l)", "x", "s.clock", "other.t", "other.clock":
        query = f"SELECT k FROM glue.d.{table.name()[-1]}, unnest(l) u (x) WHERE {member} = z"
        assert lake.sql(query, init_command=f"SET time_zone = '{zone}'") == ((3,),), member


@pytest.mark.parametrize("choice", ["coalesce(t, '9999-12-31')", "greatest(t, '2020-01-01')", "coalesce(t, z)", "coalesce(t, trim(z))"])
@pytest.mark.parametrize("zone", ["+00:00", "+08:00"])
def test_a_choice_meets_an_offset_whatever_ran_before(lake, days, choice, zone):
    query = f"SELECT k FROM {days}, (SELECT '9999-12-31' AS z) p WHERE {choice} > '{{}}' ORDER BY k"
    session = {"init_command": f"SET time_zone = '{zone}'"}
    for second in range(5):
        assert lake.sql(query.format(f"2026-03-07T09:00:0{second}"), **session) == ((3,),)
    for text in "2026-03-05T09:00:00Z", "2026-03-05T17:00:00+08:00", "2026-03-05T11:00:00+02:00":
        assert lake.sql(query.format(text), **session) == ((2,), (3,)), text


@pytest.mark.parametrize("text", ["9999-12-31", "2026-03-31 Total", "2026-03-31 11:59 PM"])
def test_a_choice_returns_its_literal_as_it_is(lake, days, text):
    for query in f"SELECT if(k > 1, t, '{text}') FROM {days} WHERE k = 1", f"SELECT t FROM {days} WHERE k = 0 UNION ALL SELECT '{text}'":
        assert lake.sql(query, init_command=f"SET time_zone = '{ZONE}'") == ((text,),)


@pytest.mark.parametrize(("text", "condition"), [
    ("2026-03-31 expected", "c <> 'open'"), ("2026-03-05T09:00:00Z", "c BETWEEN '2026-03-05T00:00:00' AND '2026-03-05T23:59:59'"),
    ("2026-03-05T09:00:00Z", "c = CAST('2026-03-05 09:00:00' AS DATETIME)")])
def test_a_choice_of_any_string_stays_text(lake, days, text, condition):
    query = f"SELECT k FROM (SELECT k, if(k > 1, t, trim('{text}')) AS c FROM {days}) v WHERE k = 1 AND {condition}"
    assert lake.sql(query, init_command="SET time_zone = '+08:00'") == ((1,),)


def test_a_difference_from_an_offset_counts_elapsed_time(lake, days):
    later = "'2026-03-09T05:00:00-05:00'"
    query = f"SELECT timestampdiff(HOUR, t, {later}), hours_diff({later}, t), date_diff('hour', {later}, t) FROM {days} WHERE k = 2"
    for zone in "+00:00", "+08:00", ZONE:
        assert lake.sql(query, init_command=f"SET time_zone = '{zone}'") == ((96, 96, 96),), zone


@pytest.mark.parametrize("time", ["convert_tz(t, '+08:00', '+01:00')", "max_by(CAST('2026-03-01 11:00:00' AS DATETIME), t)"])
def test_a_time_of_another_zone_ignores_an_offset(lake, days, time):
    query = f"SELECT k FROM {days} GROUP BY k, t HAVING k = 1 AND {time} = '2026-03-01 11:00:00+01:00'"
    assert lake.sql(query, init_command="SET time_zone = '+08:00'") == ((1,),)


@pytest.mark.parametrize("condition", ["n IN (z, t)", "n BETWEEN z AND t"])
def test_a_local_time_ignores_an_offset_although_its_list_has_an_instant(lake, days, condition):
    values = "SELECT CAST('2026-03-01 11:00:00' AS DATETIME) AS n, trim('2026-03-01 11:00:00+01:00') AS z"
    assert lake.sql(f"SELECT k FROM {days}, ({values}) v WHERE k = 1 AND {condition}", init_command="SET time_zone = '+08:00'") == ((1,),)


@pytest.mark.parametrize("zone", ["+00:00", ZONE])
@pytest.mark.parametrize("query", ["# WHERE t >= concat('2026-03-', '08{}')", "# WHERE t >= (SELECT '2026-03-08{}')",
                                   "#, (SELECT '2026-03-08{}' AS z) p WHERE t >= z"])
def test_a_computed_string_prunes(lake, days, zone, query):
    for suffix in "", "T00:00:00+02:00":
        plan = lake.explain("SELECT k FROM " + query.replace("#", days).format(suffix), init_command=f"SET time_zone = '{zone}'")
        assert "files=1/" in plan


def test_the_zone_of_a_parameter(lake, days):
    query = f"SELECT k FROM {days} WHERE t = %s"
    options = {"host": "127.0.0.1", "port": lake.query_port, "user": "root", "time_zone": "+08:00", "use_pure": True, "ssl_disabled": True}
    with mysql_connector().connect(**options) as connection, connection.cursor(prepared=True) as cursor:
        for text in ["2026-03-01 18:00:00"] * 8 + ["2026-03-01T10:00:00Z"] * 8:
            cursor.execute(query, (text,))
            assert cursor.fetchall() == [(1,)], text


@pytest.mark.parametrize("body", [
    "t < '2026-03-01T12:00:00+02:00'", "t < '2026-03-01 04:00:00 America/Chicago'", "t < (SELECT max(z) FROM own.cutoff)",
    "t < concat('2026-03-01T', '12:00:00+02:00')", "coalesce(t, '2020-01-01') < '2026-03-01T10:00:00Z'",
    "least(t, '2026-03-01T12:00:00+02:00') = t", "date_diff('second', '2026-03-01T12:00:00+02:00', t) > 0"])
def test_a_policy_reads_a_string_alike_in_every_zone(lake, table, body):
    name = table.name()[-1]
    write(lake, table, "INSERT INTO # (k, t) VALUES (1, '2026-03-01 09:00:00Z'), (2, '2026-03-01 11:00:00Z')")
    lake.sql("CREATE DATABASE IF NOT EXISTS own")
    lake.sql("CREATE TABLE IF NOT EXISTS own.cutoff AS SELECT '2026-03-01T12:00:00+02:00' AS z")
    lake.sql(f"CREATE ROW ACCESS POLICY own.{name} AS (t DATETIME) RETURNS BOOLEAN -> {body}")
    lake.sql(f"ALTER TABLE glue.d.{name} ADD ROW ACCESS POLICY own.{name} ON (t)")
    for zone in "UTC", "+00:00", "+08:00", "-08:00", ZONE:
        session = {"init_command": f"SET time_zone = '{zone}'"}
        for condition in "true", "t > '2026-01-01T00:00:00+01:00'":
            assert lake.sql(f"SELECT k FROM glue.d.{name} WHERE {condition}", **session) == ((1,),), zone
        lake.refused(f"INSERT INTO glue.d.{name} (t) VALUES ('2026-03-01 10:30:00Z')", "1142", **session)
        lake.refused(f"UPDATE glue.d.{name} SET t = '2026-03-01 10:30:00Z'", "1142", **session)
    write(lake, table, "UPDATE # SET t = '2026-03-01 09:30:00Z'", "UTC")


def test_a_masked_instant_keeps_its_zone(lake, table):
    name = table.name()[-1]
    write(lake, table, "INSERT INTO # (k, t) VALUES (1, '2026-03-01 09:00:00Z')")
    lake.sql("CREATE DATABASE IF NOT EXISTS own")
    lake.sql("CREATE MASKING POLICY own.past AS (t DATETIME) RETURNS DATETIME -> least(t, '2026-03-01T10:00:00+02:00')")
    lake.sql(f"ALTER TABLE glue.d.{name} MODIFY COLUMN t SET MASKING POLICY own.past")
    for zone in "UTC", "+08:00", ZONE:
        query = f"SELECT k FROM glue.d.{name} WHERE t = trim('2026-03-01 09:00:00+01:00')"
        assert lake.sql(query, init_command=f"SET time_zone = '{zone}'") == ((1,),), zone


def test_a_view_that_dropped_offsets_at_level_20_becomes_stale():
    with Lake(be=1, cn=0, hive=False, fe_conf="roost_feature_level_hold = 20\n") as lake:
        table = lake.judges["glue"].create_table("d.held", pa.schema({"t": INSTANT, "z": pa.string()}))
        table.append(pa.table({"t": pa.array([instants()[3]], INSTANT), "z": [TEXTS[3]]}))
        query = "SELECT count(*) AS n FROM glue.d.held WHERE t = z"
        for statement in ("CREATE DATABASE own", f"CREATE MATERIALIZED VIEW own.v REFRESH DEFERRED MANUAL AS {query}",
                          "REFRESH MATERIALIZED VIEW own.v WITH SYNC MODE"):
            lake.sql(statement)
        assert lake.sql(query) == ((0,),)
        lake.sql("ADMIN SET FRONTEND CONFIG ('roost_feature_level_hold' = '0')")
        lake.wait("the level rises", lambda: lake.sql("SELECT count(*) FROM glue.d.held WHERE t = trim(z)") == ((1,),))
        assert lake.sql(query) == ((1,),)
        lake.sql("REFRESH MATERIALIZED VIEW own.v WITH SYNC MODE")
        assert lake.sql("SELECT n FROM own.v") == ((1,),)


def test_several_unnested_arrays(lake, table):
    write(lake, table, f"INSERT INTO # (k, l) VALUES (1, ['{TEXTS[1]}', '{TEXTS[2]}'])")
    query = f"SELECT n, unix_timestamp(a), unix_timestamp(b) FROM glue.d.{table.name()[-1]}, unnest(l, [1, 2, 3], l) u (a, n, b) ORDER BY n"
    first, second = (int(instants()[k].timestamp()) for k in (1, 2))
    assert lake.sql(query, init_command=f"SET time_zone = '{ZONE}'") == ((1, first, first), (2, second, second), (3, None, None))
