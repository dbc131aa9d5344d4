"""Each scan of facts aggregates by itself, and the results agree with plain DuckDB. ROOST_SOAK runs more queries."""
import re

import pytest
from faults_fixture import SEED, Faulty, rng, rounds
from scan_fixture import COPIED, LOCAL, Both
from scans_generator import SHAPES, ScansQuery
from star_generator import Star

ROWS = 30000
LAYOUTS = {"one_node": ("", 1, COPIED), "distributed": ("", 2, LOCAL)}


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Faulty(be=2, s3=False, fe_conf="roost_everywhere_rows = 1000\n") as engine:
        yield engine


@pytest.fixture(name="model", scope="module", params=LAYOUTS)
def tables(engine, request):
    both, star = Both(engine, request.param), Star(rng(request.param))
    star.dimensions[0].size = star.dimensions[1].size = 300
    for name, select in star.small_tables().items():
        both.create(name, select)
    for name, rows in ("actuals", ROWS), ("budget", ROWS // 6):
        both.create(name, star.fact_rows(rows), *LAYOUTS[request.param])
    both.run("CREATE TABLE unused LIKE budget", "CREATE TABLE unused AS FROM budget LIMIT 0")
    # A join with totals would gather fewer rows on one node.
    columns = "k, side, units, fee, amount, d0_key, d1_key"
    both.create("journal", f"SELECT {columns} FROM actuals WHERE k = 0", *LAYOUTS[request.param])
    both.run(f"INSERT INTO journal SELECT {columns} FROM actuals, d0 WHERE n <= 8")
    for name in "journal", "actuals", "budget", *star.small_tables():
        both.cursor.execute(f"ANALYZE TABLE {name}")
    both.cursor.execute("SET roost_scan_aggregation_rows = 1000")
    return both, star


def aggregated(both, sql):
    """The number of scans of facts that aggregate."""
    return len(re.findall(r"SCAN_AGGREGATE (?:actuals|budget|journal)", both.profile(sql)))


@pytest.mark.parametrize("shape", SHAPES)
def test_generated_queries_agree_with_duckdb(model, shape):
    both, star = model
    star.chance = rng(both.name + shape)
    wrong = []
    for i in range(rounds(6, 150)):
        sql = ScansQuery(star, {shape, *star.chance.sample(SHAPES, i % 2)}).sql
        both.cursor.execute(f"SET roost_plan_seed = {len(sql) if i % 3 == 2 else 0}")
        wrong += filter(None, [both.difference(sql)])
    both.cursor.execute("SET roost_plan_seed = 0")
    assert not wrong, "\n".join([f"seed {SEED}: {len(wrong)} differ", *sorted(wrong, key=len)[:4]])


SCENARIOS = "(SELECT 'a' AS scenario, t.* FROM actuals t UNION ALL SELECT 'b', t.* FROM budget t) f"
JOINS = "JOIN d0 ON d0.id = f.d0_key JOIN d1 ON d1.id = f.d1_key"
TOTALS = "SELECT d0_key, sum(fee) AS total FROM journal GROUP BY 1"
TWICE = "SELECT side, sum(fee) AS total FROM c GROUP BY 1 UNION ALL SELECT currency, sum(fee) FROM c GROUP BY 1"
REPORTS = {
    "union_with_factor": (2, f"SELECT scenario, d0.label, sum(amount * d0.band) FROM {SCENARIOS} {JOINS} WHERE d1.band = 1 GROUP BY 1, 2"),
    "union_total": (2, f"SELECT count(*), avg(units), count(DISTINCT side) FROM {SCENARIOS} {JOINS}"),
    "union_of_no_rows": (2, f"SELECT count(*), sum(fee) FROM {SCENARIOS} {JOINS} WHERE d1.n + d1.band = 1"),
    "union_rollup": (2, f"SELECT d0.label, d1.band, count(*) FROM {SCENARIOS} {JOINS} GROUP BY ROLLUP (d0.label, d1.band)"),
    "outer_not_strict": (1, "SELECT label, sum(coalesce(amount, 1)), count(*) FROM d0 LEFT JOIN actuals ON d0_key = id AND d0_key < 'K-8' "
                            "GROUP BY 1"),
    "outer_with_factor": (2, "SELECT label, sum(coalesce(amount, 1) * band) FROM d0 LEFT JOIN actuals ON d0_key = id AND d0_key < 'K-8' "
                             "GROUP BY 1"),
    "outer_full": (1, "SELECT label, sum(amount), count(*) FROM d0 FULL JOIN actuals ON d0_key = id GROUP BY 1"),
    "outer_union": (2, f"SELECT label, sum(if(scenario = 'a', amount, 0)) FROM d0 LEFT JOIN {SCENARIOS} ON d0_key = id GROUP BY 1"),
    "totals_band": (2, f"SELECT d1.label, total > 19000, sum(amount) FROM journal f {JOINS} JOIN ({TOTALS}) t USING (d0_key) "
                       "GROUP BY 1, 2"),
    "totals_top": (2, f"SELECT side, sum(amount) FROM ({TOTALS} ORDER BY 2 DESC LIMIT 40) t JOIN journal USING (d0_key) GROUP BY 1"),
    "totals_correlated": (1, "SELECT k, fee FROM journal j WHERE units > 1 AND fee > "
                             "(SELECT avg(fee) + 0.4 * max(fee) FROM journal h WHERE h.side = j.side AND h.units <> 2)"),
    "totals_correlated_max": (1, "SELECT k, fee FROM journal j WHERE units > 1 AND fee = "
                                 "(SELECT max(fee) FROM journal h WHERE h.side = j.side AND h.d1_key = j.d1_key)"),
    "totals_correlated_count": (1, "SELECT k, (SELECT count(*) FROM journal h WHERE h.d0_key = j.d0_key AND h.d0_key < 'K-5') "
                                   "FROM journal j WHERE units > 1"),
    "totals_scalar": (2, "SELECT side, sum(amount) FROM journal WHERE units < (SELECT max(units) FROM journal) GROUP BY 1"),
    "cte_nested": (2, f"SELECT max(total) FROM (WITH c AS (SELECT * FROM actuals WHERE flag) {TWICE}) x"),
    "cte_union": (4, f"WITH c AS (SELECT * FROM {SCENARIOS}) {TWICE}"),
    "cte_in_branches": (2, "WITH c AS (SELECT * FROM actuals WHERE flag) SELECT side, sum(fee) "
                           "FROM (SELECT side, fee FROM c UNION ALL SELECT currency, -fee FROM c) x GROUP BY 1"),
    "cte_exists": (2, f"WITH c AS (SELECT * FROM actuals WHERE EXISTS (SELECT 1 FROM d0 WHERE id = d0_key AND band = 1)) {TWICE}"),
    "exists_wildcard": (1, "SELECT side, sum(fee) FROM actuals WHERE EXISTS (SELECT 1 FROM d0 WHERE band = 1 "
                           "AND (id = d0_key OR id = '*')) GROUP BY 1"),
    "exists_two_keys": (1, f"SELECT side, sum(fee) FROM actuals f {JOINS} "
                           "WHERE EXISTS (SELECT 1 FROM d0 g WHERE g.id = d0_key AND (g.band = 0 OR g.band = d1.band)) GROUP BY 1"),
    "exists_or": (1, "SELECT side, sum(fee) FROM actuals WHERE flag OR EXISTS (SELECT 1 FROM d0 WHERE band = 1 AND id = d0_key) "
                     "GROUP BY 1"),
}


@pytest.mark.long("variants", cases="one_node")
@pytest.mark.parametrize("report", REPORTS)
def test_each_scan_aggregates(model, report):
    both, (scans, sql) = model[0], REPORTS[report]
    assert not both.difference(sql)
    assert aggregated(both, sql) == scans, both.profile(sql)


def test_totals_of_other_keys_cannot_fail_a_correlated_subquery(model):
    both = model[0]
    both.create("spoiled", "SELECT k, (k % 4)::INT AS part, if(k % 4 = 3, 9000000000000000000, k) AS v FROM range(9000) r(k)",
                *LAYOUTS[both.name])
    both.cursor.execute("ANALYZE TABLE spoiled")
    query = "SELECT k FROM spoiled a WHERE v < 9000 AND v * 2 = (SELECT max({}) FROM spoiled b WHERE b.part = a.part)"
    assert not both.difference(query.format("v * 2"), query.format("v::HUGEINT * 2"))


@pytest.mark.long("variants", cases="one_node")
@pytest.mark.parametrize("having", ["{} > 1", "{} >= 2 AND count(*) > 2", "{} < 2", "{} <= 1 OR max(k) = 7", "{} > 2", "{} = 1"])
def test_a_search_for_duplicates_agrees_with_duckdb(model, having):
    both = model[0]
    rows = "(SELECT k % 9000 AS g, k, side, fee, nullif(units % 2, 0) AS sparse FROM actuals) t"
    for column in "side", "fee", "sparse", "side":  # The repeated query has a cached plan.
        assert not both.difference(f"SELECT g, count(*) FROM {rows} GROUP BY 1 HAVING {having.format(f'count(DISTINCT {column})')}")


def test_a_single_task_finds_duplicates_without_counting_them(model):
    profile = model[0].profile("SELECT n % 7 FROM d0 GROUP BY 1 HAVING count(DISTINCT label) > 1")
    assert "min(label)" in profile, profile


def test_partial_sums_of_an_average_are_exact(model):
    """As DOUBLEs, sums that cancel out would lose their difference."""
    both = model[0]
    both.create("offsets", "SELECT k, (k % 4)::INT AS part, (k % 2 * 2 - 1) * 9000000000000000000 + 1 AS v FROM range(9000) r(k)",
                *LAYOUTS[both.name])
    both.cursor.execute("ANALYZE TABLE offsets")
    sources = ("offsets", "d0 LEFT JOIN offsets ON n - 1 = part",
               "(SELECT * FROM offsets WHERE v > 0 UNION ALL SELECT * FROM offsets WHERE v < 0) f")
    queries = [f"SELECT part, avg({value}) FROM {source} GROUP BY ROLLUP (part)" for source in sources for value in ("v", "part")]
    queries += [f"SELECT avg(v) FILTER (WHERE part < 2) FROM {source}" for source in sources]
    wrong = list(filter(None, map(both.difference, queries)))
    assert not wrong, "\n".join(wrong)
