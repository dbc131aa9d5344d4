"""What a query did: SHOW PROFILELIST, ANALYZE PROFILE, the same as JSON by the query's id, and the web page that draws it."""

import base64
import json
import threading
import urllib.error
import urllib.request

import pymysql
import pytest
import websocket  # comes with kubernetes

from browser_fixture import PATIENCE, Browser
from engine_fixture import Engine

ROWS = 600  # of n; big has their square: too many for each node to have them all
JOIN = "SELECT a.g, count(*), sum(b.k) FROM p.big a JOIN p.big b ON a.g = b.k GROUP BY a.g ORDER BY 1 LIMIT 3"
GATHERED = "SELECT count(k) FROM (SELECT DISTINCT ON (g) g + 1 AS k FROM p.big WHERE g BETWEEN 1 AND 5) t"


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE p")
        one = "PROPERTIES ('replication_num' = '1')"
        e.sql(f"CREATE TABLE p.n (k BIGINT NOT NULL) DISTRIBUTED BY HASH(k) BUCKETS 1 {one}")
        e.sql(f"CREATE TABLE p.big (k BIGINT NOT NULL, g BIGINT) DISTRIBUTED BY HASH(k) BUCKETS 4 {one}")
        e.sql("INSERT INTO p.n VALUES " + ",".join(f"({i})" for i in range(ROWS)))
        e.sql(f"INSERT INTO p.big SELECT a.k * {ROWS} + b.k, a.k FROM p.n a, p.n b")
        yield e


@pytest.fixture
def cursor(engine):
    connection = engine.connect()
    with connection.cursor() as c:
        c.execute("SET enable_profile = true, roost_scan_aggregation_rows = 0")  # joins are DuckDB's operators
        yield c
    connection.close()


def fetch(engine, path, user="root:"):
    """The status and the text."""
    request = urllib.request.Request(f"http://127.0.0.1:{engine.http_port}{path}")
    if user:
        request.add_header("Authorization", "Basic " + base64.b64encode(user.encode()).decode())
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def ran(cursor, sql):
    """Its rows, and its id."""
    cursor.execute(sql)
    rows = cursor.fetchall()
    cursor.execute("SELECT last_query_id()")
    return rows, cursor.fetchone()[0]


def listed(cursor):
    cursor.execute("SHOW PROFILELIST")
    assert [d[0] for d in cursor.description] == ["QueryId", "StartTime", "Time", "State", "Statement"]
    return {row[0]: row for row in cursor.fetchall()}


def test_a_profile_tells_what_each_stage_did(engine, cursor):
    rows, query = ran(cursor, JOIN)
    assert rows == tuple((g, ROWS, g * ROWS) for g in range(3))
    assert listed(cursor)[query][3:] == ("Finished", JOIN)
    profile = json.loads(fetch(engine, f"/api/roost/profile?query_id={query}")[1])
    assert (profile["sql"], profile["state"], profile["user"]) == (JOIN, "Finished", "root")
    assert profile["total_ms"] >= profile["run_ms"] >= max(s["wall_ms"] for s in profile["stages"])
    assert "fallback" not in profile
    stages = profile["stages"]
    assert len(stages) > 2 and all(s["done"] == s["tasks"] for s in stages), stages
    assert stages[-1]["rows"] == len(rows) and stages[-1]["est_rows"] == 3
    scan = next(s for s in stages if s["name"] == "scan")
    assert scan["rows"] == scan["est_rows"] == ROWS**2 and scan["bytes"] > 0
    # Where its rows go is told, and the reader says how they come.
    assert any("broadcast" in s["reason"] or "shuffle to" in s["reason"] for s in stages)
    assert all(link["stage"] < i for i, s in enumerate(stages) for link in s["links"])
    cursor.execute(f"ANALYZE PROFILE FROM '{query}'")
    assert [d[0] for d in cursor.description] == ["Explain String"]
    text = "\n".join(row[0] for row in cursor.fetchall())
    assert f"QueryId: {query}" in text and f"OutputRows: {ROWS**2} (estimated: {ROWS**2})" in text
    assert text.count("\nStage ") == len(stages)


