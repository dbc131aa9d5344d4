"""Each way to write a period prunes local, shared-data, Iceberg and Hive tables alike, and returns the rows that DuckDB returns."""
import datetime
import re
import time
import types
import urllib.request

import pymysql
import pytest
from faults_fixture import rng
from lake_fixture import Lake
from lake_tables import Hive, Iceberg
from scan_fixture import LOCAL, SHARED, Both

KINDS = {"local": "stored", "shared": "shared", "iceberg": "folder.d.facts", "hive": "glue.d.facts"}
ALL = 12  # Each table has a partition for the 15th of each month of 2025.
ROWS = ("SELECT k::INT AS k, make_date(2025, k % 12 + 1, 15) AS day, (k % 5)::INT AS entity, (k * 7 % 31)::INT AS amount "
        "FROM range(120) r(k)")
CALENDAR = ("SELECT d::DATE AS day, strftime(d, '%Y-%m') AS period, month(d)::INT AS month_no, strftime(d, '%Y%m%d')::INT AS day_key "
            "FROM range(DATE '2025-01-01', DATE '2026-01-01', INTERVAL 1 DAY) r(d)")
MARCH = "day >= '2025-03-01' AND day < '2025-04-01'"


def values(both, select):
    return ", ".join("(" + ", ".join("NULL" if v is None else f"'{v}'" for v in row) + ")" for row in both.duck.sql(select).fetchall())


@pytest.fixture(scope="module")
def both():
    with Lake(be=1, cn=1) as lake:
        b = Both(lake, "pruning")
        run = b.cursor.execute
        b.duck.execute(f"CREATE TABLE facts AS {ROWS}; CREATE TABLE calendar AS {CALENDAR}")
        for name, where in (("stored", LOCAL), ("shared", SHARED)):
            run(f"CREATE TABLE {name} (k INT, day DATE, entity INT, amount INT) PARTITION BY date_trunc('month', day) "
                f"DISTRIBUTED BY HASH(entity) BUCKETS 4 PROPERTIES ({where})")
            run(f"INSERT INTO {name} VALUES {values(b, ROWS)}")
        run(f"CREATE TABLE calendar (day DATE, period VARCHAR(7), month_no INT, day_key INT) PRIMARY KEY (day) PROPERTIES ({LOCAL})")
        run(f"INSERT INTO calendar VALUES {values(b, CALENDAR)}")
        run("CREATE DATABASE folder.d")
        run("CREATE TABLE folder.d.facts PARTITION BY month(day) AS SELECT * FROM stored")
        hive = Hive(lake, b.duck, rng("pruning"), "facts", ROWS, by=["day"])
        for month in range(1, 13):
            hive.append(f"SELECT * FROM facts WHERE month(day) = {month}", [f"2025-{month:02}-15"])
        hive.commit()
        yield b


def explain(both, sql):
    both.cursor.execute("EXPLAIN " + sql)
    return "\n".join(str(value) for row in both.cursor.fetchall() for value in row)


def kept(both, sql):
    """The most partitions or files that a scan reads."""
    return max(map(int, re.findall(r"(?:files|partitions)=(\d+)", explain(both, sql))), default=0)


def rows(both, sql):
    both.cursor.execute(sql)
    return sorted(both.cursor.fetchall(), key=repr)


def on(table, case):
    return re.sub(r"\bT\b", table, case)


def expected(both, case):
    return sorted(both.duck.sql(on("facts", case).replace("date_format(", "strftime(")).fetchall(), key=repr)


def check(both, table, cases, disabled=""):
    """Each case is the number of months that are read, and a query of the table T."""
    both.cursor.execute(f"SET roost_disabled_rules = '{disabled}'")
    wrong = []
    for months, case in cases:
        sql = on(table, case)
        if (got := (kept(both, sql), rows(both, sql) == expected(both, case))) != (months, True):
            wrong.append((case, months, got))
    both.cursor.execute("SET roost_disabled_rules = ''")
    assert not wrong, "\n".join(map(str, wrong))


