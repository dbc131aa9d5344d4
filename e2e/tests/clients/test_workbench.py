"""The web UI's views, as an administrator uses them. With ROOST_PICTURES=docs/images this also renews the manual's screenshots."""
import base64
import http.client
import json
from datetime import date
from decimal import Decimal

import pytest
import requests

from engine_fixture import PATIENCE
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from workbench_fixture import Page

pytestmark = pytest.mark.long("clients")
BY_CITY = "SELECT date_format(day, '%Y-%m') AS month, city, sum(amount) AS revenue\nFROM sales\nGROUP BY month, city\nORDER BY month, city;"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        endpoint = e.fe_conf.split("aws_s3_endpoint = ")[1].split()[0]
        for statement in (
                "INSERT INTO FILES('path' = 's3://roost/l/web/clicks/', 'format' = 'parquet') SELECT '/home' AS url",
                "CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'hive', 'hive.metastore.type' = 'folder', 'warehouse' = 's3://roost/l', "
                f"'aws.s3.endpoint' = '{endpoint}', 'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}')",
                "CREATE DATABASE shop", "CREATE TABLE shop.sales (day DATE, city STRING, amount DECIMAL(9, 2))",
                "INSERT INTO shop.sales SELECT days_add('2025-01-01', range DIV 3), ['Lisbon', 'Oslo', 'Vienna'][range % 3 + 1], "
                "round(600 + range / 3 + 250 * sin(range / 170 + range % 3 * 2), 2) FROM range(1095)"):
            e.sql(statement)
        yield e


@pytest.fixture(scope="module")
def browser(engine):
    with Page(credentials=("root", "")) as p:
        p.call("Emulation.setScrollbarsHidden", hidden=True)
        p.sign_in(engine)
        yield p
        assert [problem for problem in p.problems if "responded with a status" not in str(problem)] == []


@pytest.fixture
def page(browser):
    browser.go("query")
    browser.choose("db", "shop")
    browser.choose("view", "table")
    return browser


def fits_both_widths(page, name):
    page.pictures(name)
    assert page.run("document.documentElement.scrollHeight") < 1200


def in_view(page, name):
    box = page.run(f"$('{name}').getBoundingClientRect().toJSON()")
    return page.run(f"$('{name}').contains(document.elementFromPoint({box['left'] + 5}, {box['bottom'] - 5}))")


def test_each_bar_has_a_label(page):
    page.choose("view", "bars")
    page.ask("SELECT concat('Cost centre North ', range), range FROM range(15) ORDER BY 2", "15 rows")
    assert page.texts("#chart .label") == [f"Cost centre North {n}" for n in range(15)]
    bottoms = page.run("[...document.querySelectorAll('#chart svg, #chart .label')].map((e) => e.getBoundingClientRect().bottom)")
    assert max(bottoms) == bottoms[0], "no label is cut off"


def test_the_editor_shows_warnings(page):
    page.ask("SELECT CAST('01.02.2026' AS DATE)", "1 row")
    page.shows("warnings", "Warning 1292")


def test_charts_cover_the_whole_result_with_one_series_per_category(page):
    page.click("#tree summary", "sales")
    page.choose("view", "lines")
    page.ask("SELECT day, sum(amount) FROM sales GROUP BY day ORDER BY 2", "365 rows")
    labels = page.texts("#chart .label")
    assert (labels[0], labels[-1], len(page.texts("#chart circle"))) == ("2025-01-01", "2025-12-31", 365)
    page.ask("SELECT range, if(range = 45678, 900, 1) FROM range(50000)", "50000 rows")
    assert page.run("document.querySelector('#chart .series path').getBBox().height") > 200, "the single peak is drawn"
    for query in ("SELECT city, month(day), sum(amount) FROM sales GROUP BY 1, 2 ORDER BY 1", BY_CITY):
        page.ask(query, "36 rows")
        assert page.texts("#chart .legend span") == ["Lisbon", "Oslo", "Vienna"]
        assert page.run("[...document.querySelectorAll('#chart .series')].map((g) => g.querySelectorAll('circle').length)") == [12] * 3
    fits_both_widths(page, "query")
    page.choose("chart-by", "-1")
    assert len(page.texts("#chart circle")) == 12 and "summed" in page.text("chart")


def test_scripts_and_session_state(engine, page):
    page.ask("CREATE DATABASE work; USE work; CREATE TABLE notes (k INT); INSERT INTO notes VALUES (1), (2)", "2 rows affected")
    page.shows("tree", "notes")
    page.ask("SET time_zone = 'Asia/Tokyo'", "OK")
    page.ask("SELECT count(*) FROM notes; SELECT @@time_zone", "2 statements")
    assert page.text("rows") == "Asia/Tokyo"
    page.choose("results", "0")
    assert page.text("rows") == "2"
    page.click("button", "Reset")
    page.ask("BEGIN; INSERT INTO notes VALUES (3)", "rolled back")
    page.ask("DELETE FROM notes WHERE k = 1; SELECT missing; DROP TABLE notes", "Statement 2 failed")
    assert engine.sql("SELECT k FROM work.notes") == ((2,),)


