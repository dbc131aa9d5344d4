"""Reports with new values share DuckDB's logical plan, also across loads, and agree with plain DuckDB."""
import contextlib
import re
import urllib.request

import duckdb
import pytest
from engine_fixture import Engine

ROWS = 40000
FACTS = ("INSERT INTO f SELECT range, nullif(range % 120, 7), concat('s', range % 9), "
         "CAST(concat(1968 + range % 5, '-03-1', range % 7) AS DATE), CAST(concat('1969-12-31 1', range % 8, ':00:00') AS DATETIME), "
         "CAST((range - 20000) * 0.25 AS DECIMAL(28, 4)) FROM range({}, {})")
LONG_LISTS = [tuple(range(n, 110)) for n in (1, 30, 12)]


def midnights(year, hour):
    return tuple(f"{year}-{month:02}-{day:02} {hour}:00:00" for month in range(1, year - 1964) for day in range(1, 29) if day % 7)


# The last value of each query must find the plan that the others left.
REPORTS = [
    ("SELECT s, sum(k) FROM f WHERE d >= '{}' AND d < DATE '1971-03-12' GROUP BY 1 ORDER BY 1",
     ["1970-03-11", "1972-01-01", "1971-03-12", "0001-01-01", "1969-03-14"]),
    ("SELECT sum(k) FROM f WHERE d >= date_trunc('year', DATE '{0}') AND d < DATE '{0}' + INTERVAL 11 MONTH",
     ["1970-04-13", "1969-03-31", "1972-02-29", "9999-01-01", "1971-04-14"]),
    ("SELECT count(k) FROM f WHERE t BETWEEN '{}' AND '1970-01-01'", ["1969-12-31", "1969-12-31 12:00:00", "1969-12-31 12:00:01"]),
    ("SELECT sum(k) FROM f WHERE g > {} AND g <> 50", [1, 127, 128, -129, 50, 1.5, -3]),
    ("SELECT sum(k) FROM f WHERE a > {} AND a <> 0.25", [1, "-0.5", ".75", "0.24999", "99999999999999", "100000000000000", "-17.2501"]),
    ("SELECT sum(k) FROM f WHERE s = 's1' AND s >= '{}'", ["s1", "s1", "s2", "it''s $1", ""]),
    ("SELECT sum(k) FROM f WHERE (s IN ('s1', '{}') AND g < 9) OR (s = 's2' AND g > 99)", ["s2", "s2", "s3", "s1", "s4", "s5"]),
    ("SELECT g, sum(k) FROM f GROUP BY 1 ORDER BY 2 DESC LIMIT {}", ["1", "0", "9000 OFFSET 7", "2 OFFSET 119", "3 OFFSET 4"]),
    ("SELECT count(k) FROM f WHERE g = 3 LIMIT {}", ["1", "9000", "1 OFFSET 1"]),
    ("WITH c AS (SELECT g, sum(k) n FROM f WHERE g > {0} GROUP BY 1) SELECT a.g, b.n FROM c a JOIN c b ON a.g = b.g + 1 "
     "ORDER BY 1 LIMIT {0}", [1, 2, 3]),
    ("SELECT name, sum(k) FROM (SELECT * FROM f WHERE a > {}) v JOIN m ON m.g = v.g GROUP BY 1 ORDER BY 1", [-7, 8, 9]),
    ("SELECT count(m.g), sum(k) FROM f LEFT JOIN m ON m.g = f.g AND m.name = 'n{0}' WHERE s <> 's{0}'", [1, 77, 2]),
    ("SELECT s, sum(k) FROM f WHERE g IN {} GROUP BY 1 ORDER BY 1", LONG_LISTS),
    ("SELECT sum(k) FROM f WHERE (g IN {0} AND s = 's1') OR (g IN {0} AND k IN {0}) OR a IN {0}", LONG_LISTS),
    ("SELECT name, sum(k) FROM f JOIN m ON m.g = f.g WHERE name IN {} GROUP BY 1 ORDER BY 1",
     [tuple(f"n{n}" for n in numbers) for numbers in LONG_LISTS]),
    ("SELECT count(k) FROM f WHERE d < current_date AND g > {}", [1, 2, 3]),
    ("SELECT count(k) FROM f WHERE s IN ('{}')", ["s1", "s2", "none", "s3"]),
    ("SELECT s, sum(k) FROM f WHERE CAST(d AS DATETIME) IN {} GROUP BY 1 ORDER BY 1",
     [midnights(1969, "00"), midnights(1970, "01"), midnights(1968, "00"), midnights(1971, "00")]),
]


