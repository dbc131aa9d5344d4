"""A report that is one task and aggregates in the scan keeps its generic plan for other values, and agrees with DuckDB."""
import pytest
from faults_fixture import Faulty, rng
from scan_fixture import LOCAL, SHARED, USED, Both

pytestmark = pytest.mark.long("variants")
FACTS = ("SELECT range::INT AS k, (DATE '2025-01-01' + (range % 300)::INT) AS day, 'c' || range % 7 AS currency, "
         "(range % 40)::INT AS store, (range % 1000 - 500)::DECIMAL(18, 2) AS fee FROM range({}, {})")
STAR = "FROM {t} f JOIN {t}_stores s ON s.id = f.store"
REPORTS = [
    "SELECT currency, sum(fee) FROM {t} WHERE day BETWEEN '2025-0{a}-01' AND '2025-0{b}-01' GROUP BY 1",
    "SELECT city, sum(fee) " + STAR + " WHERE fee > {a} AND fee <> {b} AND size >= {b} AND city <> 'city{a}' GROUP BY 1",
    "SELECT city, count(*) " + STAR + " WHERE currency IN ('c{a}', 'c{b}') GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 3",
    # These values are constants in the logical plan.
    "SELECT currency, count(*) FROM {t} WHERE fee > {a} GROUP BY 1 HAVING min(fee) > {b}",
    "SELECT city, sum(fee) " + STAR + " WHERE f.store > {a} AND (fee > {b}00 OR size = {b}) GROUP BY 1",
    # The second value does not always fit the column.
    "SELECT currency, sum(fee) FROM {t} WHERE store > {a} AND k < {b}00000000{a} GROUP BY 1",
]


@pytest.fixture(name="books", scope="module")
def started():
    with Faulty(be=1, cn=1) as engine:
        both = Both(engine, "books")
        both.cursor.execute("SET enable_query_cache = false")
        for table, storage in (("here", LOCAL), ("there", SHARED)):
            both.create(table, FACTS.format(0, 110_000), "PRIMARY KEY (k, day) PARTITION BY date_trunc('month', day)", 2, storage)
            both.create(f"{table}_stores", "SELECT range::INT AS id, 'city' || range % 6 AS city, (range % 9)::INT AS size FROM range(40)",
                        properties=LOCAL)
        yield both


@pytest.mark.parametrize("table", ["here", "there"])
@pytest.mark.parametrize("report", REPORTS)
def test_new_values_and_rows(books, table, report):
    chance = rng(report)
    assert books.path(report.format(t=table, a=1, b=6)) == USED
    # The plan is made while two values are equal.
    for step, (a, b) in enumerate([(2, 2), (2, 2), (2, 2), (1, 6), (5, 1), (3, 2), (2, 2)]):
        assert not books.difference(report.format(t=table, a=a, b=b))
        if step == 3:
            first = chance.randrange(110_000)
            books.load(table, FACTS.format(first, first + 50).replace("- 500", "- 400"), replace=True)
