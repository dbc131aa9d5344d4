"""sql_dialect = 'trino' gives Trino's rows. Its answers to the cases in testdata are recorded by `python test_trino.py`."""
import contextlib
import datetime
import decimal
import itertools
import json
import pathlib
import random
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
WARNED = set(CASES.with_name("trino_differences.txt").read_text().split("# With a warning")[1].splitlines()) & DIFFERENCES
REJECTED = set(CASES.with_name("trino_differences.txt").read_text().split("# With an error")[1].split("# With a warning")[0].splitlines())
TRINO = {"init_command": "SET sql_dialect = 'trino'"}
ATHENA = {"init_command": "SET sql_dialect = 'athena'"}


def ask_trino(queries):
    jars = subprocess.check_output([REPO / "e2e/tools/drivers", "trino"], text=True).strip() + "/trino"
    said = subprocess.check_output(["java", "-Dfile.encoding=UTF-8", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                                    "-cp", f"{jars}/classes:{jars}/*", "Judge"],
                                   input=queries, text=True)
    lines = said.replace("\x85", "\\u0085").splitlines()  # Python would end a line there
    return "".join(line + "\n" for line in lines if line.startswith(("[", "null")))  # the JVM warns there too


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
    """Where Trino fails, only an error agrees with it."""
    try:
        cursor.execute(query(group))
    except pymysql.MySQLError:
        if len(group) > 1:
            return {text for case in group for text in differing(cursor, query, [case], answers)}
        return {group[0].text} if answers[group[0].text] else set()
    found = [case for case, got in zip(group, cursor.fetchone(), strict=True)
             if answers[case.text] is None or not trino_cases.is_same(got, (answers[case.text] or [[None]])[0][0])]
    for case in found:
        assert case.text not in REJECTED
        if case.text in WARNED:
            cursor.execute(query([case]))
            assert "Trino" in str(cursor.connection.show_warnings()), case.text
    return {case.text for case in found}


@pytest.mark.long("variants", cases="(?!2)")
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


def test_date_parse_prunes_partitions_of_str2date(engine):
    engine.sql("CREATE TABLE d.parsed (p VARCHAR(20) NOT NULL) PARTITION BY str2date(p, '%Y-%m-%d') PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.parsed VALUES ('2026-10-01'), ('2026-11-01'), ('2026-11-01 x'), ('26-12-01'), ('2026-12-02')")
    # For date_parse, the third is an error and the fourth is in the year 26.
    for condition, partitions, rows in (("{} = DATE '2026-11-01'", 2, ["2026-11-01"]),
                                        ("{} < TIMESTAMP '2026-11-01 00:00:00'", 2, ["2026-10-01", "26-12-01"]),
                                        ("date({}) > DATE '2026-10-31' + INTERVAL '1' DAY", 2, ["2026-12-02"])):
        query = "SELECT p FROM d.parsed WHERE " + condition.format("date_parse(p, '%Y-%m-%d')")
        assert sorted(p for (p,) in engine.sql(query + " AND length(p) <= 10", **TRINO)) == rows
        assert f"partitions={partitions}/4" in str(engine.sql(f"EXPLAIN {query}", **TRINO))


def test_a_rounded_timestamp_prunes_and_finds_the_rows_before_midnight(engine):
    engine.sql("CREATE TABLE d.times (t DATETIME NOT NULL) PARTITION BY date_trunc('month', t) PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.times VALUES ('2026-10-05'), ('2026-11-30 23:59:59.9994'), ('2026-11-30 23:59:59.9996'), ('2026-12-05')")
    for condition, partitions, rows in (("{} >= TIMESTAMP '2026-12-01 00:00:00'", 2, 2), ("{} >= DATE '2026-12-02'", 1, 1),
                                        ("{} < DATE '2026-12-01'", 2, 2), ("date({}) = DATE '2026-12-01'", 2, 1),
                                        ("date_format({}, '%Y-%m') = '2026-10'", 1, 1)):
        query = "SELECT t FROM d.times WHERE " + condition.format("CAST(t AS timestamp)")
        assert len(engine.sql(query, **TRINO)) == rows
        assert f"partitions={partitions}/3" in str(engine.sql(f"EXPLAIN {query}", **TRINO))