@pytest.fixture(name="both", scope="module", params=[1, 2])
def started(request):
    with Engine(be=request.param, fe_conf="roost_everywhere_rows = 1000") as engine, duckdb.connect() as duck:
        engine.sql("CREATE DATABASE d")
        engine.sql("SET GLOBAL enable_query_cache = false")
        with contextlib.closing(engine.connect(database="d", autocommit=True)) as connection, connection.cursor() as cursor:
            cursor.execute("SET roost_scan_aggregation_rows = 1")
            for table in ("f (k INT, g TINYINT, s STRING, d DATE, t DATETIME, a DECIMAL(28, 4))",
                          "m (k2 INT, g TINYINT, name STRING)"):
                cursor.execute(f"CREATE TABLE {table} DISTRIBUTED BY HASH(g) BUCKETS 2 PROPERTIES ('replication_num' = '1')")
                duck.execute(f"CREATE TABLE {table}")
            for sql in (FACTS.format(0, ROWS), "INSERT INTO m SELECT range, range, concat('n', range % 50) FROM range(100)"):
                cursor.execute(sql)
                duck.execute(sql)
            yield engine, cursor, duck


def hits(engine):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics") as reply:
        return float(re.search(r"^roost_fe_logical_plan_hits_total (\S+)", reply.read().decode(), re.MULTILINE)[1])


def check(cursor, duck, sql):
    cursor.execute(sql)
    assert list(cursor.fetchall()) == duck.execute(sql).fetchall(), sql


@pytest.mark.parametrize(("query", "values"), REPORTS)
def test_new_values_after_a_load_are_not_optimized_again(both, query, values):
    engine, cursor, duck = both
    for value in values[:-1]:
        check(cursor, duck, query.format(value))
    for database in (cursor, duck):
        database.execute(FACTS.format(ROWS, ROWS + 50))
    before = hits(engine)
    check(cursor, duck, query.format(values[-1]))
    assert hits(engine) > before


@pytest.mark.parametrize("join", ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"])
@pytest.mark.parametrize("conditions", ["AND name = 'n{0}' WHERE k < {0}00", "AND k < {0}00 WHERE name = 'n{0}'",
                                        "WHERE k < {0}00 AND name IS NULL"])
def test_scans_get_the_filters_of_each_run(both, join, conditions):
    _, cursor, duck = both
    for n in range(1, 5):
        check(cursor, duck, f"SELECT k, k2 FROM f {join} m ON f.g = m.g {conditions.format(n)} ORDER BY 1 NULLS LAST, 2 NULLS LAST")


@pytest.mark.parametrize("both", [1], indirect=True)
@pytest.mark.parametrize("tables", [
    "f, m WHERE f.g = m.g AND name = 'n3'",
    "f, (SELECT * FROM m) v WHERE f.g = v.g AND name = 'n3'",
    "f, m WHERE f.g = m.g AND ((name = 'n3' AND k > 5) OR (name = 'n4' AND k > 6))",
    "f LEFT JOIN m ON f.g = m.g WHERE name = 'n3' AND f.g = m.g",
])
def test_the_runtime_filters_of_one_task_see_derived_filters(both, tables):
    _, cursor, _ = both
    cursor.execute(f"EXPLAIN ANALYZE SELECT k, name FROM {tables}")
    profile = "\n".join(str(cell) for row in cursor.fetchall() for cell in row)
    assert int(re.search(r"SCAN f .*\(rows=(\d+)", profile)[1]) < ROWS / 10, profile
