"""In STANDARD_SQL, each function that PostgreSQL also has gives PostgreSQL's result, the manual's, or an error."""

import functools
import itertools
import json
import math
import random
import re
from datetime import date, datetime
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import Engine
from postgres_oracle import empty_postgres
from faults_fixture import rounds


def quoted(values, prefix=""):
    return [f"{prefix}'{value}'" for value in values]


# $name in a form takes each of these values, and NULL.
ARGUMENTS = {
    "s": ("TEXT", quoted(["", "a", " ab,a,,b ", "Köln 日本é", "INV-2026 o_k 3rd\nb", "e\u0301ßİ"])),
    "u": ("TEXT", quoted(["", "a", ",", "ab", "日ö"])),
    "v": ("TEXT", quoted(["", "xé"])),
    "p": ("TEXT", quoted(["", "[0-9]+", "2", "-([0-9])(.)", "(x)?a", "d.b", "^b", "b+", "(?:a)[(b]", "[[:digit:]]"])),
    "n": ("INT", ["-20", "-2", "-1", "0", "1", "2", "12"]),
    "m": ("INT", ["-1", "0", "1", "3", "233"]),
    "x": ("DECIMAL(12, 3)", ["-2.5", "-0.5", "0.0", "0.125", "1.0", "2.5", "155.555"]),
    "y": ("DECIMAL(12, 3)", ["-2.0", "0.0", "0.3", "10.0"]),
    "f": ("FLOAT", [f"CAST({v} AS FLOAT)" for v in ("-2.5", "-1", "0", "0.5", "1.5", "100", "1e20")]),
    "d": ("DATE", quoted(["2024-02-29", "2027-01-03", "2024-12-30", "2000-12-31", "1969-07-31"], "DATE ")),
    "t": ("TIMESTAMP", quoted(["2024-02-29 23:59:59.987654", "2027-01-03 00:00:00", "2000-12-31 12:05:07.5", "1969-12-31 23:59:58.25"],
                              "TIMESTAMP ")),
    "c": ("TEXT", quoted(["00:00:00", "13:14:15", "08:11:12.25"])),
    "w": ("TEXT", quoted(["year", "second", "epoch", "ms", "WEEK"])),
    "b": ("BOOLEAN", ["TRUE", "FALSE"]),
}
UNITS = "microseconds milliseconds second minute hour day week month quarter year decade"
FIELDS = UNITS + " century millennium dow isodow doy isoyear epoch julian"
PICTURES = "999.99 FM990.00 0000 9,999.9 FM9.99 99"


def each(names, *forms):
    return [form.replace("#", name) for name in names.split() for form in forms]