@pytest.mark.parametrize("path", ["'$..a'", "'$.a[*]'", "'$.b['", "p"])
def test_an_invalid_json_path_is_an_error(engine, path):
    with pytest.raises(pymysql.MySQLError, match="Invalid JSON path"):
        engine.sql(f"""SELECT json_extract_scalar('{{"a": [1]}}', {path}) FROM (VALUES 'a') t(p)""", **TRINO)


@pytest.mark.parametrize(("query", "row"), [
    ("element_at(map(ARRAY[1], ARRAY[2]), n - 65), element_at(ARRAY[1], n) {}", (None, None)),
    ("count(*) FROM (SELECT CAST(s AS double) x FROM (VALUES '1', concat('N', 'aN')) t(s)) u WHERE x > 0", (1,)),
    ("TRY(floor(2.00 / 2.01)), TRY(round(0.89 / 2, 1))", (1, decimal.Decimal("0.5"))),
    ("CAST(n AS char), CAST(date(s) AS char), CAST(s AS char) {}", ("65", "2026-01-02", "2")),
    ("format('%c %d', n, n > 0) {}", ("A 1",)),
    ("array_join(ARRAY[n, NULL, n], (SELECT '-')) {}", ("65-65",)),
    ("CAST(n AS char(4)) || '-', ARRAY[n] = (SELECT ARRAY[65]), regexp_like(s, '^[[:alnum:]-]{{1,255}}$') {}", ("65-", 1, 1)),
    ("sqrt(n) > 8, max(sqrt(-n)) > 0 {} GROUP BY sqrt(n) > 8", (1, 0)),
    ("json_format(CAST(n * 0.10 AS json)) {} GROUP BY CAST(n * 0.10 AS json)", ("6.50",)),
    ("bitwise_left_shift(" * 7 + "n" + ", 1)" * 7 + " {}", (65 * 128,)),
    ("max(x), max(y) FROM (WITH c AS (SELECT sqrt(n * k) x, n * 1e0 y {}, UNNEST(ARRAY[0, -1]) u(k)) SELECT x + 1 x, y FROM c) v", (1, 65)),
    ("CAST(CAST(n * -0.001 AS decimal(4, 4)) AS varchar) {}", ("-0.0650",)),
    ("array_join(array_agg(s), max(s)) {}", ("2026-01-02",)),
    ("TRY(day(CAST(s AS date))), count(TRY_CAST(s AS date)) {} GROUP BY CAST(s AS date)", (2, 1)),
    ("day(CAST(s AS date)) {} GROUP BY TRY_CAST(s AS date) ORDER BY CAST(s AS date)", (2,)),
    ("cardinality(" + "map_concat(" * 12 + "map(ARRAY[0], ARRAY[s])" + ", map(ARRAY[n], ARRAY[s]))" * 12 + ") {}", (2,)),
])
def test_expressions_beyond_the_recorded_ones(engine, query, row):
    assert engine.sql("SELECT " + query.format("FROM (VALUES (65, '2026-01-02')) t(n, s)"), **TRINO) == (row,)


def matches_of(pattern, text):
    """Python's anchors are Joni's. After an empty match, Trino searches from the next character."""
    at, compiled = 0, re.compile(pattern, re.ASCII)
    while at <= len(text) and (match := compiled.search(text, at)):
        yield match
        at = match.end() + (not match.group())


@pytest.mark.long("variants")
def test_random_patterns_match_as_in_a_model_or_fail(engine):
    rng, answered = random.Random(113), {"literal": 0, "column": 0}
    texts = ["", "\n", "a1\n", "a\n1\n", "ä a\v1\n\n", "aa, 11"]
    atoms = ["a", "ä", r"\d", r"\s", r"\S", r"\n", ".", "[^a]", r"[^\s,]", r"[\x00-\x20]", "(?:a|1)", r"(?:,|\s$)"]
    with engine.connect(**TRINO) as connection, connection.cursor() as cursor:
        for _ in range(30):
            pattern = "|".join(rng.choice(["", "", "^"]) + "".join(rng.choice(atoms) + rng.choice(["", "", "*", "+", "??", "{1,2}"])
                                                                   for _ in range(rng.randint(1, 2))) + rng.choice(["", "$"])
                               for _ in range(rng.randint(1, 2)))
            for text in texts:
                want, matches = text, list(matches_of(pattern, text))
                for match in reversed(matches):
                    want = f"{want[:match.start()]}<{match.group()}>{want[match.end():]}"
                for form, given in (("literal", f"'{pattern}'"), ("column", "p")):
                    try:
                        cursor.execute(f"SELECT regexp_like(s, {given}), regexp_replace(s, {given}, '<$0>') "
                                       f"FROM (VALUES ('{text}', '{pattern}')) t(s, p)")
                    except pymysql.MySQLError as error:
                        assert "as Trino does" in str(error)
                        continue
                    answered[form] += 1
                    assert cursor.fetchone() == (bool(matches), want), (pattern, text, form)
    assert answered["literal"] >= 140 and answered["column"] >= 70, answered