DERIVED = [
    (1, f"SELECT k FROM (SELECT * FROM (SELECT k, day FROM T) a ORDER BY k) b WHERE {MARCH}"),
    (1, f"WITH a AS (SELECT * FROM T), b (day, n) AS (SELECT day, k FROM a), unused AS (SELECT * FROM T) SELECT n FROM b WHERE {MARCH}"),
    (1, f"SELECT k FROM (SELECT k, day FROM T UNION ALL SELECT -k, day FROM T UNION SELECT 0, day FROM T) u WHERE {MARCH}"),
    (1, f"SELECT * FROM (SELECT day FROM T EXCEPT SELECT day FROM T WHERE k > 200) u WHERE {MARCH}"),
    (1, f"SELECT * FROM (SELECT DISTINCT day, entity FROM T) d WHERE {MARCH}"),
    (1, f"SELECT * FROM (SELECT day, count(*) AS n FROM T GROUP BY day) g WHERE {MARCH} AND n > 1"),
    (1, f"SELECT day, count(*) FROM T GROUP BY day HAVING {MARCH} AND count(*) > 1"),
    (1, f"SELECT * FROM (SELECT day, entity, count(*) FROM T GROUP BY GROUPING SETS ((day, entity), (day))) g WHERE {MARCH}"),
    (1, f"SELECT * FROM (SELECT day, k, rank() OVER (PARTITION BY entity, day ORDER BY k) FROM T) w WHERE {MARCH}"),
    (2, "WITH c AS (SELECT day, entity, k FROM T) SELECT a.k, b.k FROM c a JOIN c b ON a.entity = b.entity "
        "WHERE a.day = '2025-03-15' AND b.day = '2025-07-15'"),
    (1, f"SELECT k FROM (SELECT f.k, f.day FROM (SELECT 1 AS n) one LEFT JOIN T f ON f.entity = one.n) j WHERE {MARCH}"),
    (1, f"SELECT n, k FROM (SELECT 9 AS n) one LEFT JOIN (SELECT * FROM T) f ON f.entity = one.n AND {MARCH}"),
    (1, "SELECT a.k, b.k FROM T a JOIN T b ON a.day = b.day WHERE b.day = '2025-03-15'"),
    # Barriers.
    (ALL, f"SELECT k FROM (SELECT * FROM T ORDER BY k LIMIT 20) l WHERE {MARCH}"),
    (ALL, f"SELECT * FROM (SELECT day, k, rank() OVER (PARTITION BY entity ORDER BY k) FROM T) w WHERE {MARCH}"),
    (ALL, f"SELECT * FROM (SELECT day, k FROM T QUALIFY rank() OVER (ORDER BY k) < 20) w WHERE {MARCH}"),
    (ALL, "SELECT * FROM (SELECT day, count(*) FROM T GROUP BY ROLLUP (day)) g WHERE day IS NULL OR day = '2025-03-15'"),
    (ALL, "SELECT day, count(*) FROM T GROUP BY ROLLUP (day) HAVING day IS NULL OR day = '2025-03-15'"),
    (ALL, f"SELECT * FROM (SELECT entity, min(day) AS day FROM T GROUP BY 1) g WHERE {MARCH}"),
    (ALL, "SELECT n, k FROM (SELECT 1 AS n) one LEFT JOIN T f ON f.entity = one.n WHERE day IS NULL OR day = '2025-03-01'"),
    (ALL, f"SELECT n, k FROM (SELECT 1 AS n) one FULL JOIN T f ON f.entity = one.n AND {MARCH}"),
    (ALL, f"SELECT n, k FROM T f LEFT JOIN (SELECT 1 AS n) one ON f.entity = one.n AND {MARCH}"),
    (ALL, f"WITH c AS (SELECT * FROM T) SELECT k, (SELECT count(*) FROM c) FROM c WHERE {MARCH}"),
    (ALL, "WITH RECURSIVE r AS (SELECT k, day FROM T WHERE abs(k) = 0 UNION ALL SELECT f.k, f.day FROM r JOIN T f ON f.k = r.k + 1 "
          f"WHERE abs(f.k) < 5) SELECT k FROM r WHERE {MARCH}"),
]


@pytest.mark.parametrize("kind", KINDS)
def test_conditions_are_derived_through_query_blocks(both, kind):
    check(both, KINDS[kind], DERIVED, disabled="drop,merge")
    check(both, KINDS[kind], [(ALL, DERIVED[0][1])], disabled="drop,merge,derive")


@pytest.mark.parametrize("kind", KINDS)
def test_a_constant_grouping_key_is_null_in_the_total(both, kind):
    for key, condition in (("'Actual'", "s IS NULL"), ("upper('a')", "coalesce(s, 'Total') = 'Total'")):
        sql = f"SELECT n FROM (SELECT {key} AS s, count(*) AS n FROM {KINDS[kind]} GROUP BY ROLLUP ({key})) g WHERE {condition}"
        assert rows(both, sql) == [(120,)], sql
    check(both, KINDS[kind], [(0, "SELECT n FROM (SELECT 'Actual' AS s, count(*) AS n FROM T GROUP BY ROLLUP (day)) g WHERE s = 'Plan'")])


def test_arms_of_different_numeric_types_stop_a_condition(both):
    both.run(f"CREATE TABLE wide (n BIGINT) PARTITION BY (n) PROPERTIES ({LOCAL})", "CREATE TABLE wide (n BIGINT)")
    both.run("INSERT INTO wide VALUES (9007199254740993), (1)")
    check(both, "", [(2, "SELECT * FROM (SELECT n FROM wide UNION ALL SELECT 2e0) u WHERE n = 9007199254740992"),
                     (1, "SELECT * FROM (SELECT n FROM wide UNION ALL SELECT n FROM wide) u WHERE n = 1")], disabled="drop,merge")