SCALARS = [
    *each("abs ceil ceiling floor round trunc sign", "#($n)", "#($x)", "#($f)"),
    *each("acos asin atan cbrt cos cosh cot degrees dexp dlog1 dlog10 dround dsqrt exp ln log log10 radians sin sinh sqrt tan tanh",
          "#($f)"),
    *each("atan2 dpow log mod pow power", "#($x, $y)"), "mod($n, $m)", "power($n, $m)", "pi()",
    *each("round trunc", "#($x, $n)", "#($m, $n)"),
    *each("ascii char_length character_length initcap length lower upper ltrim rtrim trim md5 reverse to_json", "#($s)"),
    *each("concat ltrim rtrim trim starts_with strpos like", "#($s, $u)"), "position($u IN $s)", "chr($m)",
    *each("LEADING TRAILING BOTH", "trim(# $u FROM $s)", "trim(# FROM $s)"),
    *each("left right lpad rpad repeat substr substring", "#($s, $n)"), *each("lpad rpad", "#($s, $n, $v)"),
    *each("substr substring", "#($s, $n, $m)"), "substring($s FROM $n FOR $m)", "substring($s FROM $n)", "substring($s FOR $m)",
    "substring($s FROM $p)", "substring($s, $p)", "substr($s, '2')", "substring($s, '2', 3)", "split_part($s, ',', $n)",
    "split_part($s, $u || '', $n)",
    *each("concat_ws replace translate", "#($s, $u, $v)"), "concat_ws('-', $x::DECIMAL(9, 3), $d)", "concat_ws('-', $b)",
    "concat_ws('-', $t)", "concat_ws('-', $f)",
    "regexp_count($s, $p)", "regexp_replace($s, $p, $v)", *each("g i gi n m s p c", "regexp_replace($s, $p, 'X', '#')"),
    r"regexp_replace($s, '(a)(b)', '\2\1', 'g')", r"regexp_replace($s, '\w', '', 'g')",
    "regexp_replace($s, 'a|ab', '', 'g')", "regexp_replace($s, 'b*', 'X', 'g')", "regexp_matches($s, 'a')", "substring($s FROM 'b*')",
    *each("coalesce nullif greatest least", "#($n, $x)", "#($s, $u)", "#($t, $d)"),
    *each(FIELDS, "extract(# FROM $t)", "extract(# FROM $d)", "date_part('#', $t)"), "date_part($w, $t)", "date_trunc($w, $t)",
    *each("hour minute second epoch milliseconds", "extract(# FROM $c::TIME)"),
    *each(UNITS, "date_trunc('#', $t)", "date_trunc('#', $d)"), "date($t)", '"timestamp"($d)', "make_date(2024, $n, $m)",
    *each("YYYY-MM-DD IYYY-IW-ID WW/Q/D/DDD Month,Mon,DAY,dy FMMonth,FMDD HH:MI:SS.MS,am HH24.US YY", "to_char($t, '#')"),
    *each(PICTURES, "to_char($x, '#')", "to_char($f, '#')"), "to_char($d, '')",
    "to_char($c::TIME, 'HH24:MI')",
    *each("2024-02-29 24-2-9 2024/02 2024-02-29T10:00", "to_date('#', 'YYYY-MM-DD')"),
    *each("69 70", "to_date('01-jan-#', 'DD-Mon-YY')"), "to_date('2024 060', 'YYYY DDD')", "to_date('2024-02-29', 'YYYY-MM')",
    *each("10:20:30.5 10:20:30 10:20", "to_timestamp('2024-02-29 #', 'YYYY-MM-DD HH24:MI:SS.MS')"),
    "to_timestamp('2024-02-29', 'YYYY-MM-DD HH24:MI:SS')", "to_timestamp('2024-02-29 12:30', 'YYYY-MM-DD HH:MI')",
    *each("array_append array_position array_remove", "#(CASE WHEN $b THEN ARRAY[1, $m, 1] END, $n)"),
    "cardinality(ARRAY[$n])", "cardinality(ARRAY[ARRAY[1, $n], ARRAY[3, 4]])",
    *each("$n $x $b $d $t ARRAY[$n]", "to_json(#)"), "json_object('{a,1}')", "json_object(ARRAY['a'], ARRAY['1'])", "sha256('a')",
    "length(localtime::TEXT) < 16",
]
AGGREGATES = [
    *each("avg count max min sum stddev stddev_pop stddev_samp var_pop var_samp variance", "#(n)", "#(x)", "#(DISTINCT x)"),
    *each("bit_and bit_or bit_xor", "#(n)"), *each("bool_and bool_or", "#(n > 0)"), *each("corr covar_pop covar_samp", "#(n, x)"),
    "count(*)", "min(s)", "max(s)", "stddev(x) FILTER (WHERE n > 0)",
]
WINDOWS = [
    *each("cume_dist dense_rank percent_rank rank", "#() OVER (PARTITION BY g ORDER BY n NULLS LAST)"),
    *(f"{call} OVER (PARTITION BY g ORDER BY id)" for call in [
        "row_number()", "ntile(3)", "first_value(x)", "last_value(x)", "nth_value(x, 2)", "string_agg(s, '-')", "array_agg(n)",
        *each("lag lead", "#(x)", "#(x, 0)", "#(x, -1)", "#(x, n)", "#(x, 2, 0)", "#(n, 1, 0.5)", "#(x, 1, 0.125)", "#(x, NULL)"),
        *(call for call in AGGREGATES if "DISTINCT" not in call)]),
]
QUERIES = [
    *(f"SELECT {call} FROM facts {rest}" for rest in ("GROUP BY g ORDER BY g", "WHERE id < 0") for call in [
        *AGGREGATES, "array_agg(n ORDER BY id)", *each("'-' '' NULL", "string_agg(s, # ORDER BY id)"),
        "string_agg(DISTINCT s, ',' ORDER BY s)", "percentile_cont(0.3) WITHIN GROUP (ORDER BY x)",
        "percentile_disc(0.5) WITHIN GROUP (ORDER BY x)"]),
    *(f"SELECT {call} FROM facts ORDER BY id" for call in WINDOWS),
    *(f"SELECT v FROM {call} AS g(v) ORDER BY v NULLS LAST" for call in [
        *each("1,3 3,1 5,0,-2 1,NULL 0,0", "generate_series(#)"), "unnest(ARRAY[2, NULL, 2])",
        "unnest(ARRAY[ARRAY[1], ARRAY[2]])",
        "generate_series(DATE '2024-01-31', DATE '2024-04-30', INTERVAL '1 month')"]),
    """SELECT e.value FROM facts, json_each('{"b": 1, "a": [2]}') e WHERE id = 1 ORDER BY e.key""",
    "SELECT grouping(g, n) FROM facts GROUP BY ROLLUP (g, n) ORDER BY 1",
]
FACTS = ["CREATE TABLE facts (id INT, g INT, n INT, x DECIMAL(9, 2), s TEXT)",
         """INSERT INTO facts VALUES (1, 1, 2, 1.25, 'é'), (2, 1, 2, -7, ''), (3, 1, NULL, 1.25, NULL), (4, 1, -1, NULL, 'B'),
            (5, 1, 7, 0, 'a'), (6, 2, 0, 3.5, 'a'), (7, 3, NULL, NULL, NULL), (8, 4, 1, 2, 'a'), (9, 4, 1, 2, 'a')"""]

