"""STANDARD_SQL against PostgreSQL 15: quoted literals, operators, predicates and casts."""

import json
from datetime import date, datetime, time
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import Engine
from mode_session import session
from postgres_oracle import empty_postgres

TABLE = """CREATE TABLE t (id INT, b BOOLEAN, i INT, big BIGINT, n NUMERIC(18, 2), f FLOAT, r REAL, d DATE, ts TIMESTAMP, s TEXT, j JSON)"""
ROWS = """INSERT INTO t VALUES
    (1, true, 9, 9007199254740993, 9.95, 0.1, 0.1, '2026-01-31', '2026-01-31 10:30:00', '4a.b', '{"a": {"b": [5, "x"]}, "z": null}'),
    (2, false, -7, 9007199254740992, 1234567890123456.78, 2.5, 2.5, '2026-02-01', '2026-02-01', '50%_', '[1, {"a": true}]'),
    (3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)"""
ANSWER = """CREATE FUNCTION answer(query TEXT) RETURNS JSONB LANGUAGE plpgsql AS $$ DECLARE result JSONB; BEGIN
    EXECUTE 'SELECT jsonb_agg(jsonb_build_array(pg_typeof(x), x)) FROM (' || query || ') q (x)' INTO result;
    RETURN coalesce(result, '[]');
    EXCEPTION WHEN OTHERS THEN RETURN 'null'; END $$"""


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        for statement in (TABLE.replace("REAL", "FLOAT(24)"), ROWS):
            e.sql(statement, database="d", sql_mode="STANDARD_SQL")
        yield e


@pytest.fixture
def standard(engine):
    yield from session(engine, "STANDARD_SQL")


@pytest.fixture
def default(engine):
    yield from session(engine, None)


def comparable(value):
    if isinstance(value, date) and not isinstance(value, datetime):
        return datetime.combine(value, time())
    return Decimal(str(value + 0)) if isinstance(value, (int, float)) else value


def decoded(kind, value):
    if value is not None and kind.startswith(("date", "timestamp")):
        return datetime.fromisoformat(value)
    return json.dumps(value, sort_keys=True) if value is not None and kind == "json" else comparable(value)


@pytest.fixture(scope="module")
def postgres(engine):
    """Returns the column of each query, or None for an error."""
    with empty_postgres(engine) as psql:
        def answers(queries):
            lines = psql("SET datestyle = ISO, MDY;" + "".join(f"SELECT answer($q${query}$q$);" for query in queries)).splitlines()
            results = [json.loads(line, parse_float=Decimal) for line in lines]
            return [rows and [decoded(*row) for row in rows] for rows in results]

        psql(f"{TABLE}; {ROWS}; {ANSWER}")
        yield answers


def query_of(form):
    return form if form.startswith(("SELECT", "WITH")) else f"SELECT {form}\nFROM t ORDER BY id"


def column(run, query):
    try:
        return [comparable(row[0]) for row in run(query)]
    except pymysql.MySQLError as error:
        return error.args[1]


def differences(run, postgres, forms):
    queries = list(map(query_of, forms))
    results = zip(forms, (column(run, query) for query in queries), postgres(queries), strict=True)
    return [(form, ours, theirs) for form, ours, theirs in results if ours != theirs]


LITERALS = {"b": ["t", " Off "], "i": ["9", " -07"], "big": ["9007199254740993"], "n": ["9.951", "1234567890123456.77", "1e1"],
            "f": ["0.1"], "r": ["0.1"], "d": ["2026-2-1", "2026-01-31 10:00"], "ts": ["2026-02-01", "2026-01-31T10:30"], "s": ["007"]}