@pytest.mark.parametrize(("expression", "value"), [
    (r"regexp_replace(regexp_replace(s, '\bLtd\b', 'Limited'), '\bacme\b', 'ACME')", "ACME Limited 12"),
    ("regexp_like(s, p)", 1), ("regexp_extract(s, p, 1)", "12"), ("regexp_like(nothing, p)", None),
    ("regexp_like(s || chr(10), p)", "as Trino does"), ("TRY(regexp_like(s || chr(10), p))", "as Trino does"),
    ("regexp_like(s, (SELECT max(p) FROM (VALUES 'a.*\\d') u(p)))", 1),
    ("ARRAY[1] IN (SELECT DISTINCT ARRAY[x] FROM (VALUES 1, 2) u(x))", 1), ("ARRAY[3] NOT IN (SELECT ARRAY[1] UNION SELECT ARRAY[2])", 1),
    ("ARRAY[3] IN (SELECT CAST(NULL AS array(int)))", None), ("NULL IN (SELECT ARRAY[1])", None),
    ("MAP(ARRAY[1], ARRAY[2]) IN (SELECT MAP(ARRAY[1], ARRAY[2]))", 1),
    ("ARRAY[s, nothing] IN (SELECT ARRAY['a', 'b'])", "NULL element"),
    ("ARRAY[1] NOT IN (SELECT ARRAY[CAST(NULL AS int)])", "NULL element"),
    ("ARRAY[ROW(1, nothing)] IN (SELECT ARRAY[ROW(1, 'a')])", "NULL element")])
def test_untranslated_operations_fail_only_where_they_can_differ(engine, expression, value):
    query = rf"SELECT {expression} FROM (VALUES ('acme Ltd 12', '(\d+)$', CAST(NULL AS varchar))) t(s, p, nothing)"
    if value in ("as Trino does", "NULL element"):
        with pytest.raises(pymysql.MySQLError, match=value):
            engine.sql(query, **TRINO)
    else:
        assert engine.sql(query, **TRINO) == ((value,),)


@pytest.mark.parametrize("translation", [
    "regexp_matches(s, p)", "CAST(duck_regexp_extract_all(s, p, 0)[1] AS VARCHAR)", "regexp_replace(s, p, trino_replacement('x'), 'g')",
    "if(char_length(s) = 0, -1, regexp_position(s, p))", "split(duck_regexp_replace(s, p, duck_chr(1114111), 'g'), duck_chr(1114111))"])
def test_an_untranslated_pattern_in_a_view_of_0_4_7_is_checked(engine, translation):
    engine.sql(f"CREATE OR REPLACE VIEW d.earlier AS SELECT k, trino_like({translation}, 'regexp') AS x "
               r"FROM (VALUES (1, 'a1', '1$'), (2, 'a1\n', '1$')) t(k, s, p)")
    with pytest.raises(pymysql.MySQLError, match="as Trino does"):
        engine.sql("SELECT x FROM d.earlier")


