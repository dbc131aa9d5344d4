"""Rewrites of one-off questions: grouping sets, band joins, many distinct counts and windows. The results agree with plain DuckDB."""
import copy

import pytest
from faults_fixture import SEED, Faulty, rng, rounds
from scan_fixture import COPIED, LOCAL, Both

LAYOUTS = {"one_node": ("", 1, COPIED), "distributed": ("", 2, LOCAL)}
LINES = """SELECT k, nullif(hash(k, 1) % 40, 0)::INT AS shop, 'A' || nullif(hash(k, 2) % 300, 0) AS account,
    nullif(hash(k, 3) % 3, 0)::INT AS side, 'V' || nullif(hash(k, 4) % 900, 0) AS vendor, (hash(k, 5) % 24)::INT AS period,
    (nullif(hash(k, 6) % 4000, 0)::INT * 0.25 - 500)::DECIMAL(28, 4) AS amount, nullif(hash(k, 7) % 50, 0)::INT - 25 AS units,
    if(k % 50 > 0, (hash(k, 10) % 100000)::INT * 0.01 - 500, NULL)::DECIMAL(28, 4) AS price,
    DATE '1969-06-01' + nullif(hash(k, 8) % 400, 0)::INT AS day,
    TIMESTAMP '2026-01-01' + to_seconds(nullif(hash(k, 9) % 90000, 0)::INT) AS moment FROM range({}, {}) r(k)"""


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Faulty(be=2, s3=False, fe_conf="roost_everywhere_rows = 100\n") as engine:
        yield engine


@pytest.fixture(name="both", scope="module", params=LAYOUTS)
def tables(engine, request):
    both = Both(engine, request.param)
    both.create("ledger", LINES.format(0, 12000), *LAYOUTS[request.param])
    both.create("bank", LINES.format(12000, 12600), *LAYOUTS[request.param])
    both.create("entries", LINES.format(0, 1100), *LAYOUTS[request.param])
    both.create("shops", "SELECT n::INT AS id, 'R' || nullif(n % 4, 0) AS region FROM range(3, 45) r(n)")
    for name in "ledger", "entries", "bank", "shops":
        both.cursor.execute(f"ANALYZE TABLE {name}")
    both.cursor.execute("SET roost_scan_aggregation_rows = 1000")
    return both


def assert_all_agree(both, queries):
    wrong = list(filter(None, map(both.difference, queries)))
    assert not wrong, "\n".join([f"seed {SEED}: {len(wrong)} differ", *sorted(wrong, key=len)[:3]])


def grouping_query(chance):
    keys = chance.sample(["account", "vendor", "region", "side", "period % 5", "month(day)", "shop"], 3)
    a, b, c = keys
    sets = chance.choice([f"ROLLUP ({a}, {b}, {c})", f"CUBE ({a}, {b}, {c})", f"{a}, ROLLUP ({b}, {c})",
                          f"GROUPING SETS (({a}), ({b}), ({c}, {a}), ({b}), ())"])
    calls = chance.sample(["count(*)", "sum(amount)", "count(DISTINCT vendor)", "min(day)", "avg(units)", "count(side)",
                           "count(DISTINCT CASE WHEN units > 0 THEN account END)", f"grouping({a})", f"grouping_id({c}, {a}, {b})"], 3)
    return (f"SELECT {', '.join(keys + calls)} FROM ledger {chance.choice(['JOIN', 'LEFT JOIN'])} shops ON id = shop "
            f"WHERE {chance.choice(['true', 'true', 'units <> 3', 'units + period > 99'])} GROUP BY {sets} "
            f"{chance.choice(['', '', f'HAVING grouping({b}) = 1 OR count(*) > 1'])}")


@pytest.mark.long("variants", cases="distributed")
def test_generated_grouping_sets_agree_with_duckdb(both):
    chance = rng(both.name + "sets")
    assert_all_agree(both, [grouping_query(chance) for _ in range(rounds(12, 300))])


@pytest.mark.parametrize(("scans", "calls", "sets"), [
    (1, "sum(amount)", "ROLLUP (region, side)"),
    (3, "count(DISTINCT vendor)", "ROLLUP (region, side)"),
    (4, "sum(amount), grouping(day)", "GROUPING SETS ((account), (vendor), (day, region), ())"),
])
def test_grouping_sets_get_a_scan_each_only_if_one_would_leave_many_groups(both, scans, calls, sets):
    sql = f"SELECT {calls} FROM ledger JOIN shops ON id = shop GROUP BY {sets}"
    assert not both.difference(sql)
    assert both.profile(sql).count("SCAN_AGGREGATE ledger") == scans, both.profile(sql)