MEETINGS = [
    "{c} = {q}", "{q} < {c}", "{c} IS DISTINCT FROM {q}", "{c} IN ({q}, NULL)", "{q} IN ({c}, {c})", "{c} BETWEEN {q} AND {q}",
    "{q} BETWEEN {c} AND {c}", "({c}, 1) >= ({q}, '1')", "{q} IN (SELECT {c} FROM t)", "CASE {c} WHEN {q} THEN 1 END",
    "CASE WHEN id = 1 THEN {q} ELSE {c} END", "coalesce({c}, NULL, {q})", "nullif({c}, {q})", "(ARRAY[{c}, {q}])[2]",
    "SELECT greatest({c}, {q}) FROM t WHERE id < 3 ORDER BY id", "SELECT least({q}, max({c}), {q}) FROM t WHERE id = 1",
    "lag({c}, 1, {q}) OVER (ORDER BY id)", "SELECT {q} UNION SELECT {c} FROM t ORDER BY 1 NULLS FIRST",
    "SELECT {c} FROM t INTERSECT SELECT {q}", "SELECT coalesce({c}, {q}) FROM t GROUP BY coalesce({c}, {q}) ORDER BY 1",
]


@pytest.mark.parametrize("name", LITERALS)
def test_a_literal_takes_its_neighbours_type(standard, postgres, name):
    meetings = [m for m in MEETINGS if name != "b" or "max(" not in m]
    meetings += ["{c} + {q}", "{q} - {c}", "{c} % {q}", "{c} * '3'"] if name in ("i", "big", "n") else []
    assert differences(standard, postgres, [m.format(c=name, q=f"'{q}'") for m in meetings for q in LITERALS[name]]) == []


@pytest.mark.parametrize("repeats", [1, 8])
def test_literals_in_short_and_packed_values(standard, postgres, repeats):
    lists = [("true", "'f'", "'yes'"), ("1.5", "'10.125'", "'11.375'", "' 9'", "'1e2'", "'1'"),
             ("DATE '2026-01-31'", "'2026-2-1'", "'2026-10-01'"),
             ("'07'", "'t'", "'x'"), ("coalesce(NULL::int, '12') + '30'", "coalesce(NULL::int, '13') + '40'"),
             ("'t'::boolean", "'of'::boolean"),
             ("'9:15'::time::text", "'10:45'::time::text", "'10:45:01'::time::text")]
    forms = [f"SELECT x FROM (VALUES ({'), ('.join(cells * repeats)})) v (x) ORDER BY x" for cells in lists]
    assert differences(standard, postgres, forms) == []


