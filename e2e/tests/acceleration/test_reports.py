"""Reports run in the scan however they are spelled, and their plans do not grow faster than their text."""
import re

import pytest
from faults_fixture import Faulty, rng, rounds
from report_generator import MEASURES, TIMES, report, tables
from scan_fixture import LOCAL, SHARED, USED, Both
from size_generator import each, statement


@pytest.fixture(name="shop", scope="module")
def shop_tables():
    with Faulty(be=1, s3=False) as engine:
        both = Both(engine, "shop")
        for name, select in tables(110_000).items():
            both.create(name, select, properties=LOCAL)
            both.cursor.execute(f"ANALYZE TABLE {name}")
        both.cursor.execute("SET enable_query_cache = false, time_zone = 'UTC'")
        yield both


def create(shop, **selects):
    for name, select in selects.items():
        shop.create(name, select, properties=LOCAL)
        shop.cursor.execute(f"ANALYZE TABLE {name}")


def explain(shop, sql):
    shop.cursor.execute("EXPLAIN " + sql)
    return str(shop.cursor.fetchall())


@pytest.mark.parametrize(("tool", "time"), [(tool, time) for tool, times in TIMES.items() for time in times], ids=str)
def test_time_buckets_are_keys(shop, tool, time):
    assert shop.check(*(f"SELECT {bucket}, sum(amount) FROM sales GROUP BY 1" for bucket in time)) == USED, tool


@pytest.mark.parametrize("measure", MEASURES, ids=lambda measure: measure[0][:40])
def test_measures_are_computed_in_the_scan(shop, measure):
    source = "sales JOIN stores ON stores.id = store JOIN products ON products.id = product"
    assert shop.check(*(f"SELECT city, {m} FROM {source} GROUP BY 1" for m in measure)) == USED


def test_generated_reports_agree_with_duckdb(shop):
    chance = rng("reports")
    reports = [report(chance, tool) for tool in TIMES for _ in range(rounds(4, 100))]
    paths = [shop.check(r.roost, r.duckdb) for r in reports]
    assert paths.count(USED) > len(paths) * 0.6, set(paths)


def test_a_zone_with_an_odd_offset_is_not_read_by_quarter_hours(shop):
    """Liberia was 44.5 minutes behind UTC until 1972."""
    create(shop, early="SELECT k::INT AS k, TIMESTAMP '1971-05-01' + to_seconds(k * 20) AS ts FROM range(20000) r(k)")
    buckets = ("date(convert_tz(ts, 'UTC', 'Africa/Monrovia'))", "(ts - INTERVAL 2670 SECOND)::DATE")
    assert shop.check(*(f"SELECT {b}, count(*) FROM early GROUP BY 1" for b in buckets)) == "the lookup of 'ts' failed"


@pytest.mark.parametrize("bucket", ["date(ts + INTERVAL 1 SECOND)", "unix_timestamp(ts) DIV 90", "date_format(ts, 'yyyy-MM-dd HH:mm:ss')",
                                    "(unix_timestamp(ts) - 1710000000) DIV 3600", "round(unix_timestamp(ts) / 3600)",
                                    "time_slice(ts, INTERVAL 7 MINUTE)", "time_slice(ts, INTERVAL 5 HOUR, CEIL)",
                                    "ts + INTERVAL 1 HOUR > '2024-03-05'", "date(ts + INTERVAL units HOUR)"])
def test_other_uses_of_a_time_keep_their_precision(shop, bucket):
    results = []
    for rows in (0, 1):
        shop.cursor.execute(f"SELECT /*+ SET_VAR(roost_scan_aggregation_rows = {rows}) */ count(*), sum(n * n) "
                            f"FROM (SELECT count(*) n FROM sales GROUP BY {bucket}) x")
        results.append(shop.cursor.fetchall())
    assert results[0] == results[1]


@pytest.mark.parametrize("bound", ["-9223372036854775808", "TRY_CAST('-inf' AS DOUBLE)", "-1e308 * 10"])
def test_extreme_constants_have_a_plan(shop, bound):
    assert shop.path(f"SELECT store, count(*) FROM sales WHERE CAST(k AS BIGINT) * 2 > {bound} OR units = 1 GROUP BY 1") == USED


@pytest.mark.parametrize(("sql", "why"), [
    ("SELECT store, median(amount) FROM sales GROUP BY 1", "the aggregate median() is not supported"),
    ("SELECT store, sum(sin(cost)) FROM sales GROUP BY 1", "'cost' is needed for each row"),
])
def test_explain_says_why_the_planner_declined(shop, sql, why):
    assert f"not aggregated in the scan: {why}" in explain(shop, sql)


@pytest.mark.long("limits")
def test_a_long_case_has_one_class_for_each_result(shop):
    branches = " ".join(f"WHEN 's{i}' THEN {'-' * (i % 2)}amount" for i in range(900))
    sql = f"SELECT sum(CASE store {branches} END) FROM sales"
    assert shop.check(sql) == USED
    assert "rows into 2" in shop.profile(sql)


def test_a_chain_of_corrections_stays_shared(shop):
    assert shop.check(statement({"corrected codes": 25}, "(SELECT k, store AS code, amount FROM sales)")) == USED