@pytest.mark.parametrize("kind", ["local", "shared"])
def test_cached_plans_and_partial_results_serve_other_values(both, kind):
    grouped = "SELECT * FROM (SELECT day, entity, count(*) AS n FROM T GROUP BY 1, 2) g WHERE "
    assert kind != "local" or "tabletRatio=1/4" in explain(both, on("stored", grouped) + "entity = 3")
    conditions = [f"day = '2025-0{n}-15' AND entity = {n % 5}" for n in (1, 1, 2, 3, 4, 5)] + [f"entity = {n}" for n in range(5)]
    try:
        for cache in ("false", "true"):
            both.cursor.execute(f"SET enable_query_cache = {cache}, roost_query_cache_rows = 1")
            for condition in [*conditions, "n > 0"]:
                assert rows(both, on(KINDS[kind], grouped + condition)) == expected(both, grouped + condition), condition
    finally:
        both.cursor.execute("SET enable_query_cache = DEFAULT, roost_query_cache_rows = DEFAULT")


def where(months, *conditions):
    return [(months, f"SELECT k FROM T WHERE {condition}") for condition in conditions]


EVALUATED = [
    *where(1, "date_trunc('month', day) = '2025-03-01'", "year(day) * 100 + month(day) = 202503", "date_format(day, '%Y-%m') = '2025-03'",
           "day >= '2025-03-01 00:00:00' AND day <= '2025-03-31 23:59:59'", "CAST(day AS VARCHAR) LIKE '2025-03%'",
           "extract(MONTH FROM day) = 3 AND entity + 0 = 1", "NOT (day < '2025-03-01' OR day > '2025-03-31')"),
    *where(3, "quarter(day) = 2", "month(day) IN (1, 6, 12)"),
    *where(0, "year(day) + 0 = 2024"),
    *where(ALL, "month(day) = entity + 1", "month(day) = 3 OR entity = 1"),
    (1, "SELECT k FROM (SELECT k, month(day) AS m FROM T) v WHERE m = 7"),
]


@pytest.mark.parametrize("kind", KINDS)
def test_any_condition_on_the_date_prunes(both, kind):
    check(both, KINDS[kind], EVALUATED)
    if kind != "hive":
        check(both, KINDS[kind], [(ALL, EVALUATED[1][1])], disabled="evaluate")


@pytest.mark.parametrize("partitioning", ["stamped PARTITION BY date_trunc('month', ts)", "folder.d.stamped PARTITION BY month(ts)"])
def test_a_condition_on_a_time_prunes_only_by_what_holds_all_day(both, partitioning):
    table = partitioning.split()[0]
    both.cursor.execute(f"CREATE TABLE {partitioning} AS SELECT n, hours_add('2025-01-01', n * 7) AS ts "
                        "FROM TABLE(generate_series(0, 1250)) g(n) UNION ALL SELECT -1, NULL")
    every = 13
    for months, condition in (
            (1, "date_format(ts, '%Y-%m') = '2025-03'"), (1, "year(ts) * 100 + month(ts) = 202503"),
            (1, "to_char(ts, 'YYYY-MM') = '2025-03'"),
            (1, "month(ts - INTERVAL 1 MONTH) = 2"), (1, "date_trunc('month', ts) = '2025-03-01' AND hour(ts) = 7"),
            (2, "month(convert_tz(ts, '+00:00', '+09:00')) = 3"), (3, "month(convert_tz(ts, 'UTC', 'America/New_York')) = 3"),
            (2, "convert_tz(ts, '+00:00', '-05:00') BETWEEN '2025-03-01' AND '2025-03-31 23:59:59'"),
            (1, "ts + INTERVAL 1 DAY > '2025-03-02 10:00:00' AND ts + INTERVAL 1 DAY <= '2025-04-01 03:00:00'"),
            (1, "date(ts) IN (SELECT day FROM calendar WHERE period = '2025-03')"),
            (2, "ts BETWEEN (SELECT min(day) FROM calendar WHERE month_no = 3) AND (SELECT min(day) FROM calendar WHERE month_no = 4)"),
            (every, "hour(ts) = 23"), (every, "date_format(ts, '%m %H') = '03 07'"), (every, "month(ts + INTERVAL 20 HOUR) = 3"),
            (None, "coalesce(month(ts), 3) = 3"), (None, "month(ts) IS NULL")):
        sql = f"SELECT n FROM {table} WHERE {condition}"
        got = kept(both, sql), rows(both, sql)
        both.cursor.execute("SET roost_disabled_rules = 'evaluate,lookup'")
        unpruned = rows(both, sql)
        both.cursor.execute("SET roost_disabled_rules = ''")
        assert unpruned and got == (months or got[0], unpruned), (condition, got[0])


