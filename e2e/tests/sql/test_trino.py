"""sql_dialect = 'trino' gives Trino's rows. Its answers to the cases in testdata are recorded by `python test_trino.py`."""
import contextlib
import datetime
import decimal
import itertools
import json
import pathlib
import re
import subprocess

import pymysql
import pytest

import trino_cases
from engine_fixture import BUILD, REPO, Engine

CASES = pathlib.Path(__file__).parents[1] / "testdata" / "trino.sql"
EXPRESSIONS = trino_cases.cases()
PARTS = 6
ANSWERS = trino_cases.EXPRESSIONS.with_suffix(".jsonl")
DIFFERENCES = {line for line in CASES.with_name("trino_differences.txt").read_text().splitlines() if not line.startswith("#")}
TRINO = {"init_command": "SET sql_dialect = 'trino'"}
ATHENA = {"init_command": "SET sql_dialect = 'athena'"}


def ask_trino(queries):
    jars = subprocess.check_output([REPO / "e2e/tools/drivers", "trino"], text=True).strip() + "/trino"
    said = subprocess.check_output(["java", "-Dfile.encoding=UTF-8", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                                    "-cp", f"{jars}/classes:{jars}/*", "Judge"],
                                   input=queries, text=True)
    return "".join(line + "\n" for line in said.splitlines() if line.startswith(("[", "null")))  # the JVM warns there too


def like(got, want):
    """Our value in the form of Trino's, where the two are equal."""
    if isinstance(want, list | dict) and isinstance(got, str):
        got = json.loads(re.sub(r"([{,])(-?[\d.]+):", r'\1"\2":', got))
    if isinstance(want, list) and isinstance(got, list | tuple | dict) and len(got) == len(want):
        return list(map(like, got.values() if isinstance(got, dict) else got, want))
    with contextlib.suppress(TypeError, ValueError, AttributeError):
        if isinstance(got, datetime.datetime) and ":" in want and got == datetime.datetime.fromisoformat(want.removesuffix(" UTC")):
            return want
        if isinstance(got, float | decimal.Decimal) and float(got) == pytest.approx(want, rel=1e-12):
            return want
    return got.hex() if isinstance(got, bytes) else str(got) if isinstance(got, datetime.date) else got


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.mark.parametrize("line", range(len(CASES.read_text().splitlines())))
def test_the_rows_are_trinos(engine, line):
    want = json.loads(CASES.with_suffix(".jsonl").read_text().splitlines()[line])
    assert like(engine.sql(CASES.read_text().splitlines()[line], **TRINO), want) == want


def differing(cursor, query, group, answers):
    """Where Trino fails, both NULL and an error agree with it."""
    try:
        cursor.execute(query(group))
    except pymysql.MySQLError:
        if len(group) > 1:
            return {text for case in group for text in differing(cursor, query, [case], answers)}
        return {group[0].text} if answers[group[0].text] else set()
    return {case.text for case, got in zip(group, cursor.fetchone(), strict=True)
            if not trino_cases.is_same(got, (answers[case.text] or [[None]])[0][0])}


@pytest.mark.parametrize("part", range(PARTS))
def test_expressions_have_trinos_values_on_constants_and_on_columns(engine, part):
    answers = {case.text: json.loads(line, parse_float=decimal.Decimal)
               for case, line in zip(EXPRESSIONS, ANSWERS.read_text().splitlines(), strict=True)}
    cases, found = [case for case in EXPRESSIONS if case.line % PARTS == part], set()

    def query_of(case):
        return case.text if case.has_table else str(case.line), answers[case.text] is None
    with engine.connect(**TRINO) as connection, connection.cursor() as cursor:
        for _, together in itertools.groupby(sorted(cases, key=query_of), query_of):
            group = list(together)
            found |= differing(cursor, trino_cases.on_constants, group, answers)
            if group := [case for case in group if case.values and not case.has_table]:
                found |= differing(cursor, trino_cases.on_columns, group, answers)
    assert found == DIFFERENCES & {case.text for case in cases}


def test_casts_of_a_partition_column_prune(engine):
    engine.sql("CREATE TABLE d.days (p VARCHAR(10) NOT NULL, n INT) PARTITION BY (p) PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.days VALUES ('2026-10-01', 1), ('2026-11-01', 2)")
    for day in ("CAST(p AS date)", "TRY_CAST(p AS timestamp)", "date_parse(substr(p, 1, 7), '%Y-%m')"):
        assert "partitions=1/2" in str(engine.sql(f"EXPLAIN SELECT n FROM d.days WHERE {day} >= DATE '2026-11-01'", **TRINO))
    for condition in ("p >= CAST(DATE '2026-10-31' + INTERVAL '1' DAY AS varchar(10))", "substr(p, 6, 2) = CAST(10 + 1 AS varchar(2))",
                      "p >= CAST(date_add('day', 1, DATE '2026-10-31') AS varchar)"):
        assert "partitions=1/2" in str(engine.sql(f"EXPLAIN SELECT n FROM d.days WHERE {condition}", **TRINO))