@pytest.mark.parametrize(("condition", "scans"), [("units > 0", 3), ("upper(store) <> 'S1'", 3), ("md5(concat(k)) < 'a'", 1),
                                                  ("lower(concat(k)) < '5'", 1)])
def test_a_costly_cte_is_evaluated_once(shop, condition, scans):
    sql = f"WITH f AS (SELECT * FROM sales WHERE {condition}) " + each(3, "SELECT {i}, channel, count(*) FROM f GROUP BY 2", " UNION ALL ")
    assert not shop.difference(sql)
    assert explain(shop, sql).count("of sales") == scans


@pytest.mark.parametrize(("key", "order", "path"), [
    ("'p' || {}", "k // 40", "a runtime filter on 'sku' skips most rows"),
    ("{} * 1000000007", "k // 40", "a runtime filter on 'sku' skips most rows"),
    ("'p' || {}", "k % 2500", USED),
])
def test_a_selective_join_on_a_clustered_key_keeps_its_runtime_filter(shop, key, order, path):
    name = f"lines{len(key)}{len(order)}{path[1] == 'g':d}"
    create(shop, **{name: f"SELECT k::INT AS k, {key.format(f'({order})')} AS sku FROM range(100000) r(k)",
                    f"{name}_skus": f"SELECT n::INT AS n, {key.format('n')} AS id, 'b' || n AS brand FROM range(2500) r(n)"})
    assert shop.check(f"SELECT count(*), sum(k) FROM {name} JOIN {name}_skus ON id = sku WHERE brand = 'b7'") == path


@pytest.mark.parametrize(("where", "order", "used"), [("", "2 DESC, 1", True), ("", "3 DESC, 1", True), ("", "1", False),
                                                      ("WHERE units = 3", "2 DESC, 1", False)])
def test_the_first_groups_of_a_unique_key(shop, where, order, used):
    path = shop.check(f"SELECT k, sum(amount), count(*) FROM sales {where} GROUP BY k, store ORDER BY {order} LIMIT 7")
    assert (path == USED) == used


@pytest.mark.parametrize("where", ["units > 0", "units * units = 2", "upper(store) = 'NONE'", "brand = 'none' AND upper(region) = 'NONE'"])
def test_a_total_has_one_row_even_without_input(shop, where):
    source = f"FROM sales JOIN stores ON stores.id = store JOIN products ON products.id = product WHERE {where}"
    sql = f"SELECT count(*), count(1), sum(amount), min(units), count(DISTINCT customer), avg(units), stddev_pop(units) {source}"
    assert not shop.difference(sql)
    assert shop.path(sql) == shop.check(f"SELECT sum(2), min(3), sum(units * price) {source}") == USED
    assert "UNGROUPED_AGGREGATE" not in shop.profile(sql)
    assert not shop.difference(f"SELECT sum(2), min(3) {source}")
    assert not shop.difference(f"SELECT corr(units, cost), max_by(k, k), var_pop(cost) {source}")


def test_one_task_does_not_pair_dimensions_on_a_column_of_few_values(shop):
    create(shop, people="SELECT n::INT AS id, 'region ' || n % 6 AS region FROM range(20000) r(n)")
    sql = ("SELECT n FROM (SELECT DISTINCT region AS n FROM stores) r WHERE NOT EXISTS (SELECT 1 FROM people p, sales, stores s "
           "WHERE p.id = customer AND s.id = store AND p.region = s.region AND s.region = r.n AND units = 3)")
    assert not shop.difference(sql)
    assert max(map(int, re.findall(r"JOIN.*?\(rows=(\d+)", shop.profile(sql)))) < 110_000


@pytest.mark.long("limits")
@pytest.mark.parametrize("column", ["price", "products.id"])
def test_a_shared_join_returns_what_either_reader_needs(shop, column):
    rows = "FROM sales JOIN products ON products.id = product WHERE price > 11"
    sql = f"SELECT count(*), max(brand) {rows} AND amount > (SELECT max({column}) {rows})"
    for seed in range(1, 7):
        seeded = sql.replace("SELECT", f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */", 1)
        assert "an invalid plan" not in explain(shop, seeded)
        assert not shop.difference(seeded)


@pytest.mark.long("limits")
def test_one_cn_aggregates_what_several_would_shuffle():
    with Faulty(be=0, cn=2) as engine:
        engine.sql("CREATE DATABASE d")
        engine.sql(f"CREATE TABLE d.t (k INT, kind INT, a INT, b INT) DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ({SHARED})")
        engine.sql("INSERT INTO d.t SELECT range, range % 3, range DIV 8, range DIV 16 FROM range(8100000)")
        engine.sql("ANALYZE TABLE d.t")

        def tasks(select):
            return max(int(row[3]) for row in engine.sql(f"EXPLAIN SELECT {select} FROM d.t GROUP BY 1"))
        assert tasks("kind, count(DISTINCT a), count(DISTINCT b)") == 1
        assert tasks("kind, sum(a)") > 1
        assert tasks("a, median(b)") > 1, "the scan cannot compute it"
