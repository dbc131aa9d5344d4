"""Joins and aggregation in the scan agree with plain DuckDB. ROOST_SOAK runs more schemas and queries."""
import re

import pytest
from faults_fixture import Faulty, rng, rounds
from money_generator import Generator, ledger
from scan_fixture import COPIED, LOCAL, NOT_ONE_SCAN, SHARED, USED, Both
from star_generator import Star

ROWS = 45000
TABLES = {
    "monthly": ("DUPLICATE KEY(k) PARTITION BY date_trunc('month', posted)", 2, LOCAL),
    "upserted": ("PRIMARY KEY(k)", 1, COPIED),
    "shared": ("PRIMARY KEY(k)", 1, SHARED),
}


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Faulty(be=2, cn=1) as engine:
        yield engine


@pytest.mark.long("variants", cases="upserted|shared")
@pytest.mark.parametrize("schema", range(rounds(1, 5)))
@pytest.mark.parametrize("table", TABLES)
def test_generated_stars_agree_with_duckdb(engine, table, schema):
    both, star, n = Both(engine, f"{table}{schema}"), Star(rng(f"{table}{schema}")), rounds(15, 300)
    keyed = "PRIMARY" in TABLES[table][0]
    for name, select in star.small_tables().items():
        both.create(name, select)
    both.create(table, star.fact_rows(ROWS), *TABLES[table])
    paths = both.compare(star, table, n)

    both.load(table, star.fact_rows(f"1, {ROWS + 900}, 11" if keyed else f"{ROWS}, {ROWS + 3000}"), replace=keyed)
    both.run(f"DELETE FROM {table} WHERE units = 3")
    both.run(f"DELETE FROM {table} WHERE k >= 16000 AND k < 17000")
    both.run("DELETE FROM d0 WHERE band = 2")
    paths += both.compare(star, table, n)
    print(dict(paths))
    assert paths[USED] > paths.total() / 2, paths

    both.run(f"ALTER TABLE {table} MODIFY COLUMN units BIGINT", f"ALTER TABLE {table} ALTER units TYPE BIGINT")
    both.run(f"ALTER TABLE {table} MODIFY COLUMN fee DECIMAL(20, 3)", f"ALTER TABLE {table} ALTER fee TYPE DECIMAL(20, 3)")
    both.run(f"ALTER TABLE {table} DROP COLUMN side")
    both.run(f"ALTER TABLE {table} ADD COLUMN side VARCHAR(60) DEFAULT 'debit'")
    both.load(table, star.fact_rows(f"{ROWS + 5000}, {ROWS + 7000}"))
    assert not both.compare(star, table, n // 3)[NOT_ONE_SCAN]
    assert both.check(f"SELECT side, units, sum(fee), min(fee) FROM {table} GROUP BY 1, 2") == USED


@pytest.fixture(name="small", scope="module")
def small_tables(engine):
    both = Both(engine, "small")
    both.create("f", """SELECT k::INT AS k, 'c' || k % 4 AS code, ['1', '2', 'x'][1 + k % 3] AS digits, 4611686018427387904 - k AS big,
        k::DECIMAL(38, 2) * 1000000000000000000 AS wide FROM range(9000) r(k)""")
    both.create("d", "SELECT n::INT AS n, 'c' || n // 2 AS twice, 'c' || n AS once FROM range(3) r(n)")
    return both


@pytest.mark.parametrize(("sql", "path"), [
    ("SELECT n, count(*), max(big) FROM f LEFT JOIN d ON code = once GROUP BY 1", USED),
    ("SELECT count(*), sum(k), count(DISTINCT code) FROM f JOIN d ON code = once WHERE n > 7", USED),
    ("SELECT n, count(*), sum(k), min(k) FROM f JOIN d ON code = twice GROUP BY 1", USED),
    ("SELECT n, count(DISTINCT digits) FROM f JOIN d ON code = twice GROUP BY 1", "a value of 'code' joins several rows"),
    ("SELECT code, sum(big) FROM f GROUP BY 1", USED),
    ("SELECT sum(big), sum(-big), sum(k - 3) FROM f", USED),
    ("SELECT n, sum(-big) FROM f JOIN d ON code = twice GROUP BY 1", USED),
    ("SELECT sum(abs(big - n)) FROM f JOIN d ON code = twice", "a value of 'code' joins several rows"),
    ("SELECT code, sum(wide) FROM f GROUP BY 1", USED),
    ("SELECT code, sum(floor(wide)) FROM f GROUP BY 1", "a value may exceed 64 bits or its type"),
])
def test_the_profile_says_why_the_scan_did_not_aggregate(small, sql, path):
    assert small.check(sql) == path


def test_min_n_and_max_n_keep_duplicates(small):
    small.cursor.execute("SELECT min_n(n, 3), max_n(n, 3) FROM f JOIN d ON code = once")
    assert small.cursor.fetchall() == (("[0,0,0]", "[2,2,2]"),)
    small.cursor.execute("SELECT DISTINCT min_n(k % 3, 2), max_n(k % 3, 2) FROM f GROUP BY code")
    assert small.cursor.fetchall() == (("[0,0]", "[2,2]"),)


def test_sums_of_money_omit_trailing_zeros(small):
    small.cursor.execute(ledger(9000))
    make = Generator(rng("zeros"))
    fitting = ["-net * (percent / 100) - amount", "if(currency = 'EUR', amount * (round(percent, 2) / 100.0), booked)",
               "round(nullif(net, net * g) * (1 + percent / 100), 2)", "truncate(net, 4)", "CAST(qty AS DECIMAL(30, 18))"]
    others = ["truncate(percent / 100, 7)", "percent / 10000000", "percent / 101", "CAST(weight AS DECIMAL(30, 18))"]
    for i, formula in enumerate(fitting + others + [make.amount(2).sql for _ in range(rounds(5, 150))]):
        sql, results = f"SELECT qty, sum({formula}) FROM ledger GROUP BY 1 ORDER BY 2, 1" + " LIMIT 3" * (i % 4 == 2), []
        for rows in 0, 1:
            small.cursor.execute(sql.replace("SELECT", f"SELECT /*+ SET_VAR(roost_scan_aggregation_rows = {rows}) */"))
            results.append(str(small.cursor.fetchall()))
        assert results[0] == results[1], formula
        assert formula not in fitting or "SCAN_AGGREGATE ledger" in small.profile(sql), formula


def assert_same_digits(small, sql):
    """With and without scan aggregation. Compared as text, so that the scales count too."""
    results = []
    for rows in 0, 1:
        small.cursor.execute(sql.replace("SELECT", f"SELECT /*+ SET_VAR(roost_scan_aggregation_rows = {rows}) */"))
        results.append(str(small.cursor.fetchall()))
    assert results[0] == results[1], sql


def test_sums_of_decimals_beyond_64_bits(small):
    small.cursor.execute("CREATE TABLE fx AS SELECT k % 7 g, CAST(nullif(k % 41 - 20, 3) * 49999999999999.73 + k AS DECIMAL(18, 2)) a, "
                         "CAST(nullif(k % 23 - 9, 5) * 0.625001 AS DECIMAL(12, 6)) r, k % 13 - 4 n FROM f")
    summed = ["a * r", "-(a * r) * r + 7", "abs(a * r) - a", "a * r / n", "a / r", "a * r / -12", "a * r / 100", "round(a * r, 2)",
              "round(a * r, 7)", "coalesce(a * r, a)", "if(a * r > a, a * r, r)", "if(a * r IS NULL, 1, 0)", "greatest(a * r, -a)"]
    others = ["max(a * r)", "sum(a / (a * r))", "sum(floor(a * r))", "sum(a * a)", "max_by(a * 0, a * r)"]
    for calls in [", ".join(f"sum({formula})" for formula in summed) + ", avg(a * r)", *others]:
        for rest in "", "WHERE a * r < 1000 GROUP BY g ORDER BY 1, g LIMIT 5":
            sql = f"SELECT {calls}, count(*) FROM fx {rest}"
            assert_same_digits(small, sql)
            assert calls in others or "SCAN_AGGREGATE fx" in small.profile(sql), small.profile(sql)


def test_sums_of_decimals_beyond_38_digits(small):
    small.cursor.execute("CREATE TABLE fees AS SELECT code, CAST(nullif(k % 41 - 20, 3) * 4999.7301 + k AS DECIMAL(18, 4)) a, "
                         "CAST(nullif(k % 23 - 9, 5) * 0.625001 AS DECIMAL(9, 6)) p, k % 13 - 4 m FROM f")
    fee = "a * (round(p, 2) / 36500) * (1 + p / 100)"
    summed = [fee, f"round({fee}, 2)", f"CAST({fee} AS DECIMAL(18, 2))", f"a * p - {fee}", f"{fee} / m"]
    others = [f"sum({fee} * a)", f"sum(DISTINCT {fee})", f"sum(CAST({fee} AS DECIMAL(3, 2)))", f"sum(truncate({fee}, 2))"]
    for calls in [", ".join(f"sum({formula})" for formula in summed) + f", avg({fee})", *others]:
        for rest in "", "JOIN d ON code = once GROUP BY ROLLUP(n) ORDER BY 1":
            sql = f"SELECT {calls}, count(*) FROM fees {rest}"
            assert_same_digits(small, sql)
            assert calls in others or "SCAN_AGGREGATE fees" in small.profile(sql), small.profile(sql)


def test_a_variable_turns_it_off(small):
    sql = "SELECT code, sum(k) FROM f GROUP BY 1"
    assert re.search(r"SCAN_AGGREGATE f BY code \(rows=4,", small.profile(sql))
    small.cursor.execute("SET roost_scan_aggregation_rows = 0")
    try:
        assert small.check(sql) == "not planned"
    finally:
        small.cursor.execute("SET roost_scan_aggregation_rows = 1")


@pytest.fixture(name="sales", scope="module")
def sales_tables(engine):
    """Enough rows for two threads. The extremes of k and sold are deleted."""
    both = Both(engine, "sales")
    both.duck.execute("SET default_null_order = 'nulls_first_on_asc_last_on_desc'")
    both.create("s", """SELECT k::INT AS k, nullif('c' || k % 9001, 'c7') AS client, nullif(k % 9001 * 7 % 3001 + k % 3, 5)::INT AS item,
        nullif('s' || k % 12, 's3') AS shop, TIMESTAMP '2024-01-30 05:00:00' + to_seconds(k) AS sold, (k % 7 - 2)::INT AS units,
        CASE WHEN k % 9001 > 3 THEN (hash(k) % 200001)::INT * 0.005 - 400 END::DECIMAL(18, 3) AS price, (k % 1001 - 500) / 4 AS weight
        FROM range(270000) r(k)""", "PRIMARY KEY(k)")
    both.run("DELETE FROM s WHERE k < 5 OR k > 269990")
    both.create("shops", "SELECT 's' || n AS id, 'area ' || n // 4 AS area, nullif(n, 5) / 2 AS share FROM range(1, 20) r(n)",
                "PRIMARY KEY(id)")
    both.create("staff", "SELECT 's' || n // 2 AS id, n::INT AS n FROM range(9) r(n)", "DUPLICATE KEY(id)")
    both.create("codes", "SELECT unnest(['1', '01', '2']) AS id, 1 AS n", "PRIMARY KEY(id)")
    both.create("pairs", "SELECT 's' || n // 2 AS id, n::INT AS n, 1 AS v FROM range(9) r(n)", "UNIQUE KEY(id, n)")
    both.run("CREATE VIEW wide AS SELECT s.*, area, share FROM s LEFT JOIN shops ON id = shop")
    both.cursor.execute("ANALYZE TABLE s")
    both.cursor.execute("SET enable_query_cache = false")
    return both


@pytest.mark.long("variants")
@pytest.mark.parametrize("sql", [
    "SELECT count(*), sum(n * n), sum(p * item), max(client) FROM (SELECT client, item, count(*) n, sum(price) p FROM s GROUP BY 1, 2) x",
    "SELECT client, item, count(DISTINCT shop), min(price) FROM wide WHERE area > 'area 0' AND abs(price) > 9 GROUP BY 1, 2 "
    "ORDER BY 3 DESC, 4, 1, 2 LIMIT 40",
    "SELECT min(k), max(k), min(sold), max(sold), min(weight), max(price), count(price), count(client), count(*) FROM s",
    "SELECT min(price), max(sold), count(shop), count(*) FROM s WHERE k > 20000 AND k < 200000",
    "SELECT month(sold), hour(sold), sum(price) FROM s WHERE day(sold) IN (31, 1) GROUP BY 1, 2",
    "SELECT CASE WHEN price < 0 THEN 'refund' WHEN price >= 100 THEN 'large' END, area, count(*) FROM wide GROUP BY 1, 2",
    "SELECT area, sum(weight * share), sum(round(price, 2)), min(weight / nullif(units, 0)), max(price * weight) FROM wide GROUP BY 1",
    "SELECT shop, sum(price * CAST(n AS DECIMAL(18, 8))) FROM s JOIN staff ON id = shop AND units BETWEEN n - 4 AND n GROUP BY 1",
    "SELECT units, count(*) FROM wide WHERE weight > share GROUP BY 1",
    "SELECT units, count(DISTINCT CASE WHEN area = 'area 1' THEN client END), sum(CASE WHEN shop = 's1' THEN k END) FROM wide GROUP BY 1",
    "SELECT area, count(*), count(k), sum(price), min(units) FROM shops LEFT JOIN s ON shop = id AND units > 0 GROUP BY 1",
    "SELECT area, kind, count(*), sum(v) FROM (SELECT shop, 'a' AS kind, price AS v FROM s WHERE units > 0 "
    "UNION ALL SELECT shop, 'b', -price FROM s) x JOIN shops ON id = shop GROUP BY 1, 2",
    "SELECT k, price FROM s WHERE client IN (SELECT client FROM s WHERE units > 0 GROUP BY 1 HAVING sum(price) > 5000)",
    "SELECT shop, sum(price), sum(units), sum(item), sum(k), sum(k * units), min(k), sum(item * 2) FROM s GROUP BY 1",
    "SELECT shop, sum(greatest(price, 0)), sum(least(units, k)), count_if(price > 9), count_if(area = 'area 1' OR k < 99) FROM wide "
    "WHERE price <> 0 GROUP BY 1",
    "SELECT id FROM shops WHERE NOT EXISTS (SELECT 1 FROM s WHERE shop = id AND units > 0)",
    "SELECT id, id NOT IN (SELECT shop FROM s) FROM shops",
    "SELECT area, count(*) FROM shops WHERE id IN (SELECT shop FROM s WHERE price > 0) GROUP BY 1",
    "SELECT shop, units FROM s EXCEPT SELECT shop, units FROM s WHERE units > 0",
    "SELECT shop FROM s UNION SELECT client FROM s",
    "SELECT item, count(*) FROM s WHERE price > 570 GROUP BY 1",
    "WITH b AS (SELECT * FROM wide WHERE units > 0) SELECT area, sum(price) FROM b GROUP BY 1 UNION ALL SELECT 'all', sum(price) FROM b",
])
def test_common_spellings_are_aggregated_in_the_scan(sales, sql):
    assert sales.check(sql) == USED
    for seed in (1, 2):
        assert not sales.difference(sql.replace("SELECT", f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */", sql.startswith("SELECT")))


@pytest.mark.parametrize("sql", [
    "SELECT shop, sum(price / units), min(price / 7), count(weight / units), sum(CAST(price AS DECIMAL(9, 1))) FROM s GROUP BY 1",
    "SELECT shop, sum(CAST(CAST(price AS DECIMAL(28, 4)) AS DECIMAL(18, 1))) FROM s GROUP BY 1",
    "SELECT date_format(sold, '%Y-%m'), date_format(sold, '%d %H'), count(*) FROM s GROUP BY 1, 2",
])
def test_functions_that_duckdb_lacks_agree_with_the_stages_own_statement(sales, sql):
    sales.cursor.execute(sql.replace("SELECT", "SELECT /*+ SET_VAR(roost_scan_aggregation_rows = 0) */"))
    want = set(sales.cursor.fetchall())
    sales.cursor.execute(sql)
    assert set(sales.cursor.fetchall()) == want
    assert sales.path(sql) == USED


@pytest.mark.parametrize("order", ["2 DESC, 1 LIMIT 5", "2, 1 LIMIT 9", "2 DESC NULLS FIRST, 1 LIMIT 3 OFFSET 2", "2 NULLS LAST LIMIT 4",
                                   "3, 1 DESC LIMIT 5", "4 DESC, 1 DESC LIMIT 5"])
def test_groups_behind_a_limit_stay_in_the_scan(sales, order):
    sql = f"SELECT client, sum(price), sum(weight), max(item) FROM s GROUP BY 1 ORDER BY {order}"
    assert not sales.difference(sql)
    assert int(re.search(r"aggregated \d+ rows into (\d+)", sales.profile(sql))[1]) < 2000
    assert not sales.difference(sql.replace("ORDER", "HAVING max(item) % 50 = 0 ORDER"))


@pytest.mark.parametrize(("source", "joins"), [
    ("wide", False),
    ("(SELECT * FROM wide) w LEFT JOIN pairs ON id = shop AND n = units", False),
    ("s LEFT JOIN pairs ON id = shop", True),
    ("s LEFT JOIN pairs ON id = shop AND n = n", True),
    ("s LEFT JOIN staff ON id = shop", True),
    ("s LEFT JOIN codes ON id = units", True),
    ("s LEFT JOIN shops ON id = shop OR share = 1", True),
    ("s JOIN shops ON id = shop", True),
    ("(SELECT * FROM wide WHERE area IS NULL) w", True),
    ("(SELECT DISTINCT units AS k, area FROM wide) w", True),
])
def test_only_joins_without_effect_are_eliminated(sales, source, joins):
    sql = f"SELECT /*+ SET_VAR(roost_scan_aggregation_rows = 0) */ k FROM {source} WHERE k < 90"
    assert not sales.difference(sql)
    assert ("JOIN" in sales.profile(sql)) == joins


def test_an_unread_large_dimension_costs_nothing(sales):
    sales.create("postings", "SELECT k::INT AS vendor, (k % 7)::INT AS kind, DATE '2025-01-01' + (k % 90)::INT AS posted "
                             "FROM range(240000) r(k)")
    sales.cursor.execute("CREATE TABLE vendors (id INT NOT NULL, trade INT) PRIMARY KEY (id)")
    sales.cursor.execute("INSERT INTO vendors SELECT n, n % 5 FROM TABLE(generate_series(1, 100000)) g(n)")
    # The last two functions become lambda functions.
    for key in ("kind", "posted - INTERVAL (dayofmonth(posted) - 1) DAY", "pmod(kind + 1, 3)"):
        flat = f"SELECT {key}, count(*) FROM postings {{}} GROUP BY 1 ORDER BY 1"
        joined = flat.format("LEFT JOIN vendors ON id = vendor")
        sales.cursor.execute(flat.format(""))
        expected = sales.cursor.fetchall()
        sales.cursor.execute(joined)
        assert sales.cursor.fetchall() == expected
        profile = sales.profile(joined)
        assert "vendors" not in profile and "SCAN_AGGREGATE" in profile, profile
    read = "SELECT count(*) FROM postings LEFT JOIN vendors ON id = vendor WHERE array_sum(array_map(x -> x + trade, [1])) = 1"
    sales.cursor.execute(read)
    assert sales.cursor.fetchall() == ((20000,),)


def test_later_rows_of_a_partition_are_not_shuffled(sales):
    sales.create("spread", "SELECT k, shop, sold FROM s WHERE k < 30000", buckets=4, properties=LOCAL)
    ranked = "SELECT k FROM (SELECT k, rank() OVER (PARTITION BY shop ORDER BY sold {}) AS r FROM spread) x WHERE r <= 2"
    shuffled = 0
    for seed in range(1, 7):
        sql = f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */ * FROM ({ranked.format('ASC')} UNION ALL {ranked.format('DESC')}) u"
        assert not sales.difference(sql)
        profile = sales.profile(sql)
        assert profile.count("SCAN_FIRST_ROWS") == 2
        shuffled += "EXCHANGE" in profile
    assert shuffled


def test_lines_of_some_headers_keep_their_runtime_filter(sales):
    sales.create("items", "SELECT (k // 6)::INT AS invoice, k::INT AS amount FROM range(240000) r(k)")
    sales.create("headers", "SELECT k::INT AS id, (k % 100)::INT AS kind FROM range(40000) r(k)")
    sales.cursor.execute("ANALYZE TABLE items")
    sql = "SELECT kind, sum(amount) FROM items JOIN headers ON id = invoice {} GROUP BY 1"
    assert sales.check(sql.format("")) == USED
    assert sales.check(sql.format("WHERE kind < 2")) == "a join would lose its runtime filter"


@pytest.mark.long("variants")
def test_a_pivot_of_many_groups_keeps_its_limit_in_the_scan(sales):
    sales.create("dues", "SELECT 'c' || k % 40009 AS client, DATE '2024-01-01' + nullif(k % 90, 7)::INT AS due, k::INT AS amount "
                 "FROM range(160000) r(k)")
    sales.cursor.execute("ANALYZE TABLE dues")
    sql = ("SELECT client, sum(CASE WHEN month(due) = 1 THEN amount END), sum(CASE WHEN due > '2024-03-05' THEN amount ELSE 0 END) "
           "FROM dues GROUP BY 1 ORDER BY 3 DESC, 1 LIMIT 9")
    assert sales.check(sql) == USED
    assert int(re.search(r"rows into (\d+)", sales.profile(sql))[1]) < 40009 // 2


@pytest.mark.long("variants")
@pytest.mark.parametrize("owners", [1, 2])
def test_a_pivot_of_many_groups_may_join_several_rows(sales, owners):
    sales.create(f"costs{owners}", "SELECT 'c' || k % 40009 AS client, 's' || k % 6 AS shop, k::INT AS amount FROM range(160000) r(k)")
    sales.create(f"owners{owners}", f"SELECT 's' || n // {owners} AS id, (n % 2)::INT AS kind FROM range(12) r(n)")
    for table in ("costs", "owners"):
        sales.cursor.execute(f"ANALYZE TABLE {table}{owners}")
    sql = (f"SELECT client, sum(CASE WHEN kind = 1 THEN amount ELSE 0 END) FROM costs{owners} LEFT JOIN owners{owners} ON id = shop "
           "GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 9")
    assert sales.check(sql) == USED
    assert (int(re.search(r"rows into (\d+)", sales.profile(sql))[1]) < 40009 // 2) == (owners == 1)
    for seed in (1, 2, 3):
        assert not sales.difference(sql.replace("SELECT", f"SELECT /*+ SET_VAR(roost_plan_seed = {seed}) */"))


def test_exists_for_a_few_rows_keeps_its_runtime_filter(sales):
    sales.create("products", "SELECT n::INT AS id, 'p' || n AS title, (n % 3)::INT AS kind FROM range(3000) r(n)")
    sales.cursor.execute("ANALYZE TABLE products")
    sql = "SELECT id FROM products WHERE {} AND EXISTS (SELECT 1 FROM s WHERE item = id)"
    assert sales.check(sql.format("kind = 1")) == USED
    for few in ("title = 'p7'", "title LIKE 'p123%'"):
        assert sales.check(sql.format(few)) == "not planned"


def test_nested_comparisons_are_not_planned_in_exponential_time(small):
    value = "k"
    for i in range(12):
        value = f"CASE WHEN {value} IN (1, 3, 5, 7, 9, 11, {20 + i}) THEN k ELSE {i} END"
    assert small.check(f"SELECT code, sum({value}) FROM f GROUP BY 1") == USED


def test_a_cached_lookup_tells_operands_from_attributes(sales):
    for sql in ("SELECT sum(weight * share) FROM s JOIN shops ON id = shop",
                "SELECT share, count(*) FROM s JOIN shops ON id = shop GROUP BY 1") * 2:
        assert sales.check(sql) == USED


@pytest.fixture(name="notes", scope="module")
def notes_tables(engine):
    both = Both(engine, "notes")
    both.create("n", "SELECT md5(i::TEXT) AS k, (i % 9000)::INT AS author, (i % 11)::INT AS kind, "
                     "CASE WHEN i % 13 > 0 THEN left(md5(i || 'x'), i % 9) END AS body FROM range(110000) r(i)", "PRIMARY KEY(k)")
    both.create("authors", "SELECT i::INT AS id, 'team ' || i % 7 AS team FROM range(9000) r(i)")
    both.cursor.execute("ANALYZE TABLE n")
    both.cursor.execute("SET enable_query_cache = false")
    return both


@pytest.mark.parametrize("pattern", ["a%", "%a", "%a1%", "a%1", "%a%%1%", "a%a%a"])
@pytest.mark.parametrize("like", ["body LIKE {}", "body NOT LIKE {}", "kind = 3 OR NOT body LIKE {}"])
def test_text_is_searched_in_the_scan(notes, like, pattern):
    sql = f"SELECT kind, count(*) FROM n WHERE {like.format(repr(pattern))} GROUP BY 1"
    assert notes.check(sql) == USED
    assert not notes.difference(sql.replace("SELECT", "SELECT /*+ SET_VAR(roost_plan_seed = 1, roost_scan_aggregation_rows = 0) */"))


def test_a_lookup_that_recurs_is_cached_for_all_values(notes):
    paths = [notes.path(f"SELECT team, count(*) FROM n JOIN authors ON id = author WHERE kind = {kind} GROUP BY 1") for kind in range(4)]
    assert paths[0] == "'author' has few rows for each value"
    assert paths.count(USED) >= 2, "each of the two replicas misses once"
    assert not notes.difference("SELECT team, count(*) FROM n JOIN authors ON id = author WHERE kind = 9 GROUP BY 1")


def test_small_upserts_replace_text_keys(notes):
    for step in (5003, 701, 5003, 9):
        notes.load("n", f"SELECT md5(i::TEXT) AS k, 1 AS author, {step} AS kind, 'x' AS body FROM range(1, 130000, {step}) r(i)", True)
        assert not notes.difference("SELECT kind, count(*), sum(author) FROM n GROUP BY 1")
