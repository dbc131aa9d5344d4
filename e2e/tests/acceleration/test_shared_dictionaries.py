"""Columns whose pages share dictionaries agree with DuckDB, in predicates, joins, aggregation and output."""
import pytest
from faults_fixture import Faulty, rng, rounds
from scan_fixture import LOCAL, USED, Both

ROWS = 110_000


def rows(numbers):
    """`center` has more values than a page has rows, `account` has NULLs, empty and non-ASCII values, and `document` does not recur."""
    return f"""SELECT i AS k, 'Cost-Center-' || hash(i) % 20000 AS center,
        CASE hash(i, 1) % 9 WHEN 0 THEN NULL WHEN 1 THEN '' WHEN 2 THEN 'Ä' || i % 300 ELSE 'A' || hash(i, 2) % 2000 END AS account,
        'D' || i // 4 AS document, (hash(i, 3) % 1000)::INT AS amount FROM range({numbers}) r(i)"""


@pytest.fixture(name="both", scope="module")
def loaded():
    with Faulty(be=1, s3=False) as engine:
        both = Both(engine, "d")
        both.create("facts", rows(ROWS), "PRIMARY KEY(k)", properties=f"{LOCAL}, 'bloom_filter_columns' = 'account'")
        both.load("facts", rows(f"5, {ROWS + 900}, 97"), replace=True)
        both.create("centers", "SELECT 'Cost-Center-' || i AS center, i % 100 AS division FROM range(19000) r(i)", properties=LOCAL)
        yield both


def test_the_segment_stores_each_value_once(both):
    before = set(both.engine.folder.rglob("*.segment"))
    both.create("hashes", f"SELECT 1 AS k, md5((hash(i) % 5000)::VARCHAR) AS h FROM range({ROWS}) r(i)", properties=LOCAL)
    stored = sum(path.stat().st_size for path in set(both.engine.folder.rglob("*.segment")) - before)
    assert 0 < stored < 2 * ROWS + 5000 * 33 + 20_000


def condition(chance):
    column, prefix, values = chance.choice([("center", "Cost-Center-", 20000), ("account", "A", 2000), ("account", "Ä", 300)])
    one, other = (f"'{prefix}{chance.randrange(values)}'" for _ in range(2))
    digits = chance.randrange(100)
    return chance.choice([
        f"{column} = {one}", f"{column} <> {one}", f"{column} >= {one}", f"{column} IN ({one}, {other}, '')", f"{column} = ''",
        f"{column} NOT IN ({one}, {other})", f"{column} LIKE '%{digits}%'", f"lower({column}) LIKE '%{prefix.lower()}%{digits}%'",
        f"upper({column}) LIKE '{prefix.upper()}{digits}%'", f"amount < {digits}", f"{column} IS NOT NULL"])


def test_generated_conditions(both):
    chance = rng("conditions")
    for _ in range(rounds(60, 2000)):
        where = chance.choice([" AND ", " OR "]).join(condition(chance) for _ in range(chance.randint(1, 2)))
        assert not both.difference(f"SELECT count(*), sum(k) FROM facts WHERE {where}")


@pytest.mark.parametrize("sql", [
    "SELECT account, sum(amount) FROM facts WHERE k BETWEEN 40000 AND 45000 GROUP BY 1",  # leaves entries without a code
    "SELECT account, sum(amount), count(DISTINCT center), count(DISTINCT document) FROM facts GROUP BY 1",
    "SELECT center, sum(amount) FROM facts GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 50"])
def test_aggregation(both, sql):
    assert both.check(sql) == USED


@pytest.mark.parametrize("sql", [
    "SELECT k, account, center FROM facts JOIN centers USING (center) WHERE division = 7",
    "SELECT * FROM facts ORDER BY center DESC, k LIMIT 20", "SELECT * FROM facts WHERE k = 77777",
    "SELECT min(concat(center, coalesce(account, '-'))), sum(length(concat(center, document))) FROM facts"])
def test_rows(both, sql):
    assert not both.difference(sql)