def test_a_decimal_literal_prunes_files_by_their_bounds(both):
    both.cursor.execute("CREATE TABLE folder.d.priced (n INT, price DECIMAL(9, 2))")
    both.duck.execute("CREATE TABLE priced (n INT, price DECIMAL(9, 2))")
    for values in "(-2, -1.50), (-1, -1.25)", "(1, 1.25), (2, 1.50)", "(3, 1.51), (4, 9.00)":
        both.cursor.execute(f"INSERT INTO folder.d.priced VALUES {values}")
        both.duck.execute(f"INSERT INTO priced VALUES {values}")
    for literal in "1.5", "1.505", "1.510", "-1.25", "-1.255", "2.0", "2.5", "-1.5", "1.51e0", ".5":
        for condition in (f"{column} {op} {literal}" for column in ("n", "price") for op in ("=", "<>", "<", ">", "<=", ">=")):
            expected_rows = both.duck.sql(f"SELECT n FROM priced WHERE {condition}").fetchall()
            assert rows(both, f"SELECT n FROM folder.d.priced WHERE {condition}") == sorted(expected_rows, key=repr), condition
    assert kept(both, "SELECT n FROM folder.d.priced WHERE price > 1.50") == 1


@pytest.mark.parametrize("table", ["coded", "folder.d.coded"])
def test_expressions_on_listed_values_prune(both, table):
    both.cursor.execute(f"CREATE TABLE {table} PARTITION BY (region, fy) AS SELECT k, nullif(concat('r', k % 3), 'r0') AS region, "
                        "CAST(2024 + k % 2 AS INT) AS fy FROM stored")
    for parts, count, condition in ((2, 40, "upper(region) = 'R1'"), (1, 20, "concat(region, fy) = 'r22025'"),
                                    (2, 40, "coalesce(region, '') = ''"),
                                    (2, 40, "region IN (SELECT concat('r', month_no) FROM calendar WHERE period = '2025-02')")):
        sql = f"SELECT k FROM {table} WHERE {condition}"
        assert (kept(both, sql), len(rows(both, sql))) == (parts, count), condition


JOINED = "SELECT k FROM T f JOIN calendar c ON c.day = f.day WHERE "
LOOKED_UP = [
    (1, JOINED + "c.period = '2025-03'"),
    (0, JOINED + "c.period = '2024-03'"),
    (2, "SELECT k FROM calendar c, T f WHERE f.day = c.day AND c.month_no IN (2, 11)"),
    (1, "SELECT k FROM (SELECT k, period FROM (SELECT * FROM T) f LEFT JOIN (SELECT * FROM calendar) c ON c.day = f.day) v "
        "WHERE period = '2025-03'"),
    (1, "WITH c AS (SELECT day FROM calendar WHERE month_no = 5) SELECT c.day, k FROM c LEFT JOIN T f ON f.day = c.day"),
    (1, "SELECT k FROM T f JOIN (SELECT period, min(day) AS a, max(day) AS b FROM calendar GROUP BY 1) p ON f.day BETWEEN a AND b "
        "WHERE period = '2025-03'"),
    (3, "SELECT k FROM T f JOIN calendar c ON f.day <= c.day AND f.day >= date_trunc('quarter', c.day) WHERE c.day_key = 20250630"),
    (1, "SELECT k FROM T f JOIN calendar c ON c.day = f.day JOIN calendar p ON p.period = c.period WHERE p.day_key = 20250601"),
    (1, "WITH p AS (SELECT DATE '2025-12-01' AS since) SELECT k FROM T f, p WHERE f.day >= p.since"),
    *where(1, "day IN (SELECT day FROM calendar WHERE period = '2025-03')", "day >= (SELECT min(day) FROM calendar WHERE month_no = 12)",
           "day = (SELECT day FROM calendar WHERE day_key < 20250316 ORDER BY day DESC LIMIT 1)"),
    (1, "SELECT k FROM T f WHERE EXISTS (SELECT 1 FROM calendar c WHERE c.day = f.day AND month_no = 8)"),
    (11, "SELECT k FROM T WHERE day NOT IN (SELECT day FROM calendar WHERE period = '2025-03')"),
    # The calendar does not restrict these, or could give other rows in a second run.
    (ALL, "SELECT k, period FROM T f LEFT JOIN calendar c ON c.day = f.day AND c.period = '2025-03'"),
    (ALL, "SELECT k FROM T f LEFT JOIN calendar c ON c.day = f.day AND month_no = 3 WHERE c.period IS NULL OR c.day = f.day"),
    (ALL, JOINED + "c.period = '2025-03' OR entity = 1"),
    (ALL, "SELECT k FROM T WHERE day >= (SELECT day FROM calendar WHERE month_no = 12 ORDER BY day_key LIMIT 1)"),
]