OPERATORS = r"""
b AND 't'; NOT 'yes'; 't' IS TRUE; CASE WHEN 'on' THEN 1 END; BOOLEAN 't'; 'tr'::boolean; i::boolean; b::int; INT '5'
coalesce(ts::time, '9:00')::text; ts::time > '9:00'; ts::time = '10:30'; TIME '10:00'::text; b = $$t$$; b = E't'
n + '.5'; i - '-9'; coalesce(s, '1') || '2'; SELECT coalesce(sum(big), '0.5') FROM t WHERE id = 3
WITH RECURSIVE q (x) AS (SELECT true UNION SELECT 'f' FROM q) SELECT x FROM q ORDER BY x; SELECT id FROM t ORDER BY id LIMIT 1 * 2
i & 3; i | '3'; ~i; i << 2; i >> 1; i | 1 + 2; i << 1 || 'a'; i % -4; -n % 0.3; - - i; 2*-i; i<-1; 100 * 100 * 100 * 100
s ~ 'a'; s !~ 'A'; s ~ '^[[:digit:]]'; s ~~ '4%'; s !~~* '4A%'; s LIKE '50\%\_'; s LIKE ('50\%' || '%'); s ~~ '50\%\_'
s ILIKE '50\%%'; s LIKE '50!%!_' ESCAPE '!'; s LIKE '50%' ESCAPE ''; 'ä' LIKE '_'; s LIKE '%' ESCAPE NULL
s SIMILAR TO '(4|5)%'; s NOT SIMILAR TO '4..b'; s SIMILAR TO '__.b'; s SIMILAR TO '50#%#_' ESCAPE '#'; s SIMILAR TO '%\%_'
'50xy' SIMILAR TO s; s SIMILAR TO '[0-9]{2}[%_]+'; s SIMILAR TO '[^[:alpha:]_]+_'; '^$' SIMILAR TO '^$'; s SIMILAR TO '4|%b'
s SIMILAR TO NULL; '' SIMILAR TO ''; 'ä' || chr(10) SIMILAR TO '__'; s SIMILAR TO '%[]%]_'; s SIMILAR TO '5!d%' ESCAPE '!'
s || i; s || n; s || f; s || d; s || ts; s || b; s || NULL; (ARRAY[1] || ARRAY[2])[2]; ARRAY[1, 2] < ARRAY[1, 3]
j -> 'a'; j ->> 'z'; j -> 'a' ->> 'b'; '#>' || s
d + i * INTERVAL '1 day'; d - INTERVAL '1 month' * i; ts + INTERVAL '1 day' * 1.5; d + INTERVAL '1 month' * f; d + INTERVAL '1 day' / 2
d + INTERVAL '1 month' / 4; d + 2 * INTERVAL '1 week' * '3'; d + (id - 1) * INTERVAL '3 months' - INTERVAL '1 day'
d + NULL::int * INTERVAL '1 day'
d + (INTERVAL '1 month' - INTERVAL '1 day') * id; INTERVAL '1 day' + d; d + INTERVAL '1.5' DAY; d + INTERVAL '1 year' * 0.5
SELECT id FROM t WHERE d > DATE '2026-01-01' + 30 * INTERVAL '1 day'; SELECT max(d) + sum(i) * INTERVAL '1 day' FROM t
i ISNULL; i NOTNULL; b IS UNKNOWN; b IS NOT TRUE; i = 9 IS TRUE; i IS NULL = b; NOT i = 9; NOT b IS NULL; i BETWEEN 1 AND 10 = b
(i, s) IS NULL; (id, s) IS NOT NULL; ROW(id, s) IS NULL; ROW(id, i) = ROW(id, i); ROW(id, i) < (id, 1); i NOT IN (1, NULL)
date_trunc('day', d) < '2026-01-31 23:59:59'; coalesce(date_trunc('month', d), '2026-01-01 10:00')::timestamp; nullif(d, ts)
n / '100'; round((5000000 * (12.0 / '365'))::numeric, 2); 9.95 * extract(second FROM ts + INTERVAL '7 seconds'); substring(s, 2, ' 2')
f::int; n::bigint; f::text; ' 5 '::int; '1e2'::numeric; ts::date; d::timestamp::text; 2.5::numeric(5); -2.5::int; 1.50::text
"""


def test_operators(standard, postgres):
    assert differences(standard, postgres, OPERATORS.strip().replace("\n", "; ").split("; ")) == []


def test_a_truncated_date_keeps_a_literals_time(standard, default, postgres):
    month, late = "date_trunc('month', d)", "'2026-02-01 23:59:59'"
    sources = [month, f"coalesce({month}, d)", f"CASE WHEN id < 3 THEN {month} END", f"least(d, {month})", f"max({month}) OVER ()",
               f"(ARRAY[{month}, d])[1]", f"nullif({month}, DATE '2000-01-01')", f"(SELECT max({month}) FROM t)"]
    uses = [f"{name}(m, 1, {late}) OVER (ORDER BY id)::timestamp" for name in ("lag", "lead")]
    uses += [f"m < {late}", f"m IN ({late}, {late})", f"coalesce(m, {late})::timestamp", f"nullif(m, {late})::timestamp"]
    forms = [f"SELECT {use} FROM (SELECT id, {source} AS m FROM t) q ORDER BY id" for source in sources for use in uses]
    forms += [f"SELECT count(*) FROM (SELECT d FROM t UNION ALL SELECT {month} FROM t) q WHERE d < {late}",
              f"lead(d, 1, TIMESTAMP {late}) OVER (ORDER BY id)"]
    assert differences(standard, postgres, forms) == []
    for run, last in [(standard, "'2026-02-01'"), (standard, "d + INTERVAL '1 day'"), (default, f"TIMESTAMP {late}"),
                      (standard, f"date_trunc('day', TIMESTAMP {late})")]:
        assert run(query_of(f"lead({month}, 1, {last}) OVER (ORDER BY id)"))[0] == (date(2026, 2, 1),)