@pytest.mark.parametrize("dialect", [TRINO, ATHENA], ids=["trino", "athena"])
def test_rules_of_ordinary_operators_hold_in_tables_and_views_but_not_in_starrocks(engine, dialect):
    engine.sql("DROP VIEW IF EXISTS d.ruled_view")
    engine.sql("DROP TABLE IF EXISTS d.ruled")
    engine.sql("CREATE TABLE d.ruled (k INT, r FLOAT, b TINYINT, a ARRAY<INT>, g DOUBLE AS r * 3) DISTRIBUTED BY HASH (k) BUCKETS 4 "
               "PROPERTIES ('replication_num' = '1')", **dialect)
    engine.sql("INSERT INTO d.ruled VALUES (1, 0.1, 100, [1, NULL]), (2, 0.1, 100, [1, 2]), (3, 0.1, 100, [1, 2]), (10, 0.1, 100, [])")
    query = "SELECT CAST(max(x.r * 3) AS DOUBLE) p, max(x.g) g, count(*) n FROM d.ruled x JOIN d.ruled y ON x.a = y.a"
    engine.sql(f"CREATE VIEW d.ruled_view AS {query}", **dialect)
    single, double = 0.30000001192092896, 0.30000000447034836
    assert engine.sql(query, **dialect) == engine.sql("SELECT * FROM d.ruled_view") == ((single, double, 5),)
    assert engine.sql(query) == ((double, double, 6),)
    copy = engine.sql("SHOW CREATE VIEW d.ruled_view")[0][1].replace("CREATE VIEW", "CREATE OR REPLACE VIEW")
    engine.sql(copy, database="d")
    assert engine.sql("SELECT * FROM d.ruled_view") == ((single, double, 5),)
    assert engine.sql("SHOW CREATE VIEW d.ruled_view")[0][1].count("SET_VAR") == 1
    assert engine.sql("SELECT bitwise_left_shift(b, 2), approx_percentile(k, 0.5) FROM d.ruled GROUP BY b", **dialect) == ((-112, 3),)


def test_materialized_views_serve_sums_of_reals_and_maxima_beside_a_power(engine):
    engine.sql("CREATE TABLE d.rates (k INT, n INT, r FLOAT, x DOUBLE) PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.rates VALUES (1, 1, 16777216, 1), (1, 1, 1, 2), (1, 2, 1, 3)")
    engine.sql("CREATE MATERIALIZED VIEW d.rates_view REFRESH DEFERRED MANUAL PROPERTIES ('replication_num' = '1') AS "
               "SELECT k, n, sum(r) s, sum(r * n) p, max(x) m FROM d.rates GROUP BY k, n", **TRINO)
    engine.sql("REFRESH MATERIALIZED VIEW d.rates_view WITH SYNC MODE")
    for query, row in (("SELECT CAST(sum(r) AS double), CAST(sum(r * n) AS double) FROM d.rates GROUP BY k", (16777218, 16777220)),
                       ("SELECT power(max(x), 2) FROM (SELECT * FROM d.rates) t GROUP BY k", (9,)),
                       ("WITH t AS (SELECT * FROM d.rates) SELECT power(max(x), 2) FROM t GROUP BY k", (9,))):
        assert engine.sql(query, **TRINO) == (row,)
        assert "MaterializedView: rates_view" in str(engine.sql(f"EXPLAIN {query}", **TRINO))


def test_the_scan_computes_reals_and_they_overflow_to_infinity(engine):
    engine.sql("CREATE TABLE d.reals (k INT, n BIGINT, amount DECIMAL(18, 2), r FLOAT) PROPERTIES ('replication_num' = '1')")
    engine.sql("INSERT INTO d.reals SELECT g % 3, g * 99991, g * 1234.57, g * 0.1 FROM TABLE(generate_series(0, 2999)) t(g)")
    in_scan = {"init_command": "SET sql_dialect = 'trino', roost_scan_aggregation_rows = 1"}
    for e in ("r * k - 0.5", "amount * (1 - r)", "TRY(n / r)", "r / 100"):
        query = f"SELECT k, CAST(max({e}) AS double), CAST(min({e}) AS double) FROM d.reals GROUP BY k ORDER BY k"
        assert "the scan aggregated" in str(engine.sql(f"EXPLAIN ANALYZE {query}", **in_scan)), e
        assert engine.sql(query, **in_scan) == engine.sql(query, **TRINO)
    for options in (in_scan, TRINO):
        assert engine.sql("SELECT CAST(max(r * REAL '3e38') AS varchar), max(TRY(r / 0)) FROM d.reals", **options) == (("Infinity", None),)


def test_a_materialized_view_with_an_untranslated_pattern_serves_queries(engine):
    engine.sql("CREATE TABLE d.codes PROPERTIES ('replication_num' = '1') AS SELECT 'AC-12.x' s, 1 n")
    # This is how 0.4.5 stored the query below.
    engine.sql("CREATE MATERIALIZED VIEW d.codes_view REFRESH DEFERRED MANUAL PROPERTIES ('replication_num' = '1') AS "
               r"SELECT regexp_matches(s, '^[A-Z_]+-\\d{2}\\.\\w') m, sum(n) n FROM d.codes GROUP BY 1")
    engine.sql("REFRESH MATERIALIZED VIEW d.codes_view WITH SYNC MODE")
    query = r"SELECT regexp_like(s, '^[A-Z_]+-\d{2}\.\w'), sum(n) FROM d.codes GROUP BY 1"
    assert engine.sql(query, **TRINO) == ((1, 1),)
    assert "MaterializedView: codes_view" in str(engine.sql(f"EXPLAIN {query}", **TRINO))


