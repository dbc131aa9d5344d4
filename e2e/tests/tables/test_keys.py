"""PRIMARY, UNIQUE and AGGREGATE KEY tables: a key counts once, whoever loads, changes or deletes beside, and after any kill."""

import re
import threading
from decimal import Decimal

import pymysql
import pytest
from faults_fixture import KINDS, Faulty, rng, rounds


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.fixture(params=KINDS)
def kind(request):
    return KINDS[request.param]


@pytest.fixture
def table(engine, kind):
    engine.sql(f"CREATE TABLE d.t (k INT, g INT, v VARCHAR(20)) PRIMARY KEY(k) {kind}")
    yield "d.t"
    engine.sql("DROP TABLE d.t")


def rows(engine, name="d.t"):
    return engine.sql(f"SELECT * FROM {name} ORDER BY k")


def affected(engine, statement):
    with engine.connect() as c, c.cursor() as cursor:
        return cursor.execute(statement)


@pytest.mark.long("variants", cases="local")
def test_upserts_and_changes(engine, table):
    engine.sql("INSERT INTO d.t VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'c'), (1, 9, 'last')")
    engine.sql("INSERT INTO d.t VALUES (2, 20, 'B')")
    assert rows(engine) == ((1, 9, "last"), (2, 20, "B"), (3, 3, "c"))
    assert affected(engine, "UPDATE d.t SET g = g + 1 WHERE k >= 2") == 2
    assert affected(engine, "DELETE FROM d.t WHERE v = 'last'") == 1
    assert affected(engine, "DELETE FROM d.t WHERE v = 'last'") == 0
    assert rows(engine) == ((2, 21, "B"), (3, 4, "c"))
    assert engine.sql("SELECT count(*), sum(g) FROM d.t WHERE g > 10") == ((1, 21),)
    engine.sql("INSERT INTO d.t (k) VALUES (1)")
    engine.sql("ALTER TABLE d.t ADD COLUMN n INT DEFAULT '7', RENAME COLUMN v TO w")
    engine.sql("INSERT INTO d.t VALUES (3, 5, 'new', 8)")
    assert rows(engine) == ((1, None, None, 7), (2, 21, "B", 7), (3, 5, "new", 8))
    engine.sql("INSERT OVERWRITE d.t SELECT k, g, w, n FROM d.t WHERE k > 1")
    assert rows(engine) == ((2, 21, "B", 7), (3, 5, "new", 8))
    for statement, code in (("UPDATE d.t SET k = 5", 1064), ("ALTER TABLE d.t DROP COLUMN k", 1064),
                            ("INSERT INTO d.t VALUES (NULL, 1, 'x', 1)", 1064)):
        with pytest.raises(pymysql.MySQLError) as error:
            engine.sql(statement)
        assert error.value.args[0] == code, (statement, error.value)


@pytest.mark.long("variants", cases="local")
def test_loads_take_keys_away(engine, table):
    def load(body, **headers):
        answer = engine.stream_load("d", "t", body, column_separator=",", **headers)
        assert answer["Status"] == "Success", answer

    load("1,1,a\n2,2,b\n3,3,c\n4,4,d\n")
    load("2,,x,1\n5,5,e,0\n", columns="k, g, v, __op")
    load("3\n", columns="k, __op='delete'")
    assert rows(engine) == ((1, 1, "a"), (4, 4, "d"), (5, 5, "e"))
    load("1,7,z\n", columns="k, g, v, __op = 'upsert'")
    load('[{"k": 4, "__op": 1}, {"k": 6, "g": 6, "__op": 0}]', format="json", strip_outer_array="true", columns="k, g, __op")
    assert rows(engine) == ((1, 7, "z"), (5, 5, "e"), (6, 6, None))


@pytest.mark.long("variants", cases="local")
def test_unique_and_aggregate(engine, kind):
    engine.sql(f"CREATE TABLE d.u (k INT, v VARCHAR(9)) UNIQUE KEY(k) {kind}")
    engine.sql("INSERT INTO d.u VALUES (1, 'a'), (NULL, 'b')")
    engine.sql("INSERT INTO d.u VALUES (NULL, 'B'), (2, NULL)")
    assert rows(engine, "d.u") == ((None, "B"), (1, "a"), (2, None))
    engine.sql(f"CREATE TABLE d.a (k INT, s BIGINT SUM, lo DECIMAL(9,2) MIN, hi DATE MAX, r INT REPLACE, n INT REPLACE_IF_NOT_NULL "
               f"DEFAULT '0') AGGREGATE KEY(k) {kind}")
    engine.sql("INSERT INTO d.a VALUES (1, 5, 1.5, '2024-01-01', 1, 1), (1, 6, 0.5, '2023-01-01', 2, NULL), (2, 1, 1, NULL, 1, 1)")
    engine.sql("INSERT INTO d.a VALUES (1, 100, 9, '2024-05-05', NULL, NULL)")
    got = engine.sql("SELECT k, s, lo, CAST(hi AS VARCHAR), r, n FROM d.a ORDER BY k")
    assert got == ((1, 111, Decimal("0.50"), "2024-05-05", None, 1), (2, 1, Decimal("1.00"), None, 1, 1))
    assert engine.sql("SELECT sum(s) FROM d.a WHERE k = 1") == ((111,),)
    text = engine.sql("SHOW CREATE TABLE d.a")[0][1]
    assert "AGGREGATE KEY(`k`)" in text and "`s` bigint SUM" in text
    engine.sql("DROP TABLE d.a")
    engine.sql(text.split("\nPROPERTIES")[0].replace("CREATE TABLE `a`", "CREATE TABLE d.a"))
    assert [row[5] for row in engine.sql("DESC d.a")] == ["", "SUM", "MIN", "MAX", "REPLACE", "REPLACE_IF_NOT_NULL"]
    for name in ("u", "a"):
        engine.sql(f"DROP TABLE d.{name}")


