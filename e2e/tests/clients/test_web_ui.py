"""The web UI in Chromium, as a user with few privileges sees it."""
import concurrent.futures
import contextlib
import csv
import json

import duckdb
import pymysql
import pytest

from engine_fixture import BUILD, free_ports
from faults_fixture import Faulty
from workbench_fixture import Page

pytestmark = pytest.mark.long("clients")
ODD = "ö <b>'\"% #?\\" + "ß" * 52
ENDLESS = "SELECT count(*) FROM range(100000000000000) WHERE range % 7 = 3"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, s3=False) as e:
        for statement in ("CREATE DATABASE shop", f"CREATE DATABASE `{ODD}`", f"CREATE TABLE `{ODD}`.`<i>x` (k INT)",
                          "CREATE TABLE shop.salaries (k INT)",
                          "CREATE TABLE shop.sales (day DATE, price DECIMAL(9, 2), `unit count` INT) PARTITION BY date_trunc('year', day)",
                          "INSERT INTO shop.sales SELECT days_add('2024-12-25', range), range * 1.5 - 3, range * 7 % 11 FROM range(12)",
                          "CREATE MATERIALIZED VIEW shop.daily REFRESH MANUAL AS SELECT day, sum(price) p FROM shop.sales GROUP BY day",
                          "REFRESH MATERIALIZED VIEW shop.daily",
                          "CREATE USER ann IDENTIFIED BY 'plum'", f"GRANT SELECT ON shop.sales, shop.daily, `{ODD}`.* TO ann"):
            e.sql(statement)
        yield e


@pytest.fixture(scope="module")
def page(engine):
    with Page(credentials=("ann", "plum")) as p:
        p.sign_in(engine)
        yield p
        assert [problem for problem in p.problems if "500" not in str(problem)] == []


def test_from_the_catalog_by_keyboard_to_a_chart(page):
    page.choose("db", "shop")
    page.go("loads")
    page.shows("views", "daily")
    page.shows("tasks", "success")
    page.shows("tasks", "Refresh of daily")
    page.go("query")
    page.click("#tree summary", "sales")
    page.click("#tree button", "Partitions")
    page.shows("rows", "p2025")
    assert "salaries" not in page.run("document.body.textContent")
    page.run("editor.focus()")
    for typed in ("sel", " day, pr", ", un", " FROM sa", " ord"):
        page.call("Input.insertText", text=typed)
        page.wait("!!document.querySelector('.CodeMirror-hint')")
        page.press("Tab")
    page.call("Input.insertText", text=" 1")
    page.wait("editor.getValue() === 'SELECT day, price, `unit count` FROM sales ORDER BY 1'")
    assert page.texts(".cm-keyword")[0] == "SELECT"
    page.press("Enter", modifiers=2)
    page.shows("told", "12 rows")
    for view, mark in (("bars", "rect"), ("lines", "circle")):
        page.choose("view", view)
        assert len(page.texts(f"#chart {mark}")) == 24
    page.choose("view", "table")


def test_privileges_apply_to_statements_and_history(engine, page):
    page.ask("DROP TABLE shop.sales", "denied")
    engine.sql("SELECT /*+ SET_VAR(enable_profile = true) */ count(*) FROM shop.salaries")
    page.ask("SELECT max(price) FROM shop.sales", "1 row")
    page.go("queries")
    page.shows("ended", "max(price)")
    assert "salaries" not in page.text("ended") and "salaries" in str(engine.sql("SHOW PROFILELIST"))
    page.go("query")


def test_odd_names_and_large_cells_stay_text(page):
    page.choose("db", ODD)
    page.shows("tree", "<i>x")
    page.ask("SELECT repeat('1234567890', 1000000), count(*) FROM `<i>x`", "1 row")
    assert "(10,000,000 characters)" in page.text("rows") and not page.run("document.querySelector('main b, #tree i')")