# What the manual states instead, in PostgreSQL's SQL.
FROM_END = "CASE WHEN -$n > length($s) THEN 999 WHEN $n < 0 THEN length($s) + 1 + $n ELSE $n END"
DOCUMENTED = {
    **{f"{name}($f)": f"{name.lstrip('d')}($f::NUMERIC)::BIGINT"
       for name in ("ceil", "ceiling", "floor", "round", "dround")},
    **{form: form.replace("$f", "$f::NUMERIC") for form in each(PICTURES, "to_char($f, '#')")},
    **{form: f"nullif({form}, 'Infinity')" for form in each("cosh sinh cot", "#($f)")},
    **{form: form.replace("$n", FROM_END) for form in SCALARS if form.startswith("substr")},
    **{form: f"CASE WHEN {form[form.index('('):]} IS NOT NULL THEN {form} END"
       for form in SCALARS if form.startswith(("greatest", "least", "concat("))},
    **{form: f"CASE WHEN $b THEN {form} END" for form in SCALARS if form.startswith("array_append")},
    **{form: f"CASE WHEN $b THEN coalesce({form}, 0) END" for form in SCALARS if form.startswith("array_position")},
    **{query: query.replace("(s, NULL", "(NULL, NULL") for query in QUERIES if "string_agg(s, NULL" in query},
    **{form: f"floor({form})" for form in SCALARS if re.match(r"(extract\(|date_part\(')(second|milliseconds)", form)},
    "date_part($w, $t)": "CASE $w WHEN 'epoch' THEN date_part($w, $t) ELSE floor(date_part($w, $t)) END",
    "length($s)": "octet_length($s)", "sha256('a')": "encode(sha256('a'), 'hex')",
    "upper($s)": "upper(replace($s, 'ß', 'SS'))", "lower($s)": "lower(replace($s, 'İ', 'i\u0307'))",
    "initcap($s)": "replace(initcap($s), 'ßi', 'ßİ')", "reverse($s)": "replace(reverse($s), '\u0301e', 'e\u0301')",
    "concat_ws('-', $b)": "concat($b::INT)", "to_json($t)": "$t::TEXT",
    "concat_ws('-', $t)": "concat(replace(to_char($t, 'YYYY-MM-DD HH24:MI:SS.US'), '.000000', ''))",
    "regexp_count($s, $p)": "regexp_count($s, nullif($p, ''))", "regexp_matches($s, 'a')": "$s ~ 'a'",
    "regexp_replace($s, $p, $v)": "regexp_replace($s, $p, $v, 'g')",
    r"regexp_replace($s, '\w', '', 'g')": "regexp_replace($s, '[0-9A-Za-z_]', '', 'g')",
    "regexp_replace($s, 'a|ab', '', 'g')": "replace($s, 'a', '')",
    "regexp_replace($s, 'b*', 'X', 'g')": "regexp_replace($s, '(?<!b)b*', 'X', 'g')",
    "json_object('{a,1}')": "json_build_object('{a,1}', NULL)",
    "json_object(ARRAY['a'], ARRAY['1'])": "json_build_object('[a]', ARRAY['1'])",
    "length(localtime::TEXT) < 16": "length(localtimestamp::TEXT) < 16",
    "cardinality(ARRAY[ARRAY[1, $n], ARRAY[3, 4]])": "2",
    "SELECT v FROM unnest(ARRAY[ARRAY[1], ARRAY[2]]) AS g(v) ORDER BY v NULLS LAST": "VALUES (ARRAY[1]), (ARRAY[2])",
}
REFUSED = [
    r"regexp_replace(s, 'a', '[\&]', 'g')", "regexp_replace(s, 'a', '', 3)", "substring(s FROM '%#\"a#\"%' FOR '#')",
    *each("hour epoch", "extract(# FROM INTERVAL '50 hours')", "date_part('#', 2 * -INTERVAL '1 day')"),
    "to_char(INTERVAL '5 hours', 'HH24:MI')", *each("century millennium", "date_trunc('#', current_date)"), "to_timestamp(n)",
    "array_length(ARRAY[n], 1)", "string_agg(s, s)",
    "(SELECT max(v) FROM generate_series(0.5, 3) g(v))", "split_part(s, '', 1)",
]
NOT_COMPARABLE = {
    "the session, the clock or chance decides": "current_user session_user version now random",
    "PostgreSQL's is internal, or for bit strings": "bitand bitnot bitor bitxor like_escape",
}


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        for statement in FACTS:
            e.sql(statement, database="d")
        yield e