def test_a_difference_of_times(standard, default, postgres):
    gaps = ["ts::time - TIME '09:45'", "ts::time - '9:45'", "'23:00:01' - ts::time", "ts::time - ts::time", "ts::time - NULL::time"]
    uses = ["({})::text", "{} > '00:40:00'", "extract(epoch FROM {})", "max({}) OVER ()::text", "{} > '0'", "nullif({}, '0')::text"]
    uses += ["extract(hour FROM {})", "date_part('minute', {})", "greatest(coalesce({}, '0'), '0')::text", "('08:00' - ({}))::text"]
    forms = [use.format(gap) for gap in gaps for use in uses]
    assert differences(standard, postgres, [*forms, "extract(epoch FROM ts::time - '00:00:01.5')"]) == []
    gap = "(ts::time - TIME '09:30:00')"
    for run in default, standard:
        assert run("SELECT id FROM t WHERE if(ts::time - TIME '10:30:00', true, false)") == [(2,)]
        assert run("SELECT count(nullif(ts::time - TIME '10:30:00', 0)) FROM t") == [(1,)]
        assert run(f"SELECT {gap} > 0 FROM t WHERE id = 1") == [(1,)]
    assert column(standard, query_of(f"{gap} BETWEEN 0 AND '1:00'")) == [1, 0, None]
    assert standard(f"SELECT time_format({gap}, '%H:%i'), time_to_sec({gap}) FROM t WHERE id = 2") == [("-09:30", -34200)]


def test_a_difference_of_times_becomes_no_text_or_number(standard):
    forms = """CASE WHEN b THEN # ELSE 0 END; SELECT # FROM t UNION SELECT 0; coalesce(#, 0); ifnull(#, i); if(b, 0, #); greatest(#, 0)
        lag(#, 1, 0) OVER (ORDER BY id); # > '30 minutes'; # IN ('1 hour', '0'); # > 1800; # > INTERVAL '1 hour'; nullif(#, '1 hour')
        coalesce(#, '1 hour'); '1 hour' IN (SELECT # FROM t); sum(#) OVER (); # * 2; -#; # + INTERVAL '1 hour'; ts::time - #
        extract(day FROM #); to_char(#, 'HH24'); #::timestamp
        WITH RECURSIVE q (x) AS (SELECT 0 UNION SELECT # FROM q, t) SELECT x FROM q"""
    queries = [query_of(form.strip().replace("#", "(ts::time - TIME '09:30')")) for form in forms.replace("\n", ";").split(";")]
    assert [query for query in queries if "time_to_sec" not in column(standard, query)] == []


def test_a_quoted_number_does_not_make_a_decimal_overflow(standard, postgres):
    rate = "'1.0833333333333333'"
    products = [f"n::numeric * {rate}", f"n * {rate} * {rate}", f"{rate} * n * big", "n * '1e30'", "n * '1000000' * n",
                "n + '0.000000000000000000000000000001'", "coalesce(n, '0') * n * n", "n * '1e18' / 0.01"]
    forms = [*products, f"SELECT sum(n::numeric * {rate}) FROM t", f"SELECT id FROM t WHERE n::numeric * {rate} > 100",
             f"SELECT 1234567890123456.78::numeric * {rate}"]
    assert differences(standard, postgres, forms) == []
    assert standard(f"SELECT typeof(n::numeric * {rate}), n * '1e18' / 0 FROM t WHERE id = 1") == [("decimal128(38, 25)", None)]
    assert standard("SELECT big * '1000000' * n FROM t WHERE id = 2") == [(9007199254740992 * 1234567890123456780000,)]
    standard(f"CREATE TABLE rated AS SELECT id, {products[0]} AS x FROM t")
    view = "CREATE MATERIALIZED VIEW {} REFRESH DEFERRED MANUAL AS SELECT id, {} AS x FROM t"
    standard(view.format("rated_tight", products[0]))
    assert standard("DESC rated_tight")[1][1].replace(" ", "").endswith("(38,25)")
    with pytest.raises(pymysql.MySQLError):
        standard("REFRESH MATERIALIZED VIEW rated_tight WITH SYNC MODE")
    standard(view.format("rated_view", f"({products[0]})::numeric(38, 18)"))
    standard("REFRESH MATERIALIZED VIEW rated_view WITH SYNC MODE")
    standard(f"CREATE TABLE rated_rows (id INT, n NUMERIC, x NUMERIC(38, 18) AS n * {rate})")
    standard("INSERT INTO rated_rows SELECT id, n FROM t")
    for table in "rated", "rated_view", "rated_rows":
        assert [column(standard, f"SELECT x FROM {table} ORDER BY id")] == postgres([query_of(products[0])]), table


