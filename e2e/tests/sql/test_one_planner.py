"""Recursion, non-deterministic functions, nested types and all kinds of aggregates stay distributed."""
import duckdb
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.long("variants")
ROWS = 300000
TABLES = {"facts": f"SELECT range AS k, range % 63 + 1 AS unit, range % 7 AS g, [range % 3, 5] AS tags FROM range({ROWS})",
          "units": "SELECT range AS id, range >> 1 AS parent FROM range(1, 64)"}
BELOW = ("WITH RECURSIVE below AS (SELECT id, id - id AS depth FROM units WHERE id = 2 "
         "UNION ALL SELECT u.id, depth + 1 FROM units u JOIN below b ON u.parent = b.id{}) ")
QUERIES = [
    BELOW.format("") + "SELECT depth, sum(k) FROM facts JOIN below ON unit = id GROUP BY 1",
    BELOW.format(" WHERE u.id IN (SELECT max(unit) FROM facts WHERE k < 20 GROUP BY k)") + "SELECT count(*) FROM below a, below b",
    BELOW.format(" WHERE EXISTS (SELECT 1 FROM facts WHERE k = b.id AND g < u.id - 2)") + "SELECT id FROM below",
    "WITH RECURSIVE r AS (SELECT max(g) AS n FROM facts UNION SELECT (n + 2) % 8 FROM r) SELECT count(*) FROM facts JOIN r ON g = n",
    "SELECT length(CAST(uuid() AS VARCHAR)), sum(k) FROM facts WHERE random() < 2",
    "SELECT count(DISTINCT tag) FROM facts JOIN (SELECT id, uuid() AS tag FROM units) u ON unit = id",
    "SELECT count(*) FROM (SELECT uuid() AS u FROM facts WHERE k < 99) a JOIN (SELECT uuid() AS u FROM facts WHERE k < 99) b USING (u)",
    "SELECT i, count(*) FROM facts JOIN range(2, 9, 2) r(i) ON g = i GROUP BY 1",
    "SELECT tags[1], n FROM (SELECT tags, count(*) AS n FROM facts WHERE tags <> [1, 5] GROUP BY 1) t",
    ("SELECT sum(array_map(x -> array_map(y -> y * g - x, tags)[2], tags)[1]) FROM facts", "SELECT sum(5 * g - tags[1]) FROM facts"),
    ("SELECT g, abs(ndv(k) / count(*) - 1) < 0.025, ndv(concat('u', unit)), count_if(unit > 9) FROM facts GROUP BY ROLLUP(g)",
     "SELECT g, count(DISTINCT k) = count(*), count(DISTINCT concat('u', unit)), count_if(unit > 9) FROM facts GROUP BY ROLLUP(g)"),
    "SELECT g, corr(k, k * unit), covar_samp(k, unit), max_by(concat('''', unit), k), min_by(unit * 0.5, k * 1.5) FROM facts GROUP BY 1",
    ("SELECT round(percentile_approx(k, 0.3), -4) FROM facts", "SELECT round(quantile_cont(k, 0.3), -4) FROM facts"),
    ("SELECT ndv(k), corr(k, g), max_by(k, g), percentile_approx(k, 0.5) FROM facts WHERE g % 2 = 5", "SELECT 0, NULL, NULL, NULL"),
    "SELECT count(DISTINCT unit), sum(DISTINCT g + 1), avg(k), count(*) FROM facts",
    "SELECT parent, sum(CASE WHEN id % 2 = 0 THEN k END), sum(CASE WHEN id > g THEN k ELSE 0 END) FROM facts JOIN units ON unit = id "
    "GROUP BY 1",
    "SELECT g, sum(CASE WHEN id < 9 THEN k ELSE 1 END) FROM facts JOIN units ON unit = id GROUP BY 1",
    "SELECT g, sum(CASE WHEN id < 9 THEN 1 WHEN id < 20 THEN k END) FROM facts JOIN units ON unit = id GROUP BY 1",
]
# Whether DuckDB still has to join.
FILTERING_JOINS = {
    "facts JOIN units ON unit = id WHERE parent IN (3, 9)": False,
    "facts JOIN units ON unit = id WHERE parent BETWEEN 3 AND 5": False,
    "facts WHERE unit IN (SELECT parent FROM units WHERE id < 9)": False,
    "facts JOIN units ON unit = parent WHERE id < 9": True,
    "facts JOIN units ON unit = id WHERE parent < 9 AND parent % 2 = 0": True,
    "facts JOIN units ON unit = id WHERE parent > 1": True,
    "facts JOIN units ON unit = id AND g < parent WHERE parent < 9": True,
    "facts WHERE unit NOT IN (SELECT id FROM units WHERE parent < 9)": True,
}


@pytest.fixture(name="both", scope="module")
def engine_and_oracle():
    engine = Engine(be=3)
    engine.everywhere_rows = 100
    with engine, duckdb.connect() as oracle:
        engine.sql("CREATE DATABASE d")
        for (name, rows), key in zip(TABLES.items(), ("k", "id"), strict=True):
            engine.sql(f"CREATE TABLE d.{name} DISTRIBUTED BY HASH({key}) BUCKETS 3 PROPERTIES ('replication_num' = '1') AS {rows}")
            oracle.sql(f"CREATE TABLE {name} AS {rows}")
        engine.sql("ANALYZE TABLE d.facts")
        yield engine, oracle


def rounded(rows):
    return sorted([v if isinstance(v, str) else "" if v is None else f"{float(v):.9g}" for v in row] for row in rows)


@pytest.mark.parametrize("query", QUERIES, ids=range(len(QUERIES)))
def test_the_fact_table_is_not_gathered(both, query):
    engine, oracle = both
    ours, theirs = query if isinstance(query, tuple) else (query, query)
    with engine.connect(database="d") as connection, connection.cursor() as cursor:
        cursor.execute("EXPLAIN ANALYZE " + ours)
        stages = cursor.fetchall()
        assert "gather" not in str(stages)
        assert "EXISTS" in ours or max(int(stage[7]) for stage in stages) < ROWS / 10, stages
        for seed in range(6):
            cursor.execute(f"SET roost_plan_seed = {seed}")
            cursor.execute(ours)
            assert rounded(cursor.fetchall()) == rounded(oracle.sql(theirs).fetchall()), seed


@pytest.mark.parametrize(("tables", "joins"), FILTERING_JOINS.items(), ids=range(len(FILTERING_JOINS)))
def test_an_exact_runtime_filter_replaces_its_join(both, tables, joins):
    engine, oracle = both
    sql = f"SELECT count(*), avg(k) FROM {tables}"
    assert rounded(engine.sql(sql, database="d")) == rounded(oracle.sql(sql).fetchall())
    in_duckdb = engine.sql("EXPLAIN ANALYZE " + sql, database="d", init_command="SET roost_scan_aggregation_rows = 0")
    assert ("_JOIN" in str(in_duckdb)) == joins


def test_no_generated_statement_was_rejected(both):
    assert not [line for line in both[0].processes["fe"].log.read_text().splitlines() if "event=whole" in line]