@pytest.fixture(scope="module")
def oracle(engine):
    """For each query, its only column, or None if PostgreSQL rejects it."""
    with empty_postgres(engine) as psql:
        psql("CREATE DATABASE d TEMPLATE template0 LC_CTYPE 'C.UTF-8'")
        start = "\\c d\nSET TimeZone = UTC; SET DateStyle = ISO; SET client_encoding = UTF8;"
        psql(start + ";".join(FACTS) + """; CREATE FUNCTION attempt(query TEXT, OUT result JSONB) LANGUAGE plpgsql AS $$ BEGIN
            EXECUTE 'SELECT coalesce(jsonb_agg(v), ''[]'') FROM (' || query || ') q (v)' INTO result;
            EXCEPTION WHEN OTHERS THEN result = NULL; END $$""")
        yield lambda queries: json.loads(psql(
            f"{start} SELECT jsonb_agg(attempt(q)) FROM json_array_elements_text($all${json.dumps(queries)}$all$) q"))


@pytest.fixture
def standard(engine):
    with engine.connect(database="d", sql_mode="STANDARD_SQL") as connection, connection.cursor() as cursor:
        def run(statement):
            cursor.execute(statement.replace("\\", "\\\\"))
            return list(cursor.fetchall())
        yield run


def same(form, ours, theirs):
    if isinstance(ours, str) and (isinstance(theirs, list | dict) or "json" in form):
        ours = json.loads(ours)
    if isinstance(ours, date) and isinstance(theirs, str):
        return datetime.fromisoformat(str(ours)) == datetime.fromisoformat(theirs).replace(tzinfo=None)
    if isinstance(ours, float | Decimal) and isinstance(theirs, int | float):
        return math.isclose(ours, theirs, rel_tol=1e-14, abs_tol=1e-8)
    return ours == theirs