def test_a_generated_column_keeps_the_places_of_nested_products(standard):
    items = "ARRAY[w * '1.0833333333333333']"
    text, joined = f"CAST({items} AS TEXT)", f"array_join({items}, ',')"
    standard(f"CREATE TABLE listed (id INT, w NUMERIC, x TEXT AS {text}, y TEXT AS {joined})")
    standard("INSERT INTO listed VALUES (1, 9.95), (2, 0.123456789)")
    assert standard("SELECT x, y FROM listed ORDER BY id") == standard(f"SELECT {text}, {joined} FROM listed ORDER BY id")


@pytest.mark.parametrize(("overall", "own", "given", "count"), [
    ("StarRocks", "trino", None, 3), ("trino", "StarRocks", None, 2), ("StarRocks", None, "trino", 2), ("trino", "trino", "StarRocks", 3)])
def test_a_task_has_the_dialect_of_its_session(engine, standard, overall, own, given, count):
    query = "SELECT count(*) FROM t WHERE (id, i) IS NOT NULL"
    name, properties = f"task_{own}_{given}".lower(), f"PROPERTIES ('session.sql_dialect' = '{given}')" if given else ""
    standard(f"CREATE TABLE {name} (c BIGINT)")
    engine.sql(f"SET GLOBAL sql_dialect = '{overall}'")
    try:
        if own:
            standard(f"SET sql_dialect = '{own}'")
        standard(f"SUBMIT TASK {name} {properties} AS INSERT INTO {name} {query}")
        warnings = standard("SHOW WARNINGS")
        assert engine.wait("the task has run", lambda: standard(f"SELECT c FROM {name}")) == standard(query) == [(count,)]
        assert bool(warnings) == bool(given)
    finally:
        engine.sql("SET GLOBAL sql_dialect = 'StarRocks'")


@pytest.mark.parametrize(("form", "message"), [
    ("j #>> '{a,b}'", "#>"), ("j::json#>'{a}'", "#>"), ("SELECT '[1]'::json #- '{0}'", "#-"),
    ("coalesce(d, '2026-12-31') - least(d, '2026-01-01')", "datediff"), ("s SIMILAR TO 'a' ESCAPE s", "ESCAPE"),
    ("left(s, ARRAY[1])", "argument 2 of left")])
def test_refused_forms(standard, form, message):
    with pytest.raises(pymysql.MySQLError, match=message):
        standard(query_of(form))


def test_other_statements_keep_their_results(standard, default):
    assert standard("#> first\nSELECT 1 # one\n#--- two\n, #> three\n2 -- #> 'four'") == [(1, 2)]
    assert standard("SELECT coalesce(n, 'none'), CASE id WHEN 3 THEN '07' WHEN 2 THEN '-' ELSE i END FROM t WHERE id = 3") == [
        ("none", "07")]
    assert default("SELECT b = 'true', coalesce(d, '2026-12-31'), s SIMILAR TO '4.*' #> 'a'\nFROM t WHERE id = 1") == [
        (1, "2026-01-31", 1)]


