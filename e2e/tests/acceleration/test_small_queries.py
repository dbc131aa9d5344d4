"""Small queries whose plans are kept: each answer is that of a statement planned anew."""

import random

import pytest
from engine_fixture import Engine

ROWS = {i: (f"name {i}" if i % 3 else "it's", i * i) for i in range(40)}


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE small")
        e.sql("CREATE TABLE small.t (k INT, v VARCHAR(20), n BIGINT) DUPLICATE KEY(k) "
              "DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES('replication_num' = '1')")
        e.sql("INSERT INTO small.t VALUES " + ", ".join(f"({k}, '{v.replace(chr(39), chr(39) * 2)}', {n})"
                                                        for k, (v, n) in ROWS.items()))
        yield e


def test_other_values_give_other_rows(engine):
    for k in [3, 5, 7, 3, 39, 40, 11]:
        want = [(k, *ROWS[k])] if k in ROWS else []
        assert [tuple(r) for r in engine.sql(f"SELECT k, v, n FROM small.t WHERE k = {k}")] == want


def test_texts_and_several_values(engine):
    for v, low in [("it's", 0), ("name 4", 3), ("it's", 30), ("name 40", 0), ("no 'such' name", 1), ("name 5", 5)]:
        quoted = v.replace("'", "''")
        want = [(k,) for k, row in ROWS.items() if row[0] == v and k >= low]
        got = engine.sql(f"SELECT k FROM small.t WHERE v = '{quoted}' AND k >= {low} ORDER BY k")
        assert [tuple(r) for r in got] == want


def test_values_of_every_kind(engine):
    """Each comparison by the rules of its own column, whatever the value's kind."""
    engine.sql("CREATE TABLE small.kinds (k INT, t TINYINT, b BIGINT, l LARGEINT, f DOUBLE, m DECIMAL(9, 2), d DATE, v VARCHAR(9)) "
               "DUPLICATE KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1 PROPERTIES('replication_num' = '1')")
    engine.sql("INSERT INTO small.kinds VALUES " + ", ".join(
        f"({i}, {i}, {i}, {i}, {i}, {i}, '2024-01-{i:02}', '0{i}')" for i in range(1, 20)))
    for column in "ktblfm":
        for i, n in [(3, 1), (4, 1), (300, 0), (70000, 0), (5, 1), (19, 1)]:
            assert engine.sql(f"SELECT COUNT(*) FROM small.kinds WHERE {column} = {i}") == ((n,),)
    for i in range(1, 5):
        assert engine.sql(f"SELECT k FROM small.kinds WHERE d = '2024-01-{i:02}'") == ((i,),)
        assert engine.sql(f"SELECT k FROM small.kinds WHERE v = {i}") == ((i,),)
        assert engine.sql(f"SELECT k FROM small.kinds WHERE k = '{i}'") == ((i,),)
        assert engine.sql(f"SELECT k FROM small.kinds WHERE v = '{i}'") == ()


def test_kept_and_planned_anew_are_the_same(engine):
    """Random statements over one table, each several times with other values, beside plans that are never kept."""
    chance = random.Random(7)
    with engine.connect(database="small") as kept, engine.connect(database="small") as anew:
        anew.cursor().execute("SET roost_plan_seed = 1")
        for _ in range(40):
            columns = chance.choice(["k, v", "COUNT(*), MAX(v)", "n % 7 AS m, SUM(k)", "DISTINCT v", "k + n AS s, UPPER(v) AS u"])
            wheres = chance.sample(["k < {}", "n >= {}", "{} <> k", "v = 'name {}'", "k * 2 = {}", "v > 'name {}'", "k IN (1, {})",
                                    "NOT (k = {} OR v IS NULL)"], chance.randint(1, 3))
            tail = " GROUP BY m" if " AS m" in columns else ""
            tail += chance.choice(["", " ORDER BY 1 DESC LIMIT 5", " ORDER BY 2 LIMIT 40"]) if "DISTINCT" not in columns else ""
            for _ in range(4):
                where = " AND ".join(w.format(chance.randrange(45)) for w in wheres)
                asked = f"SELECT {columns} FROM t WHERE {where}{tail}"
                answers = []
                for connection in (kept, anew):
                    with connection.cursor() as cursor:
                        cursor.execute(asked)
                        answers.append(cursor.fetchall())
                if "ORDER BY 2" in tail or "ORDER" not in tail:
                    answers = [sorted(a, key=repr) for a in answers]
                assert answers[0] == answers[1], asked