def test_sorting_covers_all_pages_and_text_survives_a_reload(page):
    query = "SELECT CAST(nullif(range, 0) - 11.5 AS DECIMAL(9, 1)) AS d FROM range(1000)"
    page.ask(query, "1000 rows")
    for expected in (["-10.5", "-9.5"], ["987.5", "986.5"]):
        page.click("#columns button", "d")
        assert page.texts("#rows td")[:2] == expected
    page.run("window.stale = true")
    page.call("Page.reload")
    page.wait("!window.stale")
    page.shows("tree", "sales")
    assert page.run("[editor.getValue(), $('db').value]") == [query, "shop"]


def test_the_statement_at_the_cursor_and_the_position_of_an_error(page):
    page.ask("SELECT 'é'; -- it's;\nSELECT 'a;b';\n\nSELECT 1\nFROM WHERE x", "Statement 3 failed")
    page.wait("document.querySelector('#editor .failed')?.textContent === 'WHERE'")
    page.run("editor.focus(); editor.setCursor(1, 99)")
    page.press("Enter", modifiers=10)
    page.shows("told", "1 row")
    assert page.text("rows") == "a;b" and not page.texts("#editor .failed")
    page.ask("SELECT 'é';\nSELECT 1 + totl FROM (SELECT 1 AS total) t", "Statement 2 failed")
    page.wait("document.querySelector('#editor .failed')?.textContent === 'totl'")


def test_an_error_is_marked_where_its_text_occurs_first(page):
    rest = "WHERE " + "x" * 100
    page.ask(f"SELECT '日本😀' FROM {rest} {rest}", "syntax error")
    assert page.run("editor.getAllMarks().filter((mark) => mark.className === 'failed').map((mark) => mark.find().from.ch)") == [19]


def test_a_large_result_shows_its_first_page(page):
    page.ask("SELECT range, repeat('x', if(range < 200, 1, 60000)) FROM range(1400) ORDER BY 1", "1400 rows")
    assert len(page.texts("#rows tr")) == 200 and "64 MiB" in page.text("page") and page.run("$('save').disabled")


def test_saved_queries_belong_to_their_user(engine, page):
    def saved_by_sam(query=None):
        with requests.request("PUT" if query else "GET", f"http://127.0.0.1:{engine.conf('fe')['http_port']}/api/roost/saved",
                              json=query, auth=("sam", ""), timeout=PATIENCE) as answer:
            return [one["name"] for one in answer.json()["queries"]]

    for text, outcome in ("SELECT 1", "Saved"), ("CREATE USER x IDENTIFIED BY 'p'", "Cannot save"), (BY_CITY, "Saved"):
        page.run(f"editor.setValue({json.dumps(text)}); $('saved-name').value = '<b>Revenue'")
        page.click("button", "Save")
        page.shows("told", outcome)
    page.click("#saved button", "<b>Revenue")
    assert page.run("editor.getValue()") == BY_CITY
    for _ in range(2):
        engine.sql("CREATE USER sam")
        assert saved_by_sam() == [] and saved_by_sam({"name": "mine", "sql": "SELECT 2" + " " * 60000}) == ["mine"]
        engine.sql("DROP USER sam")
    page.run("window.confirm = () => true")
    page.click("#saved button", "Delete")
    page.shows("told", "Deleted")
    assert page.text("saved") == ""


def test_external_catalogs(page):
    for name in ("lake", "web", "clicks"):
        page.shows("tree", name)
        page.click("#tree summary", name)
    page.shows("tree", "url")
    page.ask("SET CATALOG lake", "OK")
    page.ask("USE web", "OK")
    page.ask("SELECT url FROM clicks", "1 row")
    assert page.run("$('db').value") == "lake.web" and page.text("rows") == "/home"