@pytest.mark.parametrize("key", ["round(sqrt({0}.k * 1.5 + {0}.n * 2 - 4) / 100, 4)", "ARRAY[{0}.k, {0}.k + 1, {0}.k * 2, {0}.m]"])
def test_a_join_on_a_large_expression_keeps_its_keys(engine, key):
    engine.sql("CREATE TABLE IF NOT EXISTS d.keyed PROPERTIES ('replication_num' = '1') AS "
               "SELECT * FROM (VALUES (1, 0, NULL), (2, 2, 2)) t(k, n, m)")
    query = f"SELECT count(*) FROM d.keyed a JOIN d.keyed b ON {key.format('a')} = {key.format('b')}"
    assert engine.sql(query, **TRINO) == ((1,),)
    assert re.search(r'JOIN INNER ON "(round|list_pack)"', str(engine.sql(f"EXPLAIN {query}", **TRINO)))


def test_only_expressions_that_can_differ_warn_and_cached_plans_repeat_that(engine):
    engine.sql("CREATE TABLE d.warned PROPERTIES ('replication_num' = '1') AS SELECT 'a' s, now() t, 1 n")
    engine.sql("CREATE VIEW d.warned_view AS SELECT regexp_like(s, s) FROM d.warned", **TRINO)
    with engine.connect(**TRINO) as connection:
        for _ in range(3):
            connection.query("SELECT * FROM d.warned_view")
            assert "RE2" in str(connection.show_warnings())
        connection.query(r"SELECT regexp_extract(s, '(\d+)$', 1), CAST(CAST(t AS timestamp(3)) AS varchar), CAST(n AS json) FROM d.warned")
        assert not connection.show_warnings()
        for text, warns in (("substr(CAST(t AS varchar), 1, 7)", False), ("CAST(t AS varchar(19))", False),
                            ("substr(CAST(t AS varchar), 12, 9)", True), ("substr(CAST(t AS varchar), -3, 3)", True),
                            ("substr(CAST(t AS varchar), 2)", True)):
            connection.query(f"SELECT {text} FROM d.warned")
            assert bool(connection.show_warnings()) == warns, text


def test_a_date_after_9999_is_an_error(engine):
    rows = "FROM (VALUES (DATE '9999-12-31', 1), (DATE '2026-01-31', 1), (NULL, 1), (DATE '2026-01-31', NULL)) t(d, n)"
    for later in ("d + INTERVAL '1' DAY", "date_add('day', n, d)", "DATE '9999-12-31' + INTERVAL '1' MONTH"):
        with pytest.raises(pymysql.MySQLError, match="date plus interval"):
            engine.sql(f"SELECT {later} {rows}", **TRINO)
    assert engine.sql(f"SELECT count(TRY(date_add('day', n, d))) {rows}", **TRINO) == ((1,),)
    assert engine.sql(f"SELECT count(date_add('day', n, d)) {rows} WHERE d IS NULL OR year(d) < 9999", **TRINO) == ((1,),)


def test_a_shift_of_unknown_width_is_an_error(engine):
    with pytest.raises(pymysql.MySQLError, match="cast its argument"):
        engine.sql("SELECT bitwise_left_shift(x, 2) FROM (VALUES TINYINT '100') t(x)", **TRINO)
    assert engine.sql("SELECT bitwise_left_shift(if(x > 0, 1, 0), 10) FROM (VALUES 100) t(x)", **TRINO) == ((1024,),)


def test_a_field_is_that_of_the_zone_in_a_text(engine):
    assert engine.sql("SELECT hour(CAST(s AS timestamp with time zone)), hour(CAST(s AS timestamp)), "
                      "hour(parse_datetime(s, 'yyyy-MM-dd HH:mm ZZ')) FROM (VALUES '2026-07-01 03:00 -05:00') t(s)",
                      init_command="SET sql_dialect = 'trino', time_zone = 'Europe/Berlin'") == ((3, 3, 3),)