def test_types_of_fields_and_intervals(standard, default):
    for run in (standard, default):
        assert run("""SELECT 0.5 * extract(epoch FROM x), floor(extract(epoch FROM x)), 9.95 * date_part(lower('YEAR'), x)
                   FROM (SELECT TIMESTAMP '1970-01-01 00:00:01.75' AS x) q""") == [(0.875, 1, Decimal("19601.50"))]
        assert run("SELECT INTERVAL '1 day', typeof(nullif(d, ts)) FROM t WHERE id = 1") == [("1 day", "datetime")]


def test_epoch_keeps_its_text_and_type(standard, default):
    for run in (standard, default):
        (row,) = run("""SELECT concat(e), concat(e * 1000), round(e), floor(e - 1), (e - 30) / 60.0, (e DIV 60) * 1.5
                     FROM (SELECT extract(epoch FROM TIMESTAMP '1970-01-01 00:01:00') AS e) q""")
        assert repr(row) == repr(("60.0", "60000.0", 60.0, 59.0, 0.5, Decimal("1.5")))
        assert run("SELECT concat(extract(epoch FROM ts) * '1000') FROM t WHERE id = 1") == [("1769855400000",)]


def test_arithmetic_with_a_quoted_integer_does_not_wrap_around(standard):
    assert standard("SELECT big * '10000', i + '9223372036854775807' FROM t WHERE id = 1") == [(90071992547409930000, 2**63 + 8)]
    for factor in ("i * '1000'", "(i + '8991')", "i % '10' * 1000", "coalesce(i, '0') * 1000", "CASE WHEN b THEN '9000' ELSE i END"):
        assert standard(f"SELECT {factor} * big FROM t WHERE id = 1") == [(9000 * 9007199254740993,)]


def test_dates_need_intervals_in_trinos_dialect_too(standard):
    standard("SET sql_dialect = 'trino'")
    with pytest.raises(pymysql.MySQLError, match="requires an INTERVAL"):
        standard("SELECT d + 1 FROM t")
    assert standard(r"SELECT 'a\b' LIKE 'a\%'") == [(1,)]


def test_a_view_beside_a_temporary_table_has_the_modes_syntax(standard):
    standard("CREATE TEMPORARY TABLE scratch (a INT)")
    standard("CREATE VIEW unset AS SELECT id FROM t WHERE i ISNULL")
    assert standard("SELECT * FROM unset") == [(3,)]


def test_a_new_task_cannot_have_a_refused_call(standard, default):
    for run, properties in ((standard, ""), (default, "PROPERTIES ('session.sql_mode' = 'STANDARD_SQL')")):
        with pytest.raises(pymysql.MySQLError, match="empty delimiter"):
            run(f"SUBMIT TASK initials {properties} AS CREATE TABLE initials AS SELECT split_part(s, '', 1) AS s FROM t")


def test_writes(standard):
    standard("CREATE TABLE flags (id INT NOT NULL, b BOOLEAN, s TEXT) PRIMARY KEY (id)")
    standard("INSERT INTO flags VALUES " + ", ".join(f"('{k}', '{'fy'[k % 2]}', '0{k}')" for k in range(20)))
    standard("INSERT INTO flags VALUES (20, 'on', 't')")
    standard("INSERT INTO flags (s, b, id) SELECT 'n', 'n', 21")
    standard("DELETE FROM flags WHERE b = 'no' AND id < 20 OR id BETWEEN '4' AND '19'")
    standard("UPDATE flags SET b = 'f' WHERE b = 't' AND id = 1")
    standard("""MERGE INTO flags USING t ON flags.id = t.id WHEN MATCHED AND t.id = 3 THEN UPDATE SET s = 5
             WHEN NOT MATCHED THEN INSERT VALUES (t.id, 'yes', '007')""")
    assert standard("SELECT * FROM flags ORDER BY id") == [(1, 0, "01"), (2, 1, "007"), (3, 1, "5"), (20, 1, "t"), (21, 0, "n")]