def filled(form, row):
    return re.sub(r"\$(\w)", lambda name: f"({row[name[1]]})" if form[name.end():].startswith("::") else row[name[1]], form)


def rows_of(form):
    names = sorted(set(re.findall(r"\$(\w)", form)))
    values = [[*ARGUMENTS[name][1], f"NULL::{ARGUMENTS[name][0]}"] for name in names]
    return [dict(zip(names, row, strict=True)) for row in itertools.product(*values)]


def test_every_common_function_is_compared(standard, oracle):
    common = {row[0] for row in standard("SHOW BUILTIN FUNCTIONS")} & set(oracle(["SELECT proname FROM pg_proc"])[0])
    compared = set(re.findall(r'(\w+)"?\(', " ".join(SCALARS + QUERIES + REFUSED)))
    assert common - compared == set(" ".join(NOT_COMPARABLE.values()).split())


def test_scalar_functions(standard, oracle):
    calls = [(form, row) for form in SCALARS for row in rows_of(form)]
    results = oracle([f"SELECT {filled(DOCUMENTED.get(form, form), row)}" for form, row in calls])
    valid = [(i, form, row, result[0]) for i, ((form, row), result) in enumerate(zip(calls, results, strict=True)) if result]
    assert {form for _, form, _, _ in valid} == set(SCALARS)
    columns = ", ".join(f"{name} {kind.replace('TIMESTAMP', 'DATETIME')}" for name, (kind, _) in ARGUMENTS.items())
    standard(f"CREATE TABLE arguments (id INT, {columns})")
    values = ", ".join(f"({i}, {', '.join(row.get(name, 'NULL') for name in ARGUMENTS)})" for i, _, row, _ in valid)
    standard("INSERT INTO arguments VALUES " + re.sub(r"::\w+(\(12, 3\))?|DATE |TIMESTAMP |CAST\(| AS FLOAT\)", "", values))
    wrong = {}
    for form, group in itertools.groupby(valid, lambda case: case[1]):
        cases = list(group)
        some = random.Random(form).sample(cases, min(len(cases), rounds(6, 1000)))
        try:
            ours = [*standard("SELECT " + ", ".join(filled(form, row) for _, _, row, _ in some))[0]]
            ours += [row[0] for row in standard(
                f"SELECT {form.replace('$', '')} FROM arguments WHERE id BETWEEN {cases[0][0]} AND {cases[-1][0]} ORDER BY id")]
        except pymysql.MySQLError as error:
            wrong[form] = error
            continue
        for (_, _, row, theirs), value in zip(some + cases, ours, strict=True):
            if not same(form, value, theirs):
                wrong.setdefault(form, {})[", ".join(row.values())] = value, theirs
    assert not wrong, "\n".join(f"{form}: {found}"[:330] for form, found in wrong.items())