BANDS = [
    "l.amount BETWEEN b.amount - 0.5 AND b.amount + 0.75",
    "b.amount > l.amount + 3 AND l.amount + 4.25 >= b.amount",
    "abs(l.amount - b.amount) <= 0.25",
    "abs(b.amount + l.amount - 7) < 1",
    "abs(l.amount - b.amount) + 0 <= 1 AND l.amount BETWEEN 2 - b.amount AND 5 - b.amount",
    "l.units BETWEEN b.amount - 1 AND b.amount",
    "l.units - b.units BETWEEN -3 AND -2",
    "l.day BETWEEN b.day - INTERVAL 2 DAY AND b.day",
    "b.moment BETWEEN l.moment + INTERVAL 1 MINUTE AND l.moment + INTERVAL 100 SECOND",
]
OTHER_RANGES = [
    "l.day BETWEEN b.day + INTERVAL 1 MONTH AND b.day + INTERVAL 31 DAY",
    "l.amount BETWEEN b.amount - b.period * 0.1 AND b.amount + 1",
    "l.amount BETWEEN b.amount + 1 AND b.amount - 1",
    "CAST(l.amount AS DECIMAL(9, 0)) BETWEEN b.amount - 0.1 AND b.amount + 0.1",
    "l.amount + l.units BETWEEN b.amount AND b.amount + 1",
]
JOINS = [
    "SELECT l.k, b.k FROM entries l JOIN bank b ON l.side = b.side AND {}",
    "SELECT l.k, count(b.k) FROM entries l LEFT JOIN bank b ON l.side <=> b.side AND {} GROUP BY 1",
    "SELECT b.k, count(l.k) FROM bank b LEFT JOIN entries l ON l.side = b.side AND {} GROUP BY 1",
    "SELECT count(*), count(l.k), count(b.k) FROM entries l FULL JOIN bank b ON l.side = b.side AND {}",
    "SELECT count(*), sum(k) FROM entries l WHERE NOT EXISTS (SELECT 1 FROM bank b WHERE l.side = b.side AND {})",
    "SELECT count(*), sum(l.k * b.k) FROM entries l, bank b WHERE {}",
]


@pytest.mark.parametrize("band", BANDS + OTHER_RANGES)
def test_band_joins_agree_with_duckdb(both, band):
    profile = both.profile(f"SELECT l.k, b.k FROM entries l JOIN bank b ON l.side = b.side AND {band}")
    assert ("UNNEST" in profile) == (band in BANDS), profile
    for join in JOINS[0], *rng(both.name + band).sample(JOINS[1:], rounds(1, len(JOINS) - 1)):
        sql = join.format(band)
        assert not both.difference(sql, sql.replace("<=>", "IS NOT DISTINCT FROM"))


def test_a_band_matches_values_beyond_the_precision_of_doubles(both):
    both.create("huge", "SELECT k, (['-', ''][k % 2 + 1] || '1' || repeat('0', k % 7 * 4 + 6) || '.' || k % 10 || k % 9)::DECIMAL(36, 2) "
                        "AS v FROM range(900) r(k)", *LAYOUTS[both.name])
    sql = "SELECT count(*), sum(a.k * b.k) FROM huge a JOIN huge b ON a.v BETWEEN b.v - 0.01 AND b.v + 0.02"
    both.cursor.execute("ANALYZE TABLE huge")
    assert not both.difference(sql)
    assert "UNNEST" in both.profile(sql)


def pivot(value, columns):
    return ", ".join(f"count(DISTINCT CASE WHEN period = {n % 24} AND units <> {n} THEN {value} END)" for n in range(columns))


@pytest.mark.long("variants", cases=r"\w+-(vendor|rest4|count\(\*\), sum)")
@pytest.mark.parametrize("rest", [
    "side FROM bank GROUP BY side",
    "count(*), sum(amount), avg(units), count(DISTINCT vendor) FROM bank",
    "count(*), max(day) FROM bank WHERE units + period > 99",
    "vendor FROM bank GROUP BY vendor",
    "region, count(side) FROM bank LEFT JOIN shops ON id = shop GROUP BY region HAVING count(DISTINCT vendor) > 1",
])
def test_many_distinct_counts_share_a_hash_table(both, rest):
    sql = f"SELECT {pivot('vendor', 64)}, {rest}"
    assert_all_agree(both, [sql] * 3)  # The repeated query has a cached plan.
    assert "count(DISTINCT" not in both.profile(sql)


def test_other_pivots_of_distinct_counts_agree_with_duckdb(both):
    assert_all_agree(both, [f"SELECT {pivot('vendor', 17)}, {rest}" for rest in (
        "count(DISTINCT account) FROM bank", "side FROM bank GROUP BY ROLLUP (side)", "side FROM ledger GROUP BY side",
        "sum(DISTINCT units) FROM bank")])


