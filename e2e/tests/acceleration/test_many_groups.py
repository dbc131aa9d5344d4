"""Groups and distinct values beyond their share of the memory are still aggregated in the scan."""
import pytest
from faults_fixture import Faulty
from scan_fixture import LOCAL, USED, Both

pytestmark = pytest.mark.long("limits")
ROWS = 700_000
MEASURES = "count(*) AS n, sum(x) AS s, min(x) AS low, max(x) AS high, sum(k) AS t, min(k) AS earliest, max(k) AS latest"
TOTALS = "count(*), sum(n * n), sum(s * (a % 7)), sum(low * (b % 5)), sum(high), sum(t), sum(earliest), sum(latest)"


@pytest.fixture(name="both", scope="module")
def loaded():
    with Faulty(be=1, s3=False, worker_conf="mem_limit = 256M") as engine:
        both = Both(engine, "d")
        both.create("facts", f"""SELECT i AS k, (hash(i % 600000) % 5000)::INT AS a, (hash(i % 600000, 1) % 5000)::INT AS b,
            (hash(i, 2) % 3)::INT AS x, lpad((i % 330000)::VARCHAR, 60, '.') AS document FROM range({ROWS}) r(i)""", properties=LOCAL)
        yield both


@pytest.mark.parametrize("sql", [
    f"SELECT {TOTALS} FROM (SELECT a, b, {MEASURES} FROM facts GROUP BY 1, 2) g",
    f"SELECT {TOTALS}, sum(d * a) FROM (SELECT a, b, {MEASURES}, count(DISTINCT x) AS d FROM facts GROUP BY 1, 2) g",
    f"SELECT a, b, {MEASURES} FROM facts GROUP BY 1, 2 ORDER BY t DESC, 1, 2 LIMIT 100"], ids=["all", "distinct", "first"])
def test_groups_take_several_passes(both, sql):
    assert not both.difference(sql)
    assert "; spilled" in both.profile(sql)


def test_the_values_of_a_large_dictionary_spill(both):
    assert both.check("SELECT x, count(DISTINCT document) FROM facts GROUP BY 1") == USED
    assert both.check("SELECT document, sum(a) FROM facts GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 500") == USED
