"""The spelling of a string literal never changes a plan or the work of a scan."""
import random
import re

import pytest
from engine_fixture import Engine
from query_compare import SEED

pytestmark = pytest.mark.quick
WORDS = [";", "CASE", ", ", "random", "uuid", "'", '"', " AND ", " ORDER BY ", " LIMIT ", "SELECT", ")", "(", " IN (", " = ", "--",
         "/*", "$1", "i0 AS t1(c1)", " THEN ", "WITH "]
QUERIES = [
    "SELECT * FROM visit WHERE agent <> %s ORDER BY at DESC LIMIT 5",
    "SELECT * FROM recent WHERE agent <> %s ORDER BY at DESC LIMIT 5",  # one task
    "SELECT count(*) FROM visit WHERE agent IN (%s, 'a7') AND at < 9000",
    "SELECT region, sum(CASE WHEN kind <> %s THEN at END) FROM visit JOIN site ON site = id GROUP BY 1",
    "SELECT sum(at) FROM visit JOIN site ON site = id WHERE kind <> %s AND region = 3",
]


@pytest.fixture(name="cursor", scope="module")
def cursor_of_two_workers():
    engine = Engine(be=2)
    engine.everywhere_rows = 100
    with engine:
        engine.sql("CREATE DATABASE d")
        with engine.connect(database="d", init_command="SET enable_query_cache = false") as connection, connection.cursor() as c:
            options = "BUCKETS 2 PROPERTIES ('replication_num' = '1')"
            c.execute(f"CREATE TABLE visit DISTRIBUTED BY HASH(at) {options} AS "
                      "SELECT range AS `at`, range % 50 AS site, concat('a', range % 9) AS agent FROM range(250000)")
            c.execute(f"CREATE TABLE site DISTRIBUTED BY HASH(id) {options} AS "
                      "SELECT range AS id, range % 5 AS region, concat('k', range % 3) AS kind FROM range(50)")
            c.execute("CREATE TABLE recent DISTRIBUTED BY HASH(at) BUCKETS 1 AS SELECT * FROM visit WHERE at < 100000")
            c.execute("ANALYZE TABLE visit")
            c.execute("ANALYZE TABLE site")
            yield c


def work(cursor, query, literal):
    """The rows of each operator, scans included. Top-N pruning varies with the order of threads, so only its use counts."""
    cursor.execute("EXPLAIN ANALYZE " + query, [literal])
    text = str(cursor.fetchall())
    if "LIMIT" in query:
        return "top-N" in text
    return re.findall(r"\(rows=\d+", text)


@pytest.mark.parametrize("query", QUERIES, ids=range(len(QUERIES)))
def test_a_literal_that_looks_like_sql_costs_the_same(cursor, query):
    rng = random.Random(SEED)
    plain = work(cursor, query, "a plain text")
    assert plain
    for _ in range(3):
        literal = "a " + "".join(rng.sample(WORDS, len(WORDS)))
        assert work(cursor, query, literal) == plain, literal