def test_values_elsewhere_count(engine):
    """What is no comparison of the WHERE clause is part of the statement."""
    for limit, plus in [(1, 1), (2, 1), (1, 2), (3, 5), (2, 2)]:
        got = engine.sql(f"SELECT k + {plus} FROM small.t WHERE k > 4 ORDER BY k LIMIT {limit}")
        assert [r[0] for r in got] == [k + plus for k in sorted(ROWS) if k > 4][:limit]


def test_a_column_is_named_by_its_own_text(engine):
    for n in [1, 2, 3, 4]:
        rows = engine.rows(f"SELECT k = {n} FROM small.t WHERE k = {n}")
        assert list(rows[0]) == [f"k = {n}"]


def test_the_same_words_in_other_quotes_are_other_statements(engine):
    """A text is taken as it came only when it means what its like meant before."""
    for k in [1, 2, 3, 4]:
        assert engine.sql(f"SELECT `v` FROM small.t WHERE k = {k}") == ((ROWS[k][0],),)
        assert engine.sql(f'SELECT "v" FROM small.t WHERE k = {k}') == (("v",),)
    with engine.connect(database="small") as pipes, engine.connect(database="small") as plain:
        pipes.cursor().execute("SET sql_mode = 'PIPES_AS_CONCAT'")
        for k in [5, 7, 8, 10]:
            for connection, want in [(pipes, f"{k}{k}"), (plain, 1)]:
                with connection.cursor() as cursor:
                    cursor.execute(f"SELECT k || k FROM t WHERE k = {k}")
                    assert tuple(cursor.fetchall()) == ((want,),)
    for text, n in [("it''s", 1), ("it''s", 1), ("it''s", 1), ("it\\'s", 1), ("\\n", 0), ("name\\ 4", 1)]:
        got = engine.sql(f"SELECT COUNT(*) > 0 FROM small.t WHERE v = '{text}'")
        assert got == ((n,),), text


def test_errors_stay_errors(engine):
    for v in ["1", "2", "x", "3"]:
        statement = f"SELECT k FROM small.t WHERE n = CAST(v AS BIGINT) OR k = '{v}'"
        first = outcome(engine, statement)
        assert outcome(engine, statement) == first


def outcome(engine, statement):
    try:
        return [tuple(r) for r in engine.sql(statement)]
    except Exception as error:  # its number and words are what is compared
        return error.args


def test_new_rows_are_seen_at_once(engine):
    count = "SELECT COUNT(*) FROM small.t WHERE k >= 1000"
    for i in range(4):
        assert engine.sql(count)[0][0] == i
        engine.sql(f"INSERT INTO small.t VALUES ({1000 + i}, 'new', 0)")
        assert engine.sql(count)[0][0] == i + 1


def test_time_and_session_are_those_of_the_statement(engine):
    first = engine.sql("SELECT NOW() FROM small.t WHERE k = 5")
    engine.wait("the clock goes on", lambda: engine.sql("SELECT NOW() FROM small.t WHERE k = 5") > first)


def test_another_table_of_the_same_name(engine):
    statement = "SELECT MAX(i) FROM small.u WHERE i < 100"
    for n in [1, 2, 3]:
        engine.sql("CREATE TABLE small.u (i INT) DUPLICATE KEY(i) DISTRIBUTED BY HASH(i) BUCKETS 1 "
                   "PROPERTIES('replication_num' = '1')")
        engine.sql(f"INSERT INTO small.u VALUES ({n})")
        assert [engine.sql(statement)[0][0] for _ in range(3)] == [n] * 3
        engine.sql("DROP TABLE small.u")


def test_rows_that_come_all_the_time(engine):
    """A plan that was kept for one version of a table is none for the next, whoever else loads meanwhile."""
    for name in ("grows", "beside"):
        engine.sql(f"CREATE TABLE small.{name} (k INT) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1 "
                   "PROPERTIES('replication_num' = '1')")
    for i in range(12):
        engine.sql(f"INSERT INTO small.{'grows' if i % 4 == 0 else 'beside'} VALUES ({i})")
        for least in (0, 1, 2):
            want = len([k for k in range(0, i + 1, 4) if k >= least])
            assert engine.sql(f"SELECT COUNT(*) FROM small.grows WHERE k >= {least}") == ((want,),)


def test_variables_are_sorted_for_their_binary_search(engine):
    names = [name for name, _ in engine.sql("SHOW VARIABLES")]
    assert names == sorted(set(names))
    assert len(engine.sql("SELECT " + ", ".join(f"@@{name.upper()}" for name in names))[0]) == len(names)