def test_a_large_result_is_paged_and_downloaded_whole(engine, page, tmp_path):
    sql = ("SELECT range + 9007199254740993 AS k, CAST(-range / 4 AS DECIMAL(20, 2)) d, if(range % 3 = 0, NULL, concat('=ü', range)) t, "
           "CAST('1969-12-30' AS DATE) a, CAST('2024-02-29 01:02:03.04' AS DATETIME) b, range / 8 f FROM range(100000) ORDER BY 1")
    page.ask(sql, "100000 rows")
    page.run("$('next').click()")
    assert page.text("rows").startswith("9007199254741193-50.00")
    page.call("HeapProfiler.collectGarbage")
    used = page.call("Runtime.getHeapUsage")
    print(used)
    assert sum(size for name, size in used.items() if name != "totalSize") < 60e6
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    for button, name in (("save", "result.csv"), ("save-parquet", "result.parquet")):
        page.run(f"$('{button}').click()")
        page.until(name, lambda path=tmp_path / name: page.run("true") and path.exists() and path.stat().st_size)
    assert duckdb.execute("FROM read_parquet(?)", [str(tmp_path / "result.parquet")]).fetchall() == list(engine.sql(sql))
    rows = list(csv.reader((tmp_path / "result.csv").read_text("utf-8-sig").splitlines()))
    assert len(rows) == 100001 and rows[2][:3] == ["9007199254740994", "-0.25", "'=ü1"]


def test_a_product_of_percentages_is_downloaded_in_128_bits(engine, page, tmp_path):
    """DuckDB reads a wider decimal as DOUBLE."""
    sql = ("SELECT a * (round(p, 2) / 100) * (1 + p / 100) FROM (SELECT CAST(nullif(range, 1) * 9999999999999 - 0.01 AS DECIMAL(18, 4)) a, "
           "CAST(4.25 AS DECIMAL(9, 6)) p FROM range(-3, 4)) s ORDER BY 1")
    path = tmp_path / "result.parquet"
    page.ask(sql, "7 rows")
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    page.run("$('save-parquet').click()")
    page.until(path.name, lambda: page.run("true") and path.exists() and path.stat().st_size)
    assert duckdb.execute("FROM read_parquet(?)", [str(path)]).fetchall() == list(engine.sql(sql))


def test_one_stops_and_kills_ones_own_and_sees_no_others(engine, page):
    page.ask(ENDLESS, "tasks done")
    page.run("$('stop').click()")
    page.shows("running-queries", "Nothing is running")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        others = pool.submit(engine.sql, ENDLESS + " AND 'secret' <> ''")
        query = engine.wait("root's query", lambda: engine.sql("SHOW RUNNING QUERIES"))[0][0]
        own = pool.submit(engine.sql, ENDLESS, user="ann", password="plum")
        page.shows("running-queries", "range")
        seen = page.run("JSON.stringify(latest)")
        page.run("document.querySelector('#running-queries button').click()")
        page.click("#kill button", "Kill query")
        page.ask(f"KILL QUERY '{query}'", "Unknown query id")
        assert own.exception().args[0] == 1317 and not others.done()
        engine.sql(f"KILL QUERY '{query}'")
    assert others.exception().args[0] == 1317 and "secret" not in seen and json.loads(seen)["nodes"] == []


@pytest.mark.soak
def test_a_thousand_queries_at_once(engine, page):
    with contextlib.ExitStack() as sessions:
        for connection in [engine.connect(user="ann", password="plum") for _ in range(1000)]:
            sessions.callback(connection._force_close)  # a statement that COM_QUIT follows runs to its end
            connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, ENDLESS)  # without waiting for the answer
        engine.wait("all are there", lambda: len(engine.sql("SHOW RUNNING QUERIES")) == 1000)
        page.wait("document.querySelectorAll('#running-queries button').length === 200")
        victim = page.run("(b => (b.click(), b.title))(document.querySelector('#running-queries button'))").split()[1]
        page.click("#kill button", "Kill query")
        page.until("its end", lambda: victim[:8] not in page.text("running-queries"))
        assert len(engine.sql("SHOW RUNNING QUERIES")) == 999
    page.shows("running-queries", "Nothing is running")


def test_the_scalers_decisions(engine, tmp_path):
    pool = {"namespace": "n", "name": "c", "fe": f"127.0.0.1:{engine.http_port}", "minReplicas": 2, "maxReplicas": 4,
            "tokenFile": str(engine.folder / "meta/token")}
    (tmp_path / "pools.json").write_text(json.dumps({"clusters": [pool]}))
    engine.start("scaler", BUILD / "roost-scaler", "--config", tmp_path / "pools.json", "--listen", f"127.0.0.1:{free_ports(1)[0]}")
    with Page() as p:
        p.open(f"http://127.0.0.1:{engine.http_port}/")
        p.wait("document.getElementById('decisions')?.textContent.includes('n/c/cn from 0 to 2 nodes: ')")