@pytest.mark.parametrize("kind", KINDS)
def test_small_tables_choose_the_files(both, kind):
    check(both, KINDS[kind], LOOKED_UP)
    check(both, KINDS[kind], [(ALL, LOOKED_UP[0][1])], disabled="lookup")


@pytest.mark.parametrize("table", ["keyed", "folder.d.keyed", "folder.d.unpartitioned"])
def test_a_calendar_prunes_by_an_integer_key(both, table):
    select = "SELECT k, f.day, day_key FROM stored f JOIN calendar c ON c.day = f.day"
    if table == "keyed":
        ranges = ", ".join(f"PARTITION p{m} VALUES [('2025{m:02}01'), ('2025{m:02}32'))" for m in range(1, 13))
        both.cursor.execute(f"CREATE TABLE keyed (k INT, day DATE, day_key INT) PARTITION BY RANGE (day_key) ({ranges})")
        both.cursor.execute(f"INSERT INTO keyed {select}")
        assert kept(both, "SELECT k FROM keyed WHERE day_key DIV 100 = 202503") == 1
    elif table.endswith("unpartitioned"):
        both.cursor.execute(f"CREATE TABLE {table} AS {select} WHERE month_no = 1")
        for month in (2, 3, 12):
            both.cursor.execute(f"INSERT INTO {table} {select} WHERE month_no = {month}")
    else:
        both.cursor.execute(f"CREATE TABLE {table} PARTITION BY month(day) AS {select}")
    both.cursor.execute("CREATE TABLE IF NOT EXISTS folder.d.calendar AS SELECT * FROM calendar")
    for calendar in ("calendar", "folder.d.calendar"):
        for rest in (f"JOIN {calendar} c ON c.day_key = f.day_key WHERE period = '2025-03'",
                     f"WHERE day_key IN (SELECT day_key FROM {calendar} WHERE month_no = 3)",
                     f"WHERE day_key >= (SELECT min(day_key) FROM {calendar} WHERE month_no = 12)"):
            sql = f"SELECT k FROM {table} f {rest}"
            assert (kept(both, sql), len(rows(both, sql))) == (1, 10), sql


def test_a_lookup_by_ranges_must_be_cheaper_than_the_scan(both):
    for lines, months in (1000, 1), (9000, ALL):
        both.create(f"bank{lines}", f"SELECT k, DATE '2025-03-17' AS paid FROM range({lines}) r(k)", properties=LOCAL)
        check(both, KINDS["iceberg"], [(months, f"SELECT count(*) FROM T JOIN bank{lines} b ON day BETWEEN paid - INTERVAL 5 DAY AND paid "
                                                "WHERE b.k > 7")])


def test_a_lookup_reads_the_snapshot_of_its_statement(both):
    run, sql = both.cursor.execute, "SELECT count(*) FROM stored WHERE day IN (SELECT day FROM chosen)"
    run(f"CREATE TABLE chosen (id INT, day DATE) PRIMARY KEY (id) PROPERTIES ({LOCAL})")
    for n in range(1, 5):  # The later runs have a generic plan.
        run(f"INSERT INTO chosen VALUES ({n}, '2025-0{n}-15')")
        assert (rows(both, sql), kept(both, sql)) == ([(10 * n,)], n)
    run("BEGIN")
    assert rows(both, sql) == [(40,)]
    both.engine.sql("DELETE FROM pruning.chosen WHERE id < 3")
    assert rows(both, sql) == [(40,)]
    run("INSERT INTO chosen VALUES (9, '2025-09-15')")
    assert rows(both, sql) == [(50,)]
    run("COMMIT")
    assert (rows(both, sql), kept(both, sql)) == ([(30,)], 3)


def test_hidden_rows_choose_no_files(both):
    run = both.cursor.execute
    run(f"CREATE TABLE secret PROPERTIES ({LOCAL}) AS SELECT * FROM calendar")
    run("CREATE ROW ACCESS POLICY first_half AS (m INT) RETURNS BOOLEAN -> m <= 6")
    run("ALTER TABLE secret ADD ROW ACCESS POLICY first_half ON (month_no)")
    run("CREATE USER reader")
    run("GRANT SELECT ON ALL TABLES IN DATABASE pruning TO reader")
    with both.engine.connect(user="reader", database="pruning") as connection:
        reader = types.SimpleNamespace(cursor=connection.cursor())
        joined = "SELECT k FROM stored f JOIN secret c ON c.day = f.day WHERE "
        for condition, want in (("month_no IN (3, 9)", (1, 10)), ("month_no = 9", (0, 0))):
            assert (kept(reader, joined + condition), len(rows(reader, joined + condition))) == want
        # Whether a condition fails on a hidden row must not show.
        failing = joined + "assert_true(c.day_key <> {}) AND month_no > 0"
        assert kept(reader, failing.format(20250901)) == kept(reader, failing.format(20250999))