def operators(engine, query):
    stages = json.loads(fetch(engine, f"/api/roost/profile?query_id={query}")[1])["stages"]
    return [one for stage in stages for one in stage.get("operators", [])]


@pytest.mark.parametrize("text", ["plain", "roost_emit("])
def test_a_literal_hides_no_operator(engine, text):
    (stage,) = engine.rows(f"EXPLAIN ANALYZE SELECT max(concat('{text}', k)) FROM p.n")
    assert stage["Operators"].count("AGGREGATE max(") == 1 == stage["Operators"].count("AGGREGATE")


def test_operators_have_real_names_rows_and_time(engine, cursor):
    query = ran(cursor, JOIN)[1]
    joins = [one for one in operators(engine, query) if one["name"] == "HASH_JOIN"]
    assert sum(one["rows"] for one in joins) == ROWS**2 and sum(one["time_us"] for one in joins) > 0
    assert all("big.g" in one["detail"] and "big.k" in one["detail"] for one in joins)
    cursor.execute(f"ANALYZE PROFILE FROM '{query}'")
    assert "HASH_JOIN INNER ON big." in str(cursor.fetchall())
    assert "BY big.g" in "".join(stage["Operators"] for stage in engine.rows("EXPLAIN " + JOIN))
    small = "SELECT sum(k) FROM p.n WHERE k < 7"
    (planned,), (analyzed,) = engine.rows("EXPLAIN " + small), engine.rows("EXPLAIN ANALYZE " + small)
    assert planned["Inputs"].endswith("[k]") and "AGGREGATE sum(n.k)\n  SCAN n WHERE" in planned["Operators"]
    assert "SCAN n [k] (rows=7, time=" in analyzed["Operators"]


def test_what_is_kept(engine, cursor):
    cursor.execute("SET enable_profile = false, big_query_profile_threshold = '1h'")
    _, quick = ran(cursor, "SELECT count(*) FROM p.n")
    cursor.execute("SET big_query_profile_threshold = '1ms'")
    _, big = ran(cursor, JOIN)
    cursor.execute("SET enable_profile = true, big_query_profile_threshold = '0s'")
    with pytest.raises(pymysql.MySQLError):
        cursor.execute("SELECT k / 'x' FROM p.nothing")
    _, failed = (), next(iter(listed(cursor)))
    kept = listed(cursor)
    assert quick not in kept and big in kept
    assert kept[failed][3] == "Error"
    assert "nothing" in json.loads(fetch(engine, f"/api/roost/profile?query_id={failed}")[1])["error"]
    cursor.execute("INSERT INTO p.n SELECT k FROM p.n WHERE k < 0")
    assert next(iter(listed(cursor).values()))[4] == "INSERT INTO p.n SELECT k FROM p.n WHERE k < 0"


def test_a_profile_is_for_those_who_sign_in(engine, cursor):
    _, query = ran(cursor, "SELECT count(*) FROM p.n")
    path = f"/api/roost/profile?query_id={query}"
    assert fetch(engine, path, user=None)[0] == 401
    assert fetch(engine, path, user="root:wrong")[0] == 401
    assert fetch(engine, path)[0] == 200
    assert fetch(engine, "/api/roost/profile?query_id=none")[0] == 404


def test_a_query_on_one_node_is_counted_with_its_reason(engine, cursor):
    def counted():
        series = [line for line in fetch(engine, "/metrics")[1].splitlines()
                  if line.startswith("roost_fe_query_fallback_total{") and "DISTINCT" in line]
        return sum(int(line.split()[-1]) for line in series)

    before = counted()
    cursor.execute("EXPLAIN " + GATHERED)
    assert "gather: DISTINCT ON" in cursor.fetchall()[-1][-2]
    rows, query = ran(cursor, GATHERED)
    assert rows == ((5,),)
    assert counted() == before + 1, "EXPLAIN runs nothing"
    assert "DISTINCT" in json.loads(fetch(engine, f"/api/roost/profile?query_id={query}")[1])["fallback"]