def test_a_rounded_timestamp_prunes_and_finds_the_rows_before_midnight(engine):
    engine.sql("CREATE TABLE d.times (t DATETIME NOT NULL) PARTITION BY date_trunc('month', t) PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.times VALUES ('2026-10-05'), ('2026-11-30 23:59:59.9994'), ('2026-11-30 23:59:59.9996'), ('2026-12-05')")
    for condition, partitions, rows in (("{} >= TIMESTAMP '2026-12-01 00:00:00'", 2, 2), ("{} >= DATE '2026-12-02'", 1, 1),
                                        ("{} < DATE '2026-12-01'", 2, 2), ("date({}) = DATE '2026-12-01'", 2, 1),
                                        ("date_format({}, '%Y-%m') = '2026-10'", 1, 1)):
        query = "SELECT t FROM d.times WHERE " + condition.format("CAST(t AS timestamp)")
        assert len(engine.sql(query, **TRINO)) == rows
        assert f"partitions={partitions}/3" in str(engine.sql(f"EXPLAIN {query}", **TRINO))


@pytest.mark.parametrize(("query", "row"), [
    ("CAST(n AS char), CAST(date(s) AS char), CAST(s AS char) {}", ("65", "2026-01-02", "2")),
    ("format('%c %d', n, n > 0) {}", ("A 1",)),
    ("array_join(ARRAY[n, NULL, n], (SELECT '-')) {}", ("65-65",)),
    ("array_join(array_agg(s), max(s)) {}", ("2026-01-02",)),
    ("TRY(day(CAST(s AS date))), count(TRY_CAST(s AS date)) {} GROUP BY CAST(s AS date)", (2, 1)),
    ("day(CAST(s AS date)) {} GROUP BY TRY_CAST(s AS date) ORDER BY CAST(s AS date)", (2,)),
    ("cardinality(" + "map_concat(" * 12 + "map(ARRAY[0], ARRAY[s])" + ", map(ARRAY[n], ARRAY[s]))" * 12 + ") {}", (2,)),
])
def test_expressions_beyond_the_recorded_ones(engine, query, row):
    assert engine.sql("SELECT " + query.format("FROM (VALUES (65, '2026-01-02')) t(n, s)"), **TRINO) == (row,)


def test_a_zone_in_a_text_is_converted_to_the_sessions(engine):
    assert engine.sql("SELECT hour(CAST(s AS timestamp with time zone)), hour(CAST(s AS timestamp)), "
                      "hour(parse_datetime(s, 'yyyy-MM-dd HH:mm ZZ')) FROM (VALUES '2026-07-01 03:00 -05:00') t(s)",
                      init_command="SET sql_dialect = 'trino', time_zone = 'Europe/Berlin'") == ((10, 3, 10),)


def test_a_failed_cast_can_be_an_error_outside_try(engine):
    options = {"init_command": "SET sql_dialect = 'trino', sql_mode = 'ALLOW_THROW_EXCEPTION'"}
    for call in ("CAST(s AS date)", "CAST(s AS timestamp)", "CAST(s AS double)", "date_parse(s, '%Y')"):
        with pytest.raises(pymysql.MySQLError, match="Incorrect .* value: '01/02/26'"):
            engine.sql(f"SELECT {call} FROM (VALUES '01/02/26') t(s)", **options)
    assert engine.sql("SELECT TRY_CAST(s AS date) FROM (VALUES '01/02/26') t(s)", **options) == ((None,),)


def test_a_number_with_a_point_is_a_double_in_athena(engine):
    query = "SELECT 12345 / 100.0, 12345 / DECIMAL '100.0', 0.1 + 0.2 = 0.3, 7 / 2, '\\'"
    tenths = decimal.Decimal("123.5")
    assert engine.sql(query, **TRINO) == ((tenths, tenths, 1, 3, "\\"),)
    assert engine.sql(query, **ATHENA) == ((123.45, tenths, 0, 3, "\\"),)
    engine.sql(f"CREATE VIEW d.of_athena AS {query}", **ATHENA)
    assert engine.sql("SELECT * FROM d.of_athena") == engine.sql(query, **ATHENA)


