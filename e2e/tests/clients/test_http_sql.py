"""StarRocks' HTTP SQL API, and the page's editor, which uses it."""

import base64
import json
import os
import threading

import pytest
from browser_fixture import Browser
from faults_fixture import Faulty, call

ROWS = "(1, 'a \"b\"', 1.50, '2024-02-29', NULL), (2, '=1+1', -2.25, '2024-03-01', 0.5)"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, cn=0, s3=False) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT, v VARCHAR(20), x DECIMAL(10, 2), day DATE, f DOUBLE) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k)")
        e.sql(f"INSERT INTO d.t VALUES {ROWS}")
        e.sql("CREATE USER ann IDENTIFIED BY 'plum 7'")
        yield e


def ask(engine, query, db="d", user="root", password="", kind="application/json", **request):
    headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode(), "Content-Type": kind}
    path = f"/api/v1/catalogs/default_catalog{f'/databases/{db}' if db else ''}/sql"
    status, answer, text = call(engine.http_port, "POST", path, json.dumps({"query": query, **request}).encode(), headers)
    return status, answer, [json.loads(line) for line in text.splitlines() if line]


def test_a_query(engine):
    status, headers, lines = ask(engine, "SELECT * FROM t ORDER BY k;")
    assert status == 200
    assert headers["Content-Type"].startswith("application/x-ndjson")
    assert len(headers["X-StarRocks-Query-Id"]) == 32
    assert lines[0]["connectionId"] > 0
    assert {one["name"]: one["type"] for one in lines[1]["meta"]} == {
        "k": "int(11)", "v": "varchar", "x": "decimal64(10, 2)", "day": "date", "f": "double"}
    assert [line["data"] for line in lines[2:-1]] == [[1, 'a "b"', "1.50", "2024-02-29", None], [2, "=1+1", "-2.25", "2024-03-01", 0.5]]
    assert lines[-1]["statistics"]["returnRows"] == 2


def test_other_statements(engine):
    assert ask(engine, "SHOW DATABASES", db="")[2][2:-1] == [{"data": ["d"]}, {"data": ["information_schema"]}]
    assert "t" in ask(engine, "EXPLAIN SELECT count(*) FROM t")[2][1]["explain"]
    shown = ask(engine, "SHOW VARIABLES LIKE 'query_timeout'", sessionVariables={"query_timeout": 77})[2]
    assert shown[2]["data"] == ["query_timeout", "77"]


@pytest.mark.parametrize("query,status,words", [
    ("DROP TABLE t", 500, "only SELECT"), ("SELECT 1; SELECT 2", 500, "one statement"), ("", 500, "empty"),
    ("SELECT * FROM none", 500, "none"), ("SELECT 1 FROM", 500, "syntax"), (None, 500, "\"query\""),
])
def test_refusals(engine, query, status, words):
    got, _, lines = ask(engine, query)
    assert (got, lines[0]["status"]) == (status, "FAILED")
    assert words in lines[0]["msg"]


def test_who_may(engine):
    assert ask(engine, "SELECT 1", user="ann")[0] == 401
    assert ask(engine, "SELECT 1", db="", user="ann", password="plum 7")[0] == 200
    assert "Access denied" in ask(engine, "SELECT * FROM d.t", db="", user="ann", password="plum 7")[2][0]["msg"]
    # As a form of another page would send it.
    assert ask(engine, "SELECT 1", kind="text/plain")[0] == 415


def test_a_statement_is_killed(engine):
    answers = []
    endless = "SELECT count(*) FROM TABLE(generate_series(1, 3000000)) a, TABLE(generate_series(1, 3000000)) b"
    thread = threading.Thread(target=lambda: answers.append(ask(engine, endless)))
    thread.start()
    number = engine.wait("it runs", lambda: next((row[0] for row in engine.sql("SHOW PROCESSLIST") if "3000000" in (row[8] or "")
                                                  and row[4] == "Query"), None))
    assert ask(engine, f"KILL {number}")[0] == 200
    thread.join(120)
    assert answers[0][0] == 500


@pytest.mark.long("clients")
def test_the_editor(engine):
    with Browser(credentials=("root", "")) as browser:
        browser.open(f"http://127.0.0.1:{engine.http_port}/")
        browser.wait("typeof route === 'function'")
        browser.log_in()
        browser.wait("document.querySelectorAll('#dbs option').length === 2")
        browser.run("document.getElementById('db').value = 'd'")
        browser.run("editor.setValue('SELECT k, v, day, f FROM t ORDER BY k')")
        browser.run("document.getElementById('run').click()")
        browser.wait("document.querySelectorAll('#rows tr').length === 2")
        assert browser.run("[...document.querySelectorAll('#columns th')].map((th) => th.textContent).join()") == "k,v,day,f"
        assert browser.run("document.getElementById('rows').textContent").startswith('1a "b"2024-02-29NULL')
        assert browser.run("csv()") == "k,v,day,f\r\n1,\"a \"\"b\"\"\",2024-02-29,\r\n2,'=1+1,2024-03-01,0.5\r\n"
        # Text stays text.
        browser.run("editor.setValue(\"SELECT '<img src=x onerror=alert(1)>' AS `<b>x</b>`\")")
        browser.run("editor.getInputField().dispatchEvent(new KeyboardEvent('keydown', {keyCode: 13, ctrlKey: true}))")
        browser.wait("document.getElementById('rows').textContent === '<img src=x onerror=alert(1)>'")
        assert browser.run("document.querySelectorAll('#work img, #work b').length") == 0
        browser.run("editor.setValue('SELECT nothing')")
        browser.run("document.getElementById('run').click()")
        browser.wait("document.getElementById('told').textContent.includes('nothing')")
        if "ROOST_PICTURES" in os.environ:
            browser.picture(os.path.join(os.environ["ROOST_PICTURES"], "editor.png"))
        assert [p for p in browser.problems if "500" not in str(p)] == []