@pytest.mark.parametrize(("e", "value"), [
    ("{} >= TIMESTAMP '2026-02-28 18:00:00 America/New_York'", 1), ("{} > TIMESTAMP '2026-03-01 00:00:00'", 0), ("hour({})", 18),
    ("CAST({} AS date) = DATE '2026-02-28'", 1), ("to_unixtime({})", 1772319600), ("hour({} AT TIME ZONE 'Asia/Tokyo')", 8),
    ("to_unixtime(date_trunc('day', {}))", 1772254800), ("hour({} + INTERVAL '1' MONTH)", 18), ("hour({} + INTERVAL '30' DAY)", 19),
    ("hour(date_add('day', 30, {}))", 18), ("hour(from_unixtime(to_unixtime(t), 'UTC'))", 23)])
def test_a_value_at_a_time_zone_keeps_its_instant(engine, e, value):
    query = "SELECT " + e.format("(t AT TIME ZONE 'America/New_York')") + " FROM (VALUES TIMESTAMP '2026-03-01 00:00:00') v(t)"
    assert engine.sql(query, init_command="SET sql_dialect = 'trino', time_zone = 'Europe/Berlin'") == ((value,),)


@pytest.mark.parametrize("dialect", [TRINO, ATHENA], ids=["trino", "athena"])
def test_invalid_input_fails_for_the_rows_that_the_query_reads(engine, dialect):
    rows = "FROM (VALUES (0, '1,234.50'), (2, '12')) t(n, s)"
    with engine.connect(**dialect) as connection, connection.cursor() as cursor:
        for e in ("CAST(s AS decimal(18, 2))", "CAST(s AS bigint)", "4 / n", "4 % n", "ARRAY[5, 6][n]", "ARRAY[5, 6][n - 1]",
                  "map(ARRAY[2], ARRAY[1])[n]", "element_at(ARRAY[5, 6], n)",
                  "CAST(300 - n * 100 AS tinyint)", "day(date_parse(s, '%d'))"):
            with pytest.raises(pymysql.MySQLError, match="Incorrect"):
                cursor.execute(f"SELECT sum({e}) {rows}")
            cursor.execute(f"SELECT count(TRY({e})) {rows} UNION ALL SELECT count(*) {rows} WHERE {e} >= 0 AND n = 2")
            assert cursor.fetchall() == ((1,), (1,)), e
        cursor.execute(f"SELECT sum(n) / count(n), ARRAY[NULL, 1][1] {rows} WHERE n > 2")
        assert cursor.fetchall() == ((None, None),)


def test_date_add_tells_a_month_from_thirty_days(engine):
    query = "SELECT day(date_add('month', 1, d)), day(date_add('day', 30, d)) FROM (VALUES DATE '2026-02-05', DATE '2026-02-06') t(d)"
    assert sorted(engine.sql(query, **TRINO)) == [(5, 7), (6, 8)]


@pytest.mark.parametrize("options", [TRINO, {"init_command": "SET sql_dialect = 'trino', sql_mode = 'ALLOW_THROW_EXCEPTION'"}])
def test_a_failed_cast_is_an_error_outside_try(engine, options):
    for call in ("CAST(s AS date)", "CAST(s AS timestamp)", "CAST(s AS double)", "date_parse(s, '%Y')"):
        with pytest.raises(pymysql.MySQLError, match="Incorrect .* value.*: '01/02/26'"):
            engine.sql(f"SELECT {call} FROM (VALUES '01/02/26') t(s)", **options)
    assert engine.sql("SELECT TRY_CAST(s AS date) FROM (VALUES '01/02/26') t(s)", **options) == ((None,),)


def test_a_number_with_a_point_is_a_double_in_athena(engine):
    query = "SELECT 12345 / 100.0, 12345 / DECIMAL '100.0', 0.1 + 0.2 = 0.3, 7 / 2, '\\'"
    tenths = decimal.Decimal("123.5")
    assert engine.sql(query, **TRINO) == ((tenths, tenths, 1, 3, "\\"),)
    assert engine.sql(query, **ATHENA) == ((123.45, tenths, 0, 3, "\\"),)
    engine.sql(f"CREATE VIEW d.of_athena AS {query}", **ATHENA)
    assert engine.sql("SELECT * FROM d.of_athena") == engine.sql(query, **ATHENA)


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
    ("SELECT 'open", "column 7"), ("SELECT t FROM (SELECT now() AT TIME ZONE 'Asia/Tokyo' t)", "in another time zone")], ids=range(5))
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