def test_aggregate_window_and_table_functions(standard, oracle):
    wrong = {}
    for query, theirs in zip(QUERIES, oracle([DOCUMENTED.get(query, query) for query in QUERIES]), strict=True):
        try:
            ours = [row[0] for row in standard(query)]
        except pymysql.MySQLError as error:
            ours = [error]
        if len(ours) != len(theirs) or not all(map(same, itertools.repeat(query), ours, theirs)):
            wrong[query] = ours, theirs
    assert not wrong, "\n".join(f"{query}: {found}"[:330] for query, found in wrong.items())


def test_refused_forms(standard, oracle):
    queries = [f"SELECT {form} FROM facts" for form in REFUSED]
    for query, theirs in zip(queries, oracle(queries), strict=True):
        assert theirs, query
        with pytest.raises(pymysql.MySQLError):
            standard(query)


@pytest.mark.parametrize("query", [
    "WITH variance (a) AS (SELECT n FROM facts) SELECT variance(standard - 1) FROM variance AS stddev (standard)",
    """SELECT "left"("right"('ledger', -1), -"n"::INT -- why\n) FROM facts ORDER BY id""",
    "SELECT left('ledger', 2 - n) || count(*) FROM facts GROUP BY left('ledger', 2 - n) ORDER BY min(id)",
    "SELECT substring(max(s) || 'bc', count(n)::INT, (SELECT 2)) FROM facts GROUP BY g ORDER BY g",
    "SELECT substring('a12' FROM '[0-' || 1 || ']') || substring('a12' FROM (SELECT max(s) FROM facts WHERE g = 2))",
    "SELECT substring('a12' FROM s::CHAR(1)) FROM facts WHERE g > 1 ORDER BY id",
    "SELECT extract(epoch FROM TIMESTAMP '2024-01-01 00:00:01.5' + INTERVAL '1 day')",
    "SELECT date_part('microsec' || 'onds', TIMESTAMP '2024-01-01 00:00:01.5')",
])
def test_calls_in_context(engine, standard, oracle, query):
    expected = pytest.approx(oracle([query])[0], abs=1e-9)
    standard(f"CREATE OR REPLACE VIEW v (a) AS {query}")
    assert [row[0] for row in standard(query)] == expected
    assert [row[0] for row in engine.sql("SELECT * FROM d.v")] == expected


def test_sums_as_positions(standard):
    assert standard("SELECT substr('ledger', sum(n), sum(n)), left('ledger', -sum(n)) FROM facts WHERE g = 4") == [("ed", "ledg")]


def test_column_names_stay(engine):
    query = "SELECT STDDEV( n ) OVER (), left(s,-1), (substring(s FROM 'a')), extract(second FROM now()) + 1 FROM d.facts"
    hinted = query.replace("SELECT", "SELECT /*+ SET_VAR(sql_mode = 'STANDARD_SQL') */")
    assert list(engine.rows(hinted)[0]) == list(engine.rows(query)[0])


def test_cached_plans_follow_the_arguments(standard):
    standard("PREPARE p FROM 'SELECT left(''ledger'', ?), substring(''ledger'', ?)'")
    for n, pattern, match in ((2, "'d.'", "dg"), (-1, "'d(.)'", "g"), (0, "0", "ledger"), (-2, "5", "er")) * 2:
        standard(f"SET @n = {n}, @p = {pattern}")
        assert standard("EXECUTE p USING @n, @p") == [("ledger"[:n], match)]
        assert standard(f"SELECT id FROM facts WHERE id = 1 AND left('ledger', {n}) = '{'ledger'[:n]}' "
                        f"AND substring('ledger', {pattern}) = '{match}'") == [(1,)]