def test_refusals(engine):
    for definition in ("(k INT, v INT) PRIMARY KEY(v)", "(k INT, v INT) AGGREGATE KEY(k)", "(k INT, v INT SUM) DUPLICATE KEY(k)",
                       "(k INT, v INT) PRIMARY KEY(k) DISTRIBUTED BY HASH(v)", "(k INT, v INT) UNIQUE KEY(k) DISTRIBUTED BY RANDOM"):
        with pytest.raises(pymysql.MySQLError) as error:
            engine.sql(f"CREATE TABLE d.x {definition}")
        assert error.value.args[0] == 1064, (definition, error.value)


@pytest.mark.long("variants", cases="local")
def test_side_by_side(engine, table):
    """Loads, updates and deletes at once: every key once, counters exact, and rowsets stay few."""
    errors, n = [], rounds(12, 200)
    engine.sql("INSERT INTO d.t VALUES (0, 0, 'counter')")

    def work(statements):
        try:
            for statement in statements:
                engine.sql(statement)
        except pymysql.MySQLError as error:
            errors.append(error)

    jobs = [[f"INSERT INTO d.t VALUES ({100 + i % 5}, {i}, 'w{w}'), ({1000 * w + i}, 1, 'own')" for i in range(1, n)] for w in (1, 2)]
    jobs += [["UPDATE d.t SET g = g + 1 WHERE k = 0"] * 5] * 2
    jobs += [[f"DELETE FROM d.t WHERE k = {1000 + i}" for i in range(1, 6)]]
    threads = [threading.Thread(target=work, args=(job,)) for job in jobs]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        assert engine.sql("SELECT count(*) - count(DISTINCT k) FROM d.t") == ((0,),)
    assert not errors
    assert engine.sql("SELECT g FROM d.t WHERE k = 0") == ((10,),)
    assert engine.sql("SELECT count(*) FROM d.t WHERE k BETWEEN 100 AND 104") == ((5,),)
    assert engine.sql("SELECT count(*) FROM d.t WHERE k > 2000") == ((n - 1,),)


def test_rowsets_are_put_together(engine):
    engine.sql("CREATE TABLE d.many (k INT, v INT) PRIMARY KEY(k) DISTRIBUTED BY HASH(k) BUCKETS 1")
    engine.sql("INSERT INTO d.many SELECT r.range + 1, 0 FROM range(20000) r")
    for i in range(1, 16):
        engine.sql(f"INSERT INTO d.many VALUES ({i}, {i}), (1, {i})")
        engine.sql(f"DELETE FROM d.many WHERE k = {100 + i}")
    engine.wait("few are left", lambda: "table=d.many pieces" in (engine.folder / "fe.log").read_text(), 60)
    assert engine.sql("SELECT count(*), sum(v) FROM d.many") == ((20000 - 15, 15 + sum(range(2, 16))),)
    engine.sql("DROP TABLE d.many")


def test_a_large_table_in_the_bucket_comes_to_rest(engine):
    """Its objects are full: only the small ones behind them are put together."""
    def written():
        return re.findall(r"table=d.large .* rows=(\d+) .*compacted", (engine.folder / "fe.log").read_text())
    engine.sql(f"CREATE TABLE d.large (k TINYINT) {KINDS['bucket']}")
    for _ in range(10):
        engine.sql("INSERT INTO d.large SELECT 1 FROM range(600000)")
    for _ in range(10):
        engine.sql("INSERT INTO d.large VALUES (2)")
    engine.wait("the small ones are put together", written)
    assert written() == ["10"]
    assert engine.sql("SELECT count(*) FROM d.large") == ((6000010,),)
    engine.sql("DROP TABLE d.large")


@pytest.mark.long("variants", cases="local")
def test_killed_while_it_is_written(engine, table):
    """After kill -9 of the FE or a backend each acknowledged row is there once, with its last value or a newer one."""
    random = rng("keys killed")
    acknowledged, tried, stop = {}, {}, threading.Event()

    def write():
        i = 0
        while not stop.is_set():
            i += 1
            key = i % 7
            tried[key] = i
            try:
                engine.sql(f"INSERT INTO d.t VALUES ({key}, {i}, 'x')")
                acknowledged[key] = i
            except pymysql.MySQLError:
                stop.wait(0.05)

    thread = threading.Thread(target=write)
    thread.start()
    for _ in range(rounds(3, 60)):
        stop.wait(random.random() * 1.5)
        victim = random.choice(["fe", "be0", "be1"])
        engine.kill(victim)
        engine.back(victim)
        engine.wait_alive()
    stop.set()
    thread.join()
    seen = {k: g for k, g, _ in rows(engine)}
    assert all(acknowledged[key] <= seen[key] <= tried[key] for key in acknowledged), (acknowledged, seen, tried)


def test_changes_by_another_table(engine):
    engine.sql("CREATE TABLE d.joined PRIMARY KEY (k) AS SELECT g AS k, 0 AS v FROM TABLE(generate_series(1, 3)) AS s(g)")
    engine.sql("UPDATE d.joined SET v = o.v FROM (SELECT 2 AS k, 7 AS v) o WHERE joined.k = o.k")
    engine.sql("DELETE FROM d.joined USING (SELECT 1 AS k) a, (SELECT 2 AS k) b WHERE joined.k = a.k + b.k")
    assert engine.sql("SELECT * FROM d.joined ORDER BY k") == ((1, 0), (2, 7))