def test_cached_plans_read_each_literal(standard, default):
    for condition, answers in {"b =": {"t": [1], "f": [2]}, "n =": {"9.95": [1], "9.951": []},
                               "d =": {"2026-01-31 10:00:00": [1], "2026-02-01 00:00:00": [2], "2026-02-01 09:00:00": [2]}}.items():
        for literal, ids in answers.items():
            for _ in range(4):
                assert column(standard, f"SELECT id FROM t WHERE {condition} '{literal}'") == ids
    with pytest.raises(pymysql.MySQLError, match="Incorrect boolean value"):
        default("SELECT id FROM t WHERE b = 't'")


@pytest.mark.parametrize(("form", "spelling"), [
    ("coalesce(d, 'infinity')", "cast the date to TEXT"),
    ("i # 3", "bitxor(a, b)"), ("i #> a note", "bitxor(a, b)"), (r"s ~ '^\d'", r"'\\d'"), (r"s ~ '#\\d\n'", None),
    ("d > '2026-01-31 10:00:00'", "TIMESTAMP before the literal"), ("d BETWEEN '2026-01-01' AND '2026-01-31 23:59:59'", None),
    ("n / 3 * -1", None), ("i * (i / 100::numeric(9, 2))", None), ("(n / 3)::numeric(18, 2) * i", None), ("power(1.05, i)", None),
    ("n * i / 365.0", None), ("i * (n / 100)", None), ("i * (9 / 3.0)", None), ("round(n / 3, 2) * i", None),
    ("lag(d, 1, ts) OVER (ORDER BY id)", "the first argument to TIMESTAMP"), ("f / 3 * i", None)])
def test_warnings(standard, default, form, spelling):
    query = query_of(form)
    for cache in ("false", "true"):
        standard(f"SET enable_query_cache = {cache}, roost_enable_result_cache = true")
        for _ in range(4):
            rows = standard(query)
            assert [row[2][-len(spelling or ""):] for row in standard("SHOW WARNINGS")] == ([spelling] if spelling else [])
    assert default(query) == rows
    assert default("SHOW WARNINGS") == []


@pytest.mark.parametrize(("form", "value"), [
    ("5000000 * (12 / 365.0)", "164383.561644"), ("5000000 / (12 / 365.0)", "152083333.333333"),
    ("5000000 * coalesce(1 + 12 / 365.0, 1)", "5164383.561644"), ("5000000 * (12 / 365.0) * (1 / 3.0)", "54794.520547945205"),
    ("5000000 * (1.0 / 3)::numeric(38, 9)", "1666666.665000000"), ("5000000 * round(1 / 3.0, 2)", "1650000.00"),
    ("(100000 * (1 + 0.05 / 12) ^ 360)::numeric(18, 2)", "446774.43"), ("(-2 ^ 2 * 3)::int", "12"),
    ("5000000 * (SELECT 12 / 365.0)", "164383.561644")])
def test_a_quotient_is_not_rounded_before_it_is_scaled(standard, form, value):
    for _ in range(4):
        assert [str(v) for (v,) in standard(f"SELECT {form} FROM t WHERE id = 1")] == [value]
    assert standard("SHOW WARNINGS") == []


def test_a_quotient_that_is_already_rounded_cannot_be_scaled(standard):
    for query in ("SELECT share * 30 FROM (SELECT {} / 365.0 AS share FROM t) s", "SELECT 30 * ({0} / 365.0) FROM t GROUP BY {0} / 365.0"):
        with pytest.raises(pymysql.MySQLError, match="has only 6 decimal places"):
            standard(query.format("id"))
        assert standard(query.format("id::NUMERIC"))
    assert standard("SELECT round(id / 3.0, 2) FROM t WHERE id = 1 GROUP BY id / 3.0 ORDER BY round(id / 3.0, 1)")[0][0] * 100 == 33


