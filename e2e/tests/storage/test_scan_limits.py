"""What the scan skips, and tables at its limits."""
import pathlib
import re
import resource

import pytest
from faults_fixture import Faulty

pytestmark = pytest.mark.long("limits")
SPREAD = "DISTRIBUTED BY HASH(k) BUCKETS 1"


@pytest.fixture(name="sql", scope="module")
def small_backend():
    with Faulty(be=1, s3=False, worker_conf="mem_limit = 400M") as engine:
        engine.sql("CREATE DATABASE d")
        yield lambda statement: engine.sql(statement, database="d")


def series(n):
    return f"FROM TABLE(generate_series(1, {n})) AS s(g)"


def test_each_mechanism_skips_rows(sql):
    def skipped(query, cause):
        return sum(map(int, re.findall(rf"(\d+) by {cause}", str(sql("EXPLAIN ANALYZE " + query)))))

    sql(f"CREATE TABLE facts (k INT NOT NULL, v INT, s STRING) PRIMARY KEY(k) {SPREAD} PROPERTIES ('bloom_filter_columns' = 's')")
    sql(f"INSERT INTO facts SELECT g, g % 100, md5(g) {series(100000)}")
    sql(f"INSERT INTO facts SELECT g, g % 100, 'new' {series(70)}")
    sql(f"CREATE TABLE dim {SPREAD} AS SELECT g AS k, g % 50 AS kind {series(99)}")
    assert skipped("SELECT sum(v) FROM facts", "delete vectors") == 70
    assert skipped("SELECT sum(v) FROM facts WHERE k > 99000", "zone maps") > 90000
    assert skipped("SELECT k FROM facts WHERE s = md5('50000')", "indexes") > 60000
    assert skipped("SELECT sum(k) FROM facts WHERE v = 7", "predicates") == 99000
    assert skipped("SELECT count(*) FROM facts f JOIN dim d ON f.v = d.k WHERE d.kind = 3", "runtime filters") == 98000
    assert skipped("SELECT * FROM facts ORDER BY k DESC LIMIT 3", "top-N") > 80000


def test_a_runtime_filter_reaches_each_branch_of_a_union(sql):
    sql(f"CREATE TABLE lines {SPREAD} AS SELECT g AS k, g % 100 AS v, (1 << 53) + g % 100 AS large {series(60000)}")
    sql(f"CREATE TABLE kinds {SPREAD} AS SELECT g AS k, g % 50 AS kind, (1 << 53) + g AS large {series(99)}")

    def joined(rows, key="k"):
        """Returns the number of matches, and of rows that the scans have skipped."""
        query = f"SELECT u.k FROM ({rows}) u JOIN kinds d ON u.v = d.{key} WHERE d.kind = 4"
        return len(sql(query)), sum(map(int, re.findall(r"(\d+) by runtime filters", str(sql("EXPLAIN ANALYZE " + query)))))
    branch = "SELECT k, v FROM lines"
    assert joined(" UNION ALL ".join([branch] * 6)) == (6 * 1200, 6 * 58800)
    assert joined(f"{branch} UNION ALL SELECT k, v + 1 FROM lines") == (2400, 58800)
    assert joined(f"{branch} UNION ALL {branch} ORDER BY k LIMIT 20") == (2, 0)
    # As DOUBLEs, three of these values equal each key.
    assert joined("SELECT k, large AS v FROM lines UNION ALL SELECT k, CAST(v AS DOUBLE) FROM lines", "large")[0] > 1200


def test_a_thousand_columns(sql):
    sql(f"CREATE TABLE wide (k INT, {', '.join(f'c{i} BIGINT' for i in range(1, 1000))}) {SPREAD}")
    sql(f"INSERT INTO wide SELECT g, {', '.join(f'g + {i}' for i in range(1, 1000))} {series(20000)}")
    assert sql("SELECT * FROM wide WHERE c500 = 19000") == (tuple(range(18500, 19500)),)


def test_strings_of_a_megabyte(sql):
    sql(f"CREATE TABLE texts (k INT, s VARCHAR(1048576)) {SPREAD}")
    for n in range(12):  # more than the memory in all
        sql(f"INSERT INTO texts SELECT g + {40 * n}, concat(repeat('x', 1048570), g + {100000 + 40 * n}) {series(40)}")
    assert sql("SELECT sum(length(s)), count(DISTINCT right(s, 6)) FROM texts") == ((480 << 20, 480),)
    assert sql("SELECT k, s FROM texts WHERE s LIKE '%100333'") == ((333, "x" * 1048570 + "100333"),)
    assert sql("SELECT sum(length(s)) FROM texts WHERE k % 7 < 9") == ((480 << 20,),)
    sql("ANALYZE TABLE texts")


@pytest.mark.soak
def test_a_table_of_ten_times_the_block_cache(sql):
    rows = 700000  # of 4 KB
    sql(f"CREATE TABLE large (k INT, s STRING) {SPREAD}")
    sql(f"INSERT INTO large SELECT g, concat(g + 1000000, repeat('x', 4089)) {series(rows)}")
    assert sql("SELECT sum(length(s)) FROM large") == ((rows * 4096,),)
    assert sql("SELECT k FROM large WHERE s LIKE '%1654321%'") == ((654321,),)


@pytest.mark.soak
def test_a_large_query_leaves_address_space_for_the_block_cache():
    rows, memory = 900000, 6 << 30  # of 4 KB
    with Faulty(be=1, s3=False, worker_conf=f"mem_limit = {memory}") as engine:
        assert engine.sql(f"SELECT count(DISTINCT concat(g, repeat('x', 4089))) {series(rows)}") == ((rows,),)
        executor = engine.executor("be0")
        mapped = 1024 * int(re.search(r"VmData:\s+(\d+)", pathlib.Path(f"/proc/{executor}/status").read_text())[1])
        assert mapped > memory / 2  # DuckDB's allocator has retained it
        assert resource.prlimit(executor, resource.RLIMIT_DATA)[0] - mapped > 0.6 * memory