class Endless(threading.Thread):
    """A query that runs until it is killed."""

    SQL = "SELECT count(*) FROM p.big a, p.big b WHERE (a.k * b.k + a.g) % 7 < 9 AND a.g + b.g > 1"

    def __init__(self, engine):
        super().__init__(daemon=True)
        self.engine, self.connection = engine, engine.connect()

    def run(self):
        with pytest.raises(pymysql.MySQLError):
            self.connection.cursor().execute(self.SQL)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.engine.sql(f"KILL QUERY {self.connection.thread_id()}")
        self.join(PATIENCE)
        assert not self.is_alive()
        self.connection.close()


def watch(engine, user):
    """What the page's script does: it asks for a key, then it is told."""
    key = json.loads(fetch(engine, "/api/roost/ui", user)[1])["key"]
    return websocket.create_connection(f"ws://127.0.0.1:{engine.http_port}/api/roost/live?key={key}", timeout=PATIENCE)


def test_watchers_are_told_how_far_a_query_is(engine):
    stranger, user = watch(engine, None), watch(engine, "root:")
    with Endless(engine):
        while not (told := [q for q in json.loads(user.recv())["queries"] if "tasks" in q]):
            pass
        assert told[0]["sql"] == Endless.SQL and 0 <= told[0]["done"] < told[0]["tasks"]
        assert engine.rows("SHOW PROFILELIST LIMIT 1")[0]["State"] == "Running"
        profile = json.loads(fetch(engine, f"/api/roost/profile?query_id={told[0]['id']}")[1])
        assert profile["state"] == "Running" and len(profile["stages"]) > 0
        while not (told := json.loads(stranger.recv())["queries"]):
            pass
        assert "sql" not in told[0] and "user" not in told[0]
    while json.loads(user.recv())["queries"]:
        pass
    for w in (stranger, user):
        w.close()


@pytest.mark.long("clients")
def test_the_page_draws_a_profile(engine, cursor):
    trap = "<img src=x onerror=window.trapped=1>"
    rows, query = ran(cursor, JOIN.replace("SELECT", f"SELECT /* {trap} */", 1))
    assert len(rows) == 3
    with Browser(credentials=("root", "")) as browser:
        browser.open(f"http://127.0.0.1:{engine.http_port}/#/queries")
        browser.wait("document.getElementById('ended')?.textContent === 'Sign in to see the history.'")
        browser.log_in()
        browser.wait("document.getElementById('ended').textContent.includes('SELECT')")
        browser.run(f"document.querySelector('#ended a[title=\"{query}\"]').click()")
        browser.wait("document.querySelectorAll('#plan .stage').length > 1")
        profile = json.loads(fetch(engine, f"/api/roost/profile?query_id={query}")[1])
        assert browser.run("document.querySelectorAll('#plan .stage').length") == len(profile["stages"])
        assert browser.run("document.querySelectorAll('#plan .flow').length") == sum(len(s["links"]) for s in profile["stages"])
        assert f"{ROWS**2:,} rows" in browser.run("document.getElementById('plan').textContent")
        with Endless(engine):
            browser.wait("document.querySelectorAll('#running-queries progress').length > 0")
        browser.wait("document.getElementById('running-queries').textContent === 'Nothing is running.'")
        # The text of users is text, wherever it is shown.
        assert trap in browser.run("document.getElementById('profile-sql').textContent")
        assert trap in browser.run("document.getElementById('ended').textContent")
        assert browser.run("document.images.length") == 0 and browser.run("window.trapped") is None
        assert browser.run("performance.getEntriesByType('resource').filter((r) => r.name.includes('/api/roost/ui')).length") == 2, \
            "the page asks again instead of being told"
        assert not browser.problems
