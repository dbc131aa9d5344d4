"""A partial aggregate also computes rows that a join drops. Their errors must not affect the statement."""
import pytest
from faults_fixture import Faulty
from scan_fixture import LOCAL

ROWS = 4_000_000
COLOCATED = f"DISTRIBUTED BY HASH(id) BUCKETS 2 PROPERTIES ({LOCAL}, 'colocate_with' = 'ids')"
TOTALS = ("SELECT d.id, max(coalesce(CAST(v AS DECIMAL(10, 2)), 0)) AS total "
          "FROM d LEFT JOIN f ON f.id = d.id AND f.partner <> d.id GROUP BY 1")


@pytest.fixture(name="cursor", scope="module")
def tables():
    """The last fact has a huge value, and no match."""
    with Faulty(be=2, s3=False) as engine:
        engine.sql("CREATE DATABASE dropped")
        cursor = engine.connect(database="dropped", autocommit=True).cursor()
        for sql in (f"CREATE TABLE d (id INT) {COLOCATED}", f"CREATE TABLE f (id INT, partner INT, v DECIMAL(38, 0)) {COLOCATED}",
                    "INSERT INTO d SELECT g FROM TABLE(generate_series(0, 49)) t(g)",
                    f"INSERT INTO f SELECT g % 50, -1, 1 FROM TABLE(generate_series(1, {ROWS})) t(g)",
                    f"INSERT INTO f VALUES (7, 7, {'9' * 37})", "ANALYZE TABLE d", "ANALYZE TABLE f",
                    "SET sql_mode = 'ERROR_IF_OVERFLOW', roost_enable_result_cache = false"):
            cursor.execute(sql)
        yield cursor


def test_streamed_result(cursor):
    """The details are slow enough to be sent before the totals are computed."""
    details = "SELECT id, 1, repeat(md5(repeat(concat(id, v), 2500)), 9) FROM f WHERE id = 7"
    assert cursor.execute(f"{details} UNION ALL SELECT *, '' FROM ({TOTALS}) t") == ROWS // 50 + 51


def test_write_too_large_for_one_node(cursor):
    """The planner counts a billion values, of which the scan reads few."""
    columns = [f"c{i}" for i in range(10**9 // ROWS)]
    cursor.execute(f"CREATE TABLE wide {COLOCATED} AS SELECT * FROM f")
    for at in range(0, len(columns), 100):
        cursor.execute(f"ALTER TABLE wide ADD COLUMN ({', '.join(name + ' INT' for name in columns[at:at + 100])})")
    nothing = f"SELECT coalesce({', '.join(columns)}), NULL FROM wide WHERE v < 0"
    cursor.execute(f"CREATE TABLE totals (id INT, total DECIMAL(10, 2)) {COLOCATED}")
    assert cursor.execute(f"INSERT INTO totals {TOTALS} UNION ALL {nothing}") == 50
