"""Plans and results of queries, kept by their text: each answer is that of a query planned and run anew."""

import re
import signal
import urllib.request

import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.quick
ROWS = 400000
JOIN = ("SELECT d.name, COUNT(*) AS n, SUM(f.v) AS s FROM kept.facts f JOIN kept.more d ON f.k = d.k "
        "WHERE f.v < 1000 GROUP BY d.name ORDER BY d.name")


@pytest.fixture(scope="module")
def engine():
    with Engine(be=3) as e:
        e.sql("CREATE DATABASE kept")
        for name, columns, select in (("facts", "k BIGINT, v BIGINT", f"SELECT range, range % 5000 FROM range({ROWS})"),
                                      ("more", "k BIGINT, name VARCHAR(9)", f"SELECT range, concat('n', range % 3) FROM range({ROWS})")):
            e.sql(f"CREATE TABLE kept.{name} ({columns}) DISTRIBUTED BY HASH({columns.split()[0]}) BUCKETS 6 "
                  "PROPERTIES ('replication_num' = '1')")
            e.sql(f"INSERT INTO kept.{name} {select}")
        yield e


def stages(engine, query):
    return len({row[0] for row in engine.sql(f"EXPLAIN {query}")})


def answers(engine, query, times=6):
    """Until each variant of the plan was made and used."""
    got = {engine.sql(query) for _ in range(times)}
    assert len(got) == 1, got
    return got.pop()


def expected(least, extra=()):
    rows = [(k, k % 5000) for k in range(ROWS) if k % 5000 < 1000] + list(extra)
    return tuple((f"n{m}", sum(1 for k, _ in rows if k % 3 == m), sum(v for k, v in rows if k % 3 == m)) for m in range(3))


def test_the_same_answer_each_time(engine):
    assert stages(engine, JOIN) > 1
    assert answers(engine, JOIN) == expected(1000)


def test_new_rows_are_seen(engine):
    answers(engine, JOIN)
    engine.sql("INSERT INTO kept.facts VALUES (3, 999), (4, 10)")
    assert answers(engine, JOIN) == expected(1000, [(3, 999), (4, 10)])


def test_another_table_of_the_same_name(engine):
    query = "SELECT COUNT(*), MAX(a.v + b.v) FROM kept.other a JOIN kept.facts b ON a.v = b.k"
    for add in (1, 2):
        engine.sql("DROP TABLE IF EXISTS kept.other")
        engine.sql("CREATE TABLE kept.other (k BIGINT, v BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 6 PROPERTIES ('replication_num' = '1')")
        engine.sql(f"INSERT INTO kept.other SELECT range, range * {add} FROM range(300000)")
        within = [k for k in range(0, 300000 * add, add) if k < ROWS]
        beside = [k for k in (3, 4) if k in within]  # facts has these twice
        most = max([k + k % 5000 for k in within] + [k + v for k, v in ((3, 999), (4, 10)) if k in within])
        assert answers(engine, query) == ((len(within) + len(beside), most),)


def test_a_column_keeps_the_name_of_its_text(engine):
    for name in ("one", "Two"):
        for _ in range(5):
            assert list(engine.rows(JOIN.replace("AS n", f"AS {name}"))[0]) == ["name", name, "s"]


def hits(engine):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.http_port}/metrics", timeout=10) as answer:
        return int(re.search(rb"^roost_fe_result_cache_hits_total (\d+)", answer.read(), re.M)[1])


def test_a_result_is_kept_until_its_tables_change(engine):
    query = "SELECT d.name, SUM(f.v) FROM kept.facts f JOIN kept.more d ON f.k = d.k WHERE f.v < 7 GROUP BY d.name ORDER BY 1"
    before = hits(engine)
    with engine.connect() as c, engine.connect() as other, c.cursor() as cursor, other.cursor() as plain:
        def ask(sql=query, who=cursor):
            who.execute(sql)
            return who.fetchall()

        ask("SET roost_enable_result_cache = true")
        want = ask(who=plain)
        assert [ask() for _ in range(4)] == [want] * 4 and hits(engine) == before + 3
        assert ask(who=plain) == want and hits(engine) == before + 3
        engine.sql("INSERT INTO kept.facts VALUES (0, 5)")
        now = ask()
        assert now == ask(who=plain) != want and now[0][1] == want[0][1] + 5 and hits(engine) == before + 3
        engine.sql("DELETE FROM kept.facts WHERE k = 0 AND v = 5")
        assert ask() == want and hits(engine) == before + 3
        # What is another each time is run each time; names of columns are the text's.
        assert len({ask("SELECT UUID(), COUNT(*) FROM kept.more") for _ in range(3)}) == 3
        ask("SELECT COUNT(*), NOW() FROM kept.more")
        ask("SELECT COUNT(*), NOW() FROM kept.more")
        assert hits(engine) == before + 3
        for _ in range(2):
            ask("SELECT COUNT(*) AS rows_, MAX(k) FROM kept.more")
            assert [column[0] for column in cursor.description] == ["rows_", "MAX(k)"]
        assert hits(engine) == before + 4


def test_a_backend_that_leaves_is_not_asked(engine):
    query = "SELECT COUNT(*), SUM(v) FROM kept.twice WHERE v > 0"
    engine.sql("CREATE TABLE kept.twice (k BIGINT, v BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 6 PROPERTIES ('replication_num' = '3')")
    engine.sql(f"INSERT INTO kept.twice SELECT range, 1 FROM range({ROWS})")
    assert answers(engine, query) == ((ROWS, ROWS),)
    engine.processes.pop("be2").stop(signal.SIGKILL)
    assert answers(engine, query) == ((ROWS, ROWS),)