def test_writes_and_definitions_follow_the_mode(engine, standard, default):
    value = "(5000000 * (12 * id / 365.0) + 2 ^ 3 + log(100) + week(DATE '2027-01-03'))::NUMERIC(18, 2)"
    query = f"SELECT id, {value} AS x FROM t WHERE id = 1"
    for statement in (f"CREATE TABLE w AS {query}", f"CREATE VIEW wv AS {query}", f"CREATE TABLE wg (id INT, x NUMERIC(18, 2) AS {value})",
                      f"SUBMIT TASK wt AS CREATE TABLE wt AS {query}"):
        standard(statement)
    default("INSERT INTO wg (id) VALUES (1)")
    engine.wait("the task has run", lambda: default("SHOW TABLES LIKE 'wt'") and default("SELECT * FROM wt"))
    for name in ("w", "wv", "wg", "wt"):
        assert str(default(f"SELECT x FROM {name}")[0][0]) == "164446.56", name


def test_a_failed_cast_is_an_error_for_the_rows_that_the_query_reads(standard, default):
    rows = "FROM (VALUES (1, '1,234.50'), (2, '12.50')) v(k, fee)"
    standard(f"CREATE VIEW fees AS SELECT sum(fee::NUMERIC) {rows}")
    for run, query in (standard, f"SELECT sum(CAST(fee AS NUMERIC)) {rows}"), (default, "SELECT * FROM fees"):
        with pytest.raises(pymysql.MySQLError, match="Incorrect decimal"):
            run(query)
    for query in (f"SELECT sum(TRY_CAST(fee AS NUMERIC)) {rows}", f"SELECT sum(TRY(fee::NUMERIC)) {rows}",
                  f"SELECT fee::NUMERIC {rows} WHERE fee::NUMERIC > 0 AND k = 2"):
        assert standard(query)[0][0] == 12.5


def test_definitions_keep_the_mode_in_dumps_and_after_a_restart(engine):
    def run(statement, **options):
        return engine.sql(statement, database="d", **options)

    condition = "b = 't' AND s SIMILAR TO '4%'"
    for statement in (f"CREATE TABLE g (id INT, b BOOLEAN, s TEXT, hit BOOLEAN AS {condition})",
                      f"CREATE VIEW v AS SELECT id FROM t WHERE {condition}",
                      f"CREATE MATERIALIZED VIEW m REFRESH DEFERRED MANUAL AS SELECT id FROM t WHERE {condition}",
                      f"CREATE FUNCTION is_hit(b BOOLEAN, s TEXT) RETURNS {condition}",
                      f"CREATE ROW ACCESS POLICY hits AS (b BOOLEAN, s TEXT) RETURNS BOOLEAN -> {condition}",
                      "CREATE TABLE p AS SELECT id, b, s FROM t", "ALTER TABLE p ADD ROW ACCESS POLICY hits ON (b, s)",
                      "CREATE USER clerk", "GRANT SELECT ON p TO clerk"):
        run(statement, sql_mode="STANDARD_SQL")
    for name in ("TABLE g", "VIEW v", "MATERIALIZED VIEW m"):
        definition = run(f"SHOW CREATE {name}")[0][1]
        for mode in ("STANDARD_SQL", None):
            run(f"DROP {name}")
            run(definition, sql_mode=mode)
            assert run(f"SHOW CREATE {name}")[0][1] == definition
    engine.processes["fe"].stop()
    engine.start_fe()
    engine.wait_alive()
    run("INSERT INTO g SELECT id, b, s FROM t", sql_mode="ERROR_IF_OVERFLOW")
    run("REFRESH MATERIALIZED VIEW m WITH SYNC MODE")
    for source in ("g WHERE hit", "v", "m", "t WHERE is_hit(b, s)"):
        assert run(f"SELECT id FROM {source}") == ((1,),), source
    assert run("SELECT id FROM p", user="clerk") == ((1,),)
    with pytest.raises(pymysql.MySQLError, match="Incorrect boolean value"):
        run(f"SELECT id FROM t WHERE {condition}")