@pytest.mark.parametrize("kind", KINDS)
def test_a_query_without_rows_reads_no_file(both, kind):
    check(both, KINDS[kind], [
        *where(0, "1 = 0", "FALSE", "k > 0 AND (0 = 1 OR 'a' = 'b')"), *where(ALL, "1 = 1", "1 = 0 OR k >= 0"),
        (0, "SELECT entity, count(*) FROM T JOIN calendar USING (day) GROUP BY 1 LIMIT 0"), (0, "SELECT count(*) FROM T WHERE 1 = 0"),
        (0, "SELECT * FROM (SELECT k FROM T ORDER BY k LIMIT 5) l WHERE 0 = 1"),
        (0, "SELECT k FROM (SELECT 'Actual' AS scenario, k FROM T UNION ALL SELECT 'Plan', 1) u WHERE scenario = 'Plan'"),
        (ALL, "SELECT count(*), (SELECT max(k) FROM T) FROM calendar WHERE 1 = 0"),
        (ALL, "SELECT k, period FROM T LEFT JOIN calendar ON 1 = 0"), *where(0 if kind != "local" else ALL, "1 + 1 = 3")])
    for n in (0, 0, 0, 1, 0, 1):  # These share a generic plan.
        assert len(rows(both, f"SELECT k FROM {KINDS[kind]} WHERE 1 = {n}")) == 120 * n


@pytest.mark.parametrize("kind", KINDS)
def test_explain_names_the_condition_that_could_not_prune(both, kind):
    table = KINDS[kind]
    assert "not pruned by month(day) = entity" in explain(both, f"SELECT k FROM {table} WHERE month(day) = entity")
    assert "not pruned by day >= " in explain(both, f"SELECT k FROM (SELECT * FROM {table} LIMIT 500) l WHERE {MARCH}")
    pruned = explain(both, f"SELECT k FROM {table} f JOIN calendar c USING (day) WHERE quarter(f.day) = 1 AND month_no > 1 AND k % 2 = 0")
    assert "not pruned" not in pruned and re.search(r"files=2\b|\{[2-8] files kept\}", pruned), pruned


EXTREMES = [
    (1, "SELECT max(day) FROM T"), (1, "SELECT min(day) FROM T"), (2, "SELECT min(day), year(max(day)) FROM T"),
    *where(1, "day = (SELECT max(day) FROM T)", "(SELECT min(day) FROM T) >= day"),
    *where(2, "day > (SELECT max(day) FROM T) - INTERVAL 1 MONTH"),
    *where(ALL, "day < (SELECT max(day) FROM T)", "day = (SELECT max(day) FROM T WHERE k + 0 < 3)"),
    (ALL, "SELECT max(day), count(*) FROM T"), (ALL, "SELECT max(day), max(k) FROM T"), (ALL, "SELECT entity, max(day) FROM T GROUP BY 1"),
    (ALL, "SELECT max(day) FROM T WHERE k + 0 < 3"), (ALL, "SELECT max(CASE WHEN k < 3 THEN day END) FROM T"),
]


@pytest.mark.parametrize("kind", ["local", "shared", "iceberg"])
def test_bounds_choose_the_files_of_min_and_max(both, kind):
    check(both, KINDS[kind], EXTREMES)
    check(both, KINDS[kind], [(ALL, EXTREMES[0][1])], disabled="bounds")


@pytest.mark.parametrize("key", ["DUPLICATE", "PRIMARY"])
def test_a_partition_without_visible_rows_bounds_nothing(both, key):
    run = both.cursor.execute
    run(f"CREATE TABLE gone_{key} (k INT, day DATE) {key} KEY (k, day) PARTITION BY date_trunc('month', day) PROPERTIES ({LOCAL})")
    run(f"INSERT INTO gone_{key} SELECT k, day FROM stored")
    run(f"DELETE FROM gone_{key} WHERE k % 12 IN (0, 11)")
    assert [str(day) for day in rows(both, f"SELECT min(day), max(day) FROM gone_{key}")[0]] == ["2025-02-15", "2025-11-15"]