def test_import(engine, page, tmp_path):
    def select(content):
        (tmp_path / "Returns 2025.csv").write_bytes(content.encode())
        page.select_file(tmp_path / "Returns 2025.csv")
        page.click("button", "Import")

    page.click("button", "Import file")
    select("day;city;amount\n03/04/2025;Köln;1.204,50\n")
    page.shows("import-status", "is ambiguous")
    page.run("document.activeElement.value = 'dmy'")
    page.click("#import button", "Preview")
    page.shows("import-report", "`amount` DECIMAL(18, 2)")
    assert page.texts("#import-rows td") == ["2025-04-03", "Köln", "1204.50"]
    assert engine.sql("SHOW TABLES FROM shop") == (("sales",),)
    fits_both_widths(page, "import")
    page.click("button", "Import")
    page.shows("rows", "Köln")
    page.shows("import-report", "Sum of amount: 1204.50")
    assert in_view(page, "import-totals")
    select("day;amount\n<b>soon</b>;1\n")
    page.shows("import-report", "<b>soon</b>")
    assert engine.sql("SELECT * FROM shop.returns_2025") == ((date(2025, 4, 3), "Köln", Decimal("1204.50")),)
    select("day;amount\n04/05/2025;1\n")
    page.shows("import-status", "is ambiguous")
    select("day;city;amount\n13.05.2025;Bonn;0,125\n")
    page.shows("import-status", "set “Widen columns”")
    assert in_view(page, "import-status") and in_view(page, "import-run")
    page.run("document.activeElement.value = 'true'")
    page.click("button", "Import")
    page.shows("rows", "Bonn")
    page.click("dialog button", "Close")
    engine.sql("SUBMIT TASK totals AS CREATE TABLE shop.totals AS SELECT city, sum(amount) total FROM shop.sales GROUP BY city")
    engine.sql("CREATE TABLE shop.clicks (url STRING)")
    engine.sql("CREATE PIPE arrivals PROPERTIES ('AUTO_INGEST' = 'false') AS INSERT INTO clicks "
               "SELECT * FROM FILES('path' = 's3://roost/l/web/clicks/*', 'format' = 'parquet')", database="shop")
    with engine.connect() as open_transaction:
        open_transaction.begin()
        open_transaction.query("INSERT INTO shop.sales (city) VALUES ('Rome')")
        page.go("loads")
        page.shows("load-list", "loading")
    page.shows("load-list", "cancelled")
    page.shows("tasks", "success")
    page.shows("pipes", "finished")
    assert page.texts("#pipes td")[3:6] == ["1", "1", "0"]
    assert any(page.texts("#load-list td.why")) and page.texts("#loads-view p.why") == []
    fits_both_widths(page, "loads")


def test_history_filters_and_the_profile(page):
    page.ask("SELECT s.city, count(c.url) AS visits FROM sales s, lake.web.clicks c GROUP BY 1", "3 rows")
    page.click("a", "Profile")
    page.shows("profile-sql", "visits")
    page.shows("ended", "visits")
    assert page.texts("#plan .stage")
    page.shows("operators", "OUTPUT")
    page.choose("filter-text", "VISITS")
    page.until("one match", lambda: len(page.texts("#ended a")) == 1)
    fits_both_widths(page, "profile")
    page.choose("filter-state", "Error")
    page.shows("ended", "No query matches.")


def request(engine, method, path, body=None, user="root", **headers):
    connection = http.client.HTTPConnection("127.0.0.1", engine.http_port, timeout=PATIENCE)
    login = "Basic " + base64.b64encode(f"{user}:".encode()).decode()
    connection.request(method, path, body, {"Authorization": login, "Content-Type": "application/json"} | headers)
    response = connection.getresponse()
    return response.status, response.read().decode(), response.headers


def test_other_sites_and_unprivileged_users_change_nothing(engine):
    script = ("POST", "/api/v1/catalogs/default_catalog/sql", json.dumps({"query": "CREATE DATABASE guarded", "script": True}))
    upload = ("PUT", "/api/roost/import?db=guarded&table=t", "a\n1\n")
    engine.sql("CREATE USER guest")
    for call in (script, upload):
        assert request(engine, *call, **{"Sec-Fetch-Site": "cross-site"})[0] == 403
        assert request(engine, *call, Origin="http://other.example", Host="other.example")[0] == 401
        assert "Access-Control-Allow-Origin" not in request(engine, "OPTIONS", call[1], Origin="http://other.example")[2]
        assert request(engine, *call, user="unknown")[0] == 401
        assert "denied" in request(engine, *call, user="guest")[1]
    assert request(engine, *script, **{"Content-Type": "text/plain"})[0] == 415
    assert ("guarded",) not in engine.sql("SHOW DATABASES")
    assert [request(engine, *call)[0] for call in (script, upload)] == [200, 200]


def test_users_see_only_their_own_failed_loads(engine):
    for user in ("ann", "bob"):
        engine.sql(f"CREATE USER {user}")
        engine.sql(f"GRANT INSERT ON shop.sales TO {user}")
        assert request(engine, "PUT", "/api/roost/import?db=shop&table=sales", f"day,amount\n{user}'s day,1\n", user=user)[0] == 400
    [(error,)] = engine.sql("SELECT error_msg FROM information_schema.loads WHERE state = 'CANCELLED'", user="ann")
    assert "ann's day" in error


def test_cluster(engine, page):
    page.go("cluster")
    page.shows("frontends", "LEADER")
    page.shows("replicas", "shop")
    page.until("two samples", lambda: len(page.texts("#cn-chart circle")) > 1)
    assert page.texts("#cn-chart circle")[-1].endswith(": 1") and page.texts("#replicas .why") == []
    fits_both_widths(page, "cluster-idle")
    for name in ("cn0", "be1"):
        engine.processes[name].stop()
    page.until("the CN count falls", lambda: page.texts("#cn-chart circle")[-1].endswith(": 0"))
    page.until("unhealthy tablets", lambda: page.texts("#replicas td.why"))