def test_definitions_keep_their_meaning():
    report = "SELECT g, variance(n) AS v FROM variance GROUP BY g"
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        default = functools.partial(e.sql, database="d")
        standard = functools.partial(default, sql_mode="STANDARD_SQL")
        standard("CREATE TABLE variance (g INT, n INT)")
        for statement in (
                "INSERT INTO variance (g, n) VALUES (1, 1), (1, 3)", "CREATE INDEX stddev ON variance (n)", f"CREATE VIEW v AS {report}",
                f"CREATE MATERIALIZED VIEW newer REFRESH DEFERRED MANUAL AS {report}", "CREATE FUNCTION cut(s TEXT) RETURNS left(s, -1)",
                "CREATE TABLE stddev (s VARCHAR(9), digits TEXT AS substring(s FROM '[0-9]+')) PARTITION BY (left(s, -1))",
                "CREATE MASKING POLICY tail AS (s VARCHAR(9)) RETURNS VARCHAR(9) -> right(s, -1)"):
            standard(statement)
        for restore in (standard, default):
            definition = default("SHOW CREATE TABLE stddev")[0][1]
            restore("DROP TABLE stddev")
            restore(definition)
        e.processes["fe"].stop()
        e.start_fe()
        e.wait_alive()
        default("INSERT INTO stddev (s) VALUES ('a12'), ('b3')")
        assert len(default("SHOW PARTITIONS FROM stddev")) == 2
        assert standard("SELECT digits FROM stddev WHERE left(s, -1) = 'b'") == (("3",),)
        assert default("SELECT digits, cut(s) FROM stddev WHERE left(s, -1) = '' ORDER BY s") == (("12", "a1"), ("3", "b"))
        default("SET GLOBAL enable_query_cache = TRUE, GLOBAL roost_enable_result_cache = true")
        default("REFRESH MATERIALIZED VIEW newer WITH SYNC MODE")
        assert default(report) == ((1, 1),)
        assert standard(report) == default("SELECT * FROM v") == default("SELECT * FROM newer") == ((1, 2),)
        for statement in ("ALTER TABLE stddev DROP COLUMN digits", "ALTER TABLE stddev MODIFY COLUMN s SET MASKING POLICY tail",
                          "CREATE USER ann", "GRANT SELECT ON stddev TO ann"):
            default(statement)
        assert default("SELECT s FROM stddev ORDER BY s", user="ann") == (("12",), ("3",))


def test_units_as_first_arguments(standard):
    assert standard("SELECT dateadd(month, n, DATE '2024-03-31'), dateadd('Milliseconds', 1700000000000, '1970-01-01'), "
                    "dateadd(days, x, now()) FROM facts WHERE id = 4") == [
        (datetime(2024, 2, 29), datetime(2023, 11, 14, 22, 13, 20), None)]
    for unit in ("year", "quarter", "'month'", "DAYS", "hour", "minute", "second"):
        early, late = "'1965-12-31 23:59:59.5'", "DATE '1966-01-01'"
        assert standard(f"SELECT datediff({unit}, {early}, {late}), datediff({unit}, {late}, {early})") == [(1, -1)]
    for call, message in (("datediff(week, now(), now())", "different days"), ("dateadd(s, 1, now())", "unit of dateadd")):
        with pytest.raises(pymysql.MySQLError, match=message):
            standard(f"SELECT {call} FROM facts")
    rows = ", ".join(f"(datediff('{unit}', '2024-01-01', dateadd('{unit}', {n}, '2024-01-01')), left('abc', {n % 3 - 1}))"
                     for n in range(600) for unit in ("day", "month"))
    assert standard(f"SELECT sum(n), sum(length(s)) FROM (VALUES {rows}) v (n, s)") == [(600 * 599, 1200)]
    standard("CREATE FUNCTION next_of(d DATE) RETURNS dateadd(day, 1, d)")
    assert standard("SELECT next_of('2024-02-29')") == [(datetime(2024, 3, 1),)]
    standard("CREATE FUNCTION dateadd(a INT, b INT, c INT) RETURNS a + b + c")
    standard("CREATE FUNCTION thrice(a INT) RETURNS dateadd(a, a, a)")
    assert standard("SELECT dateadd(1, 2, 3), thrice(3)") == [(6, 9)]