def test_manifests_count_rows_only_without_deletes_and_policies(both):
    check(both, KINDS["iceberg"], [(0, "SELECT count(*) FROM T"), (0, "SELECT 2 * count(1), count(*) + 1 FROM T ORDER BY 1"),
                                   (ALL, "SELECT count(day) FROM T"), (ALL, "SELECT count(DISTINCT 1) FROM T"),
                                   (ALL, "SELECT count(*) FROM T WHERE k + 0 > 5"), (ALL, "SELECT count(*) FROM T, calendar")])
    table = Iceberg(both.engine, both.duck, rng("counted"), "counted", ROWS)
    table.append(ROWS)
    table.commit()
    check(both, "", [(0, "SELECT count(*) FROM folder.d.counted")])
    table.delete_by_position("k < 7")
    table.commit()
    check(both, "", [(1, "SELECT count(*) FROM folder.d.counted")])
    run = both.cursor.execute
    run("CREATE TABLE folder.d.guarded PARTITION BY month(day) AS SELECT * FROM stored")
    run("CREATE ROW ACCESS POLICY early AS (n INT) RETURNS BOOLEAN -> n % 12 < 6")
    run("ALTER TABLE folder.d.guarded ADD ROW ACCESS POLICY early ON (k)")
    run("CREATE USER counter")
    run("GRANT USAGE ON CATALOG folder TO counter")
    run("GRANT SELECT ON TABLE folder.d.guarded TO counter")
    got = [both.engine.sql(f"SELECT {value} FROM folder.d.guarded", user="counter") for value in ("count(*)", "month(max(day))")]
    assert got == [((60,),), ((6,),)]


def test_a_count_from_manifests_survives_a_materialized_view_of_a_derived_table(both):
    run, some = both.cursor.execute, "SELECT k, day FROM stored WHERE entity = 1"
    run(f"CREATE MATERIALIZED VIEW one_entity REFRESH MANUAL AS {some}")
    try:
        run("REFRESH MATERIALIZED VIEW one_entity WITH SYNC MODE")
        joined = f"FROM shared s LEFT JOIN ({some}) a USING (k)"
        assert "MaterializedView: one_entity" in explain(both, f"SELECT count(a.day) {joined}")
        assert rows(both, f"SELECT (SELECT count(*) FROM folder.d.facts), count(a.day) {joined}") == [(120, 24)]
    finally:
        run("DROP MATERIALIZED VIEW one_entity")


@pytest.mark.parametrize("kind", KINDS)
def test_a_stale_materialized_view_of_a_small_table_loses_no_rows(both, kind):
    run, small = both.cursor.execute, f"closing_{kind}"
    run(f"CREATE TABLE {small} (id INT, day DATE) PRIMARY KEY (id) PROPERTIES ({LOCAL})")
    run(f"INSERT INTO {small} VALUES (1, '2025-03-15'), (2, '2025-03-15')")
    days = f"SELECT day FROM {small} GROUP BY day"
    run(f"CREATE MATERIALIZED VIEW closed REFRESH MANUAL PROPERTIES ('query_rewrite_consistency' = 'loose') AS {days}")
    try:
        run("REFRESH MATERIALIZED VIEW closed WITH SYNC MODE")
        sql = f"SELECT month(day), count(*) FROM {KINDS[kind]} WHERE day IN ({days}) AND k < 200 GROUP BY 1"
        for n in range(3):  # These leave a generic plan.
            assert (rows(both, sql.replace("200", f"20{n}")), kept(both, sql)) == ([(3, 10)], 1)
        run(f"UPDATE {small} SET day = '2025-04-15' WHERE id > 0")
        assert "MaterializedView: closed, stale" in explain(both, sql)
        for _ in range(3):
            assert rows(both, sql) == [(3, 10)]
    finally:
        run("DROP MATERIALIZED VIEW closed")


def days_from(start, count, step=1, clock=""):
    return ", ".join(f"'{datetime.date.fromisoformat(start) + datetime.timedelta(i * step)}{clock}'" for i in reversed(range(count)))


@pytest.mark.long("variants", cases="shared|hive")
@pytest.mark.parametrize("kind", KINDS)
def test_listed_days_become_ranges(both, kind):
    spring = days_from("2025-03-15", 32, clock=" 00:00:00")
    lists = [spring, spring.replace("04-15", "04-16"), spring.replace("03-15 00", "03-15 01"), f"{spring}, NULL", f"{spring}, {spring}",
             f"{spring}, '2025-09-15'", days_from("2025-01-01", 90, step=2), *(days_from(f"2025-0{n}-16", 30) for n in range(1, 7))]
    view = "SELECT count(*), sum(k) FROM (SELECT k, CAST(day AS DATETIME) AS moment FROM T) v WHERE moment IN ({})"
    for shape in (view, view + " OR k = 7", view.replace(" IN", " NOT IN"), view.replace("moment IN", "date(moment) IN")):
        for case in map(shape.format, lists):
            assert rows(both, on(KINDS[kind], case)) == expected(both, case), case
    check(both, KINDS[kind], [(2, view.format(spring)), *where(2, f"day IN ({spring})")])
    assert "2025-04-14" not in explain(both, on(KINDS[kind], view.format(spring)))