@pytest.mark.parametrize("function", ["row_number", "rank", "dense_rank"])
@pytest.mark.parametrize(("partition", "source"), [
    ("shop", "ledger"),
    ("region", "ledger JOIN shops ON id = shop"),
    ("region, side", "ledger LEFT JOIN shops ON id = shop AND id > 9"),
    ("side", "ledger JOIN shops ON id = shop WHERE region = 'R1'"),
    ("side", "ledger WHERE shop IN (SELECT id FROM shops WHERE region = 'R1')"),
    ("id", "ledger JOIN shops ON id % 3 = side"),  # Each line has several shops.
])
def test_the_first_rows_of_partitions_agree_with_duckdb(both, function, partition, source):
    for order in "units DESC NULLS FIRST", "amount NULLS LAST":
        order += ", k" if function == "row_number" else ""
        window = f"{function}() OVER (PARTITION BY {partition} ORDER BY {order})"
        sql = f"SELECT * FROM (SELECT k, {partition}, {window} AS r FROM {source}) x WHERE r <= 3"
        assert not both.difference(sql)
    if partition != "id" and (both.name == "one_node" or source == "ledger"):
        assert "SCAN_FIRST_ROWS" in both.profile(sql), both.profile(sql)


@pytest.mark.parametrize("total", ["max(amount)", "sum(units) + 400", "count(vendor)"])
def test_the_scan_computes_the_totals_of_a_window(both, total):
    call, _, more = total.partition(" ")
    totals = f"SELECT k, amount, {call} OVER (PARTITION BY shop) {more} AS t FROM ledger WHERE period > 1"
    sql = f"SELECT k, t FROM ({totals}) x WHERE amount >= t"
    assert not both.difference(sql)
    assert "SCAN_AGGREGATE ledger" in both.profile(sql), both.profile(sql)


TOTALS = "(SELECT shop, avg(price) AS mean, stddev_samp(units) AS spread, max(day) AS latest FROM ledger WHERE shop < 35 GROUP BY 1) t"
OUTLIERS = {
    "SELECT k, vendor FROM ledger "
    "QUALIFY price > avg(price) OVER (PARTITION BY shop) + 1.5 * stddev_samp(price) OVER (PARTITION BY shop)": 1,
    "SELECT k FROM ledger WHERE period > 1 QUALIFY price * 150 > sum(abs(price)) OVER (PARTITION BY shop)": 1,
    f"SELECT k, mean > 0 FROM ledger l JOIN {TOTALS} ON l.shop = t.shop WHERE price > mean + 450 AND side = 1": 1,
    f"SELECT k FROM ledger l JOIN {TOTALS} ON l.shop = t.shop WHERE price > mean + 9999": 1,
    f"SELECT k FROM ledger l LEFT JOIN {TOTALS} ON l.shop = t.shop WHERE coalesce(price - mean, 999) > 450": 1,
    f"SELECT k, t.shop FROM ledger l LEFT JOIN {TOTALS} ON l.shop = t.shop AND price > mean": 0,
    f"SELECT k, t.shop FROM ledger l RIGHT JOIN {TOTALS} ON l.shop = t.shop AND price > mean + 495": 0,
    f"SELECT k FROM ledger l JOIN {TOTALS} ON l.shop = t.shop WHERE day >= latest OR units > spread + 9": 0,
}


@pytest.mark.parametrize("sql", OUTLIERS, ids=range(len(OUTLIERS)))
def test_the_scan_drops_the_rows_that_are_no_outliers(both, sql):
    assert_all_agree(both, [sql] * 3)
    if OUTLIERS[sql] and both.name == "one_node":
        assert "SCAN_FIRST_ROWS" in both.profile(sql), both.profile(sql)


def test_the_rewrites_obey_policies(both):
    """Each copy of a scan has the policy's filter and mask."""
    both.create("guarded", LINES.format(0, 6000), *LAYOUTS[both.name])
    both.duck.execute("CREATE VIEW seen AS SELECT * REPLACE (left(vendor, 3) AS vendor) FROM guarded WHERE period < 20")
    for sql in ("ANALYZE TABLE guarded", "CREATE ROW ACCESS POLICY early AS (p INT) RETURNS BOOLEAN -> p < 20",
                "CREATE MASKING POLICY short AS (v VARCHAR) RETURNS VARCHAR -> left(v, 3)",
                "ALTER TABLE guarded ADD ROW ACCESS POLICY early ON (period)",
                "ALTER TABLE guarded MODIFY COLUMN vendor SET MASKING POLICY short",
                f"CREATE USER {both.name}", f"GRANT SELECT ON ALL TABLES IN DATABASE {both.name} TO {both.name}"):
        both.cursor.execute(sql)
    with both.engine.connect(user=both.name, database=both.name) as connection:
        reader = copy.copy(both)
        reader.cursor = connection.cursor()
        reader.cursor.execute("SET roost_scan_aggregation_rows = 1000")
        for sql in ("SELECT account, side, count(DISTINCT vendor), count(*) FROM guarded GROUP BY CUBE (account, side)",
                    f"SELECT l.k, l.vendor, b.k FROM guarded l JOIN bank b ON l.side = b.side AND {BANDS[0]}",
                    f"SELECT {pivot('account', 24)} FROM guarded",
                    "SELECT k, vendor FROM guarded JOIN shops ON id = shop "
                    "QUALIFY dense_rank() OVER (PARTITION BY region ORDER BY amount NULLS LAST) <= 2",
                    "SELECT k FROM guarded QUALIFY price + 9 > max(price) OVER (PARTITION BY shop)"):
            assert not reader.difference(sql, sql.replace("guarded", "seen"))