def test_an_earlier_feature_level_calls_no_new_function():
    with Engine(fe_conf="roost_feature_level_hold = 19") as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t PROPERTIES ('replication_num' = '1') AS SELECT '2026-01-02' s, CAST(1 AS DECIMAL(9, 2)) n")
        query = "SELECT CAST(s AS date), trim(s), n / 3 FROM d.t"
        assert e.sql(query, **TRINO) == ((datetime.date(2026, 1, 2), "2026-01-02", decimal.Decimal("0.33")),)
        e.sql(f"CREATE VIEW d.v AS {query}", **TRINO)
        assert not re.search("trino_(for|trim)", e.sql("SHOW CREATE VIEW d.v")[0][1])
        with pytest.raises(pymysql.MySQLError, match="feature level 20"):
            e.sql("SET sql_dialect = 'athena'")


def test_statements_around_queries_and_parameters_of_drivers(engine):
    odd = "a\\' OR 1 -- ;\n\\"
    with engine.connect(database="d", client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS) as connection, connection.cursor() as c:
        c.execute("SET sql_dialect = 'trino'; SELECT 7 / 2, ';\\' s")
        assert c.nextset() and c.fetchall() == ((3, ";\\"),) and [d[0] for d in c.description] == ["_col0", "s"]
        c.execute('CREATE TABLE "t" PROPERTIES ("replication_num" = "1") AS SELECT x, \'\' s FROM UNNEST(sequence(1, 3)) u(x)')
        c.execute('INSERT INTO "t" ("x", s) VALUES (9 / 2, %s)', [odd])
        c.execute('UPDATE t SET "x" = x / 2 * 2, s = s || \'\' WHERE "x" / 2 = 1')
        c.execute("CREATE VIEW v AS SELECT x / 2 AS half, count(*) n, max(s) s FROM D.T GROUP BY x / 2")
        c.execute("SET @odd = %s, sql_dialect = 'starrocks', roost_plan_seed = 1", [odd])
        c.execute("SELECT *, s = @odd AND s = %s FROM v ORDER BY 1", [odd])
        assert c.fetchall() == ((0, 1, "", 0), (1, 2, "", 0), (2, 1, odd, 1))


@pytest.mark.parametrize(("query", "words"), [
    ("SELECT 1,\n  wilson_interval_lower(1, 2, 3)", "line 2, column 2.*function wilson_interval_lower of 3"),
    ("SELECT " + "(" * 900 + "1" + ")" * 900, "so deep"), ("SELECT " + "array_distinct(" * 40 + "x" + ")" * 40, "so long"),
    ("SELECT 'open", "column 7")], ids=range(4))
def test_refusals(engine, query, words):
    with pytest.raises(pymysql.MySQLError, match=words):
        engine.sql(query, **TRINO)


def test_check_dialect(tmp_path):
    (tmp_path / "models").mkdir()
    (tmp_path / "models/a.SQL").write_text("\ufeff-- ü\r\nSELECT a FROM t;\r\nSELECT 'ü', arbitrary(b) FROM t;\r\n")
    (tmp_path / "models/b.sql").write_text("SELECT f(1),\n CAST(a AS ipaddress) FROM t;\nSELECT * FROM {{ ref('a') }}")
    (tmp_path / "models/notes.txt").write_text("no SQL")
    (tmp_path / "wide.sql").write_text("SELECT 1", "utf-16")

    def check(*words):
        return subprocess.run([BUILD / "roost-fe", "check-dialect", *words], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert check("models").stdout.splitlines() == [
        "models/a.SQL:2:1: runs as it is", "models/a.SQL:3:13: translated: arbitrary",
        "models/b.sql:1:8: missing: the function f of 1 argument", "models/b.sql:2:12: missing: the type ipaddress",
        "models/b.sql:3:15: missing: a template (take dbt's target/compiled)", "1 run as they are, 1 are translated, 2 do not run"]
    assert [check(path).returncode for path in ("models/a.SQL", "models", "absent")] == [0, 1, 2]
    assert "UTF-16" in check("wide.sql").stderr
    (tmp_path / "point.sql").write_text("SELECT 1.5")
    assert "1:1: runs as it is" in check("point.sql").stdout
    assert "1:8: translated: a number with a point" in check("--dialect", "athena", "point.sql").stdout
    assert check("--dialect", "hive", "point.sql").returncode == 2


if __name__ == "__main__":
    CASES.with_suffix(".jsonl").write_text(ask_trino(CASES.read_text()))
    ANSWERS.write_text(ask_trino("".join(f"SELECT {case.text}\n" for case in EXPRESSIONS)))