def test_listed_midnights_exclude_other_times_of_their_days(both):
    both.run(f"CREATE TABLE moments (k INT, t DATETIME) PROPERTIES ({LOCAL})", "CREATE TABLE moments (k INT, t DATETIME)")
    both.run("INSERT INTO moments VALUES (1, '2025-03-01 00:00:00'), (2, '2025-03-02 10:00:00'), (3, '2025-03-31 23:59:59'), "
             "(4, '2025-04-01 00:00:00'), (5, NULL)")
    for operand in ("t", "CAST(t AS DATETIME)", "date(t)", "CAST(CAST(t AS DATE) AS DATETIME)"):
        sql = f"SELECT k FROM moments WHERE {operand} IN ({days_from('2025-03-01', 31)})"
        assert rows(both, sql) == expected(both, sql), sql


def test_a_generic_plan_keeps_no_days_beside_a_materialized_view(both):
    """The view matches only before merging. The list becomes a range only there, since merging moves it into the subquery."""
    run = both.cursor.execute
    run("CREATE MATERIALIZED VIEW late REFRESH DEFERRED MANUAL AS SELECT day, day_key FROM calendar WHERE month_no > 1")
    try:
        run("REFRESH MATERIALIZED VIEW late WITH SYNC MODE")
        for month in range(2, 8):
            sql = (f"WITH chosen AS (SELECT k FROM T WHERE day IN ({days_from(f'2025-0{month}-01', 25)})) SELECT min(day_key) FROM T f "
                   "LEFT JOIN (SELECT day, day_key FROM calendar WHERE month_no > 1) c ON c.day = f.day WHERE k IN (SELECT k FROM chosen)")
            assert rows(both, on("stored", sql)) == expected(both, sql), month
        assert "MaterializedView: late" in explain(both, on("stored", sql))
    finally:
        run("DROP MATERIALIZED VIEW late")


def generic_hits(both):
    with urllib.request.urlopen(f"http://127.0.0.1:{both.engine.http_port}/metrics") as reply:
        return float(re.search(r"^roost_fe_generic_plan_hits_total (\S+)", reply.read().decode(), re.MULTILINE)[1])


@pytest.mark.parametrize("kind", ["iceberg", "hive"])
def test_a_generic_plan_chooses_external_files_for_each_run(both, kind):
    for condition in ("f.day = '2025-0{}-15'", "month(f.day) = {}", "period = '2025-0{}'", "4 = {}"):
        before = generic_hits(both)
        for month in range(1, 6):
            case = f"SELECT k FROM (SELECT * FROM T) f JOIN calendar c ON c.day = f.day WHERE {condition.format(month)}"
            assert rows(both, on(KINDS[kind], case)) == expected(both, case), case
        assert generic_hits(both) >= before + 3, condition


def test_a_generic_plan_follows_an_external_table(both):
    run, sql = both.cursor.execute, "SELECT * FROM (SELECT * FROM glue.d.changing) v WHERE k = {}"
    run("CREATE TABLE glue.d.changing (k INT)")
    for n in range(1, 5):
        run(f"INSERT INTO glue.d.changing VALUES ({n})")
        assert rows(both, sql.format(n)) == [(n,)]
        assert rows(both, "SELECT count(*) FROM (SELECT * FROM glue.d.changing) v") == [(n,)]
    run("DROP TABLE glue.d.changing FORCE")
    run("CREATE TABLE glue.d.changing AS SELECT 'new' AS note, 5 AS k")
    assert rows(both, sql.format(5)) == [("new", 5)]


def test_a_cached_plan_serves_only_its_time_zone(both):
    sql = "SELECT hour(convert_tz(day, '+00:00', @@session.time_zone)) FROM stored WHERE k = {}"
    before = generic_hits(both)
    try:
        for hour in (1, 2, 1):
            both.cursor.execute(f"SET time_zone = '+0{hour}:00'")
            assert [rows(both, sql.format(k)) for k in range(4)] == [[(hour,)]] * 4
    finally:
        both.cursor.execute("SET time_zone = DEFAULT")
    assert generic_hits(both) >= before + 4


def test_lookups_count_toward_the_timeout(both):
    slow = ("SELECT max(a.day) FROM calendar a, calendar b, calendar c, calendar d "
            "WHERE md5(concat(a.day, b.day, c.day, d.day)) > 'f'")
    started = time.monotonic()
    with pytest.raises(pymysql.Error, match="time limit"):
        rows(both, f"SELECT /*+ SET_VAR(query_timeout = 3) */ k FROM stored WHERE day = ({slow})")
    assert time.monotonic() - started < 6
