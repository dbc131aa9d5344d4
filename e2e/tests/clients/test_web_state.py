"""The web UI reports what was stored, and its state ends with its user, file or query. ROOST_PICTURES: where to save screenshots."""
import concurrent.futures
import contextlib
import json

import duckdb
import pymysql
import pytest
import requests
from engine_fixture import PATIENCE
from faults_fixture import Faulty
from test_cli_load_again import workbook
from workbench_fixture import Page

pytestmark = pytest.mark.long("clients")

ENDLESS = "SELECT count(*) FROM range(100000000000000) WHERE range % 7 = 3"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1, s3=False) as e:
        for statement in "CREATE DATABASE d", "CREATE DATABASE other", "CREATE USER ann IDENTIFIED BY 'plum'":
            e.sql(statement)
        yield e


@pytest.fixture(scope="module")
def browser(engine):
    with Page(credentials=("root", "")) as p:
        p.call("Emulation.setScrollbarsHidden", hidden=True)
        p.sign_in(engine)
        yield p


@pytest.fixture
def page(engine, browser):
    for statement in "DROP TABLE IF EXISTS d.t FORCE", "CREATE TABLE d.t (k INT)":
        engine.sql(statement)
    browser.resize(1280)
    browser.run("location.hash = ''; useDatabase('d'); editor.setValue(''); $('reset').click()")
    reload(browser)
    browser.problems.clear()
    yield browser
    assert [problem for problem in browser.problems if not isinstance(problem, str)] == [], "no script throws"


def reload(page):
    page.reload()
    page.wait("me !== ''")


def stored(engine):
    return sorted(k for k, in engine.sql("SELECT k FROM d.t"))


def call(engine, method, path, body=None, user=("root", "")):
    return requests.request(method, f"http://127.0.0.1:{engine.http_port}/api/{path}", json=body, auth=user, timeout=PATIENCE)


def choose_file(page, path, table):
    page.select_file(path)
    page.run(f"importFields.table.value = '{table}'")


def download(page, button, path):
    page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(path.parent))
    page.click("button", button)
    page.until(path.name, lambda: page.run("true") and path.exists() and path.stat().st_size)
    return path


@contextlib.contextmanager
def endless_queries(engine, n):
    """Yields their IDs, in the order of arrival."""
    ids = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            for i in range(n):
                pool.submit(engine.sql, f"{ENDLESS} + {i}")
                ids.extend(engine.wait("it is queued", lambda: {row[0] for row in engine.sql("SHOW RUNNING QUERIES")} - set(ids)))
            yield ids
        finally:
            for query in reversed(ids):
                engine.sql(f"KILL QUERY '{query}'")


@pytest.mark.parametrize("closes", [False, True])
def test_import_settings_end_with_their_file(engine, page, tmp_path, closes):
    engine.sql("INSERT INTO d.t VALUES (1)")
    for name in "a.csv", "b.csv":
        (tmp_path / name).write_text("k\n20\n45\n")
    page.click("button", "Import file")
    choose_file(page, tmp_path / "a.csv", "t")
    page.run("importFields.replace.value = 'true'; importFields.omit.value = '2'")
    if closes:
        page.click("#import button", "Close")
        page.click("button", "Import file")
    choose_file(page, tmp_path / "b.csv", "t")
    page.click("button", "Import")
    page.shows("import-status", "Loaded")
    assert stored(engine) == [1, 20, 45]


def test_a_file_name_does_not_redirect_a_replacement(engine, page, tmp_path):
    engine.sql("INSERT INTO d.t VALUES (1)")
    (tmp_path / "t.csv").write_text("k\n20\n")
    page.click("button", "Import file")
    page.run("importFields.table.value = 'draft'; importFields.replace.value = 'true'")
    page.select_file(tmp_path / "t.csv")
    page.click("button", "Import")
    page.shows("import-status", "Loaded")
    assert stored(engine) == [1] and engine.sql("SELECT k FROM d.draft") == ((20,),)


def test_rows_to_omit_end_with_their_sheet(engine, page, tmp_path):
    def sheet(*numbers):
        rows = "".join(f'<row r="{i}"><c r="A{i}"><v>{n}</v></c></row>' for i, n in enumerate(numbers, 2))
        return f'<row r="1"><c r="A1" t="inlineStr"><is><t>k</t></is></c></row>{rows}'

    (tmp_path / "t.xlsx").write_bytes(workbook(may=sheet(1, 5), june=sheet(20, 45)))
    page.click("button", "Import file")
    page.select_file(tmp_path / "t.xlsx")
    page.run("importFields.omit.value = '2'")
    page.click("#import button", "Preview")
    page.wait("!importFields.sheet.disabled")
    page.run("importFields.sheet.value = 'june'; importFields.sheet.dispatchEvent(new Event('change'))")
    page.click("button", "Import")
    page.shows("import-status", "Loaded")
    assert stored(engine) == [20, 45]


def test_consent_and_the_preview_end_with_their_table(engine, page, tmp_path):
    (tmp_path / "a.csv").write_text("k\n20\n")
    engine.sql("CREATE TABLE d.wide (k INT, amount INT)")
    page.click("button", "Import file")
    choose_file(page, tmp_path / "a.csv", "t")
    page.run("importFields.accept.value = 'missing-columns'")
    page.click("#import button", "Preview")
    page.shows("import-report", "Appending")
    page.run("importFields.table.value = 'wide'; importFields.table.dispatchEvent(new Event('change'))")
    preview = page.text("import-details")
    page.click("button", "Import")
    page.wait("upload === null")
    assert (engine.sql("SELECT * FROM d.wide"), preview) == ((), "")


def test_consent_ends_with_its_table_also_without_a_report(page, tmp_path):
    (tmp_path / "a.csv").write_text("k\n20\n")
    page.click("button", "Import file")
    choose_file(page, tmp_path / "a.csv", "t")
    page.run("importFields.round.value = 'true'")
    page.click("#import button", "Preview")
    page.shows("import-report", "Appending")
    page.run("importFields.sheet.dispatchEvent(new Event('change'))")
    page.run("importFields.table.value = 'other'; importFields.table.dispatchEvent(new Event('change'))")
    assert page.run("importFields.round.value") == ""
    page.pictures("import-consent")


def test_escape_does_not_hide_a_running_import(page, tmp_path):
    (tmp_path / "a.csv").write_text("k\nnot a number\n")
    page.click("button", "Import file")
    choose_file(page, tmp_path / "a.csv", "t")
    page.run("$('import-run').click(); $('import').close()")
    page.wait("upload === null")
    assert page.run("[$('import').open, $('import-status').className]") == [True, "why"]


def test_preview_knows_the_existing_table(engine, page, tmp_path):
    (tmp_path / "a.csv").write_text("k\n20\n")
    page.click("button", "Import file")
    page.run("importFields.replace.value = 'true'")
    choose_file(page, tmp_path / "a.csv", "t")
    page.click("#import button", "Preview")
    page.shows("import-report", "Replacing the rows of the existing table")
    assert "CREATE TABLE" not in page.text("import-report") and stored(engine) == []


@pytest.mark.parametrize("script,words,rows", [
    ("INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2); SELECT missing; COMMIT", "from statement 3 on were not stored", [1]),
    ("BEGIN; INSERT INTO t VALUES (1); COMMIT; SELECT missing", "the earlier ones have run", [1]),
    ("BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (2); CREATE TABLE t (k INT)", "the earlier ones have run", [1, 2]),
    ("BEGIN; INSERT INTO t VALUES (1); GRANT SELECT ON d.t TO ann; SELECT missing", "Statement 3 is not transactional", []),
    ("BEGIN; SHOW TABLES; SET @a = 1; GRANT SELECT ON d.t TO ann; INSERT INTO t VALUES (1)", "Statement 4 is not transactional", []),
    ("BEGIN; INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2)", "from statement 4 on were not stored", [1]),
    ("BEGIN; GRANT SELECT ON d.t TO ann; INSERT INTO t VALUES (1); GRANT DELETE ON d.t TO ann; SELECT missing",
     "2 statements between 2 and 4 are not transactional", []),
    ("BEGIN; INSERT INTO t VALUES (1); COMMIT", "3 statements; OK in", [1]),
])
def test_the_status_line_after_a_transaction(engine, page, script, words, rows):
    page.ask(script, words)
    assert stored(engine) == rows


def test_the_report_of_a_rollback_names_external_writes():
    export = "INSERT INTO FILES('path' = 's3://roost/out/', 'format' = 'parquet') SELECT 5 AS k"
    with Faulty(be=1) as e:
        for statement in "CREATE DATABASE d", "CREATE TABLE d.t (k INT)":
            e.sql(statement)
        for end in "SELECT missing", "SELECT 1":
            request = {"query": f"BEGIN; {export}; INSERT INTO d.t VALUES (1); {end}", "script": True}
            assert "Statement 2 is not transactional" in call(e, "POST", "v1/catalogs/default_catalog/sql", request).json()["msg"]
        assert e.sql("SELECT k FROM FILES('path' = 's3://roost/out/*', 'format' = 'parquet')") == ((5,), (5,)) and stored(e) == []


def test_the_status_line_after_stop(engine, page):
    page.ask(f"INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2); {ENDLESS}; COMMIT", "Running")
    engine.wait("the last query", lambda: "range(" in str(call(engine, "GET", "roost/ui").json()["queries"]))
    call(engine, "POST", "v1/catalogs/default_catalog/sql", {"cancel": page.run("running.id")}, user=("ann", "plum"))
    page.run("put('told', '')")
    page.shows("told", "tasks done")
    page.click("button", "Stop")
    page.shows("told", "Stopped. Statement 4 failed and its transaction was rolled back, so the writes from statement 3 on were not stored")
    assert stored(engine) == [1]


def test_stop_works_if_it_reaches_another_fe(engine, page):
    page.ask(f"{ENDLESS}; INSERT INTO t VALUES (1)", "tasks done")
    real = page.run("running.id")
    page.run("running.id = 'unknown'")  # Another FE behind the same Service does not know the run either.
    try:
        page.click("button", "Stop")
        page.shows("told", "closed to stop the run")
        engine.wait("the query ends", lambda: not engine.sql("SHOW RUNNING QUERIES"))
    finally:
        missed = call(engine, "POST", "v1/catalogs/default_catalog/sql", {"cancel": real})
    assert missed.headers["Connection"] == "close" and stored(engine) == []


def test_the_last_insert_id_carries_over(engine, page):
    engine.sql("CREATE TABLE d.invoices (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    page.ask("INSERT INTO invoices (k) VALUES (7)", "1 row affected")
    reload(page)
    page.ask("INSERT INTO t (k) SELECT last_insert_id()", "1 row affected")
    assert stored(engine) == [engine.sql("SELECT id FROM d.invoices")[0][0]]


def test_profiles_stay_disabled(page):
    page.ask("SET enable_profile = false", "OK")
    page.ask("SELECT @@enable_profile", "1 row")
    assert page.text("rows") == "0"
    page.pictures("no-profile")
    page.ask("SET enable_profile = true", "OK")
    assert page.text("variables") == ""


def test_the_end_of_a_run_keeps_what_was_chosen_meanwhile(page):
    page.ask("SET @old = 1", "OK")
    page.ask(f"SET @new = 2; {ENDLESS}", "tasks done")
    page.choose("db", "other")
    page.click("button", "Reset")
    page.click("button", "Stop")
    page.shows("told", "Stopped")
    page.ask("SELECT database(), @old, @new", "1 row")
    assert page.texts("#rows td") == ["other", "NULL", "2"]


def test_a_saved_query_is_not_overwritten_without_a_question(engine, page):
    def save(text, outcome, answer):
        page.run(f"editor.setValue('{text}'); $('saved-name').value = 'close'; put('told', '');"
                 f"window.asked = 0; window.confirm = () => (asked++, {json.dumps(answer)})")
        page.click("button", "Save")
        page.shows("told", outcome)
        return page.run("asked"), [one["sql"] for one in call(engine, "GET", "roost/saved").json()["queries"]]

    call(engine, "PUT", "roost/saved", {"name": "close", "sql": "SELECT 1"})
    assert save("SELECT 2", "already exists", answer=False) == (1, ["SELECT 1"])
    assert save("SELECT 2", "Saved", answer=True) == (1, ["SELECT 2"])
    assert save("SELECT 3", "Saved", answer=False) == (0, ["SELECT 3"])
    call(engine, "PUT", "roost/saved", {"name": "close", "sql": "SELECT 4"})
    assert save("SELECT 5", "another tab", answer=False) == (1, ["SELECT 4"])


def test_user_variables_carry_over_and_other_state_ends_with_a_message(engine, page):
    page.ask(r"SET @Rate = -1.50, @name = 'O''Neil \\ é', @list = ['a', NULL], @f = 1e-3", "OK")
    page.ask("SET @later = 7; SELECT missing", "Statement 2 failed")
    reload(page)
    page.ask("SELECT @Rate, @name, @list[1], @f, @later", "1 row")
    assert page.texts("#rows td") == ["-1.50", "O'Neil \\ é", "a", "0.001", "7"]
    page.ask("CREATE TEMPORARY TABLE scratch (k INT); SET @long = repeat('x', 40000)", "OK")
    page.shows("warnings", "Ended with this run: temporary tables, @long")
    page.pictures("variables")
    page.ask("SET TRANSACTION READ ONLY", "OK")
    page.shows("warnings", "Ended with this run: SET TRANSACTION")
    page.click("button", "Reset")
    page.ask("SELECT @later", "1 row")
    assert page.text("rows") == "NULL"
    request = {"query": "SELECT @x", "userVariables": {"x": "(SELECT max(k) FROM d.t)"}}
    assert "SQL literal" in call(engine, "POST", "v1/catalogs/default_catalog/sql", request).json()["msg"]


def test_downloads_keep_binary_values(page, tmp_path):
    page.ask("SELECT unhex(h) AS b FROM (VALUES (1, 'FF00C3'), (2, ''), (3, NULL)) v(k, h) ORDER BY k", "3 rows")
    assert download(page, "Download CSV", tmp_path / "result.csv").read_text("utf-8-sig").splitlines() == ["b", "0xFF00C3", "0x", ""]
    path = download(page, "Download Parquet", tmp_path / "result.parquet")
    assert duckdb.execute("FROM read_parquet(?)", [str(path)]).fetchall() == [(b"\xff\x00\xc3",), (b"",), (None,)]


def test_nan_and_infinity_can_be_shown_sorted_charted_and_downloaded(page, tmp_path):
    query = "SELECT x * 1e308 * 10 - y * 1e308 * 10 AS v FROM (VALUES (1, 1), (1, 0), (0, 1), (0, 0)) v(x, y)"
    page.ask(query.replace("1e308", "CAST('1e308' AS DOUBLE)"), "4 rows")
    page.click("#columns button", "v")
    assert page.texts("#rows td") == ["-Infinity", "0", "Infinity", "NaN"]
    path = download(page, "Download Parquet", tmp_path / "result.parquet")
    assert [str(v) for v, in duckdb.execute("FROM read_parquet(?)", [str(path)]).fetchall()] == ["-inf", "0.0", "inf", "nan"]
    page.choose("view", "bars")
    page.shows("chart", "NaN and infinity are left out")
    page.choose("view", "table")


def test_the_parquet_download_can_be_imported(engine, page, tmp_path):
    query = ("SELECT range AS k, CAST(range / 4 AS DECIMAL(20, 2)) AS d, concat('ü', range) AS s, unhex('FF00') AS b, "
             "CAST('2024-02-29' AS DATE) AS day, CAST('2024-02-29 01:02:03.04' AS DATETIME) AS ts FROM range(3) ORDER BY 1")
    page.ask(query, "3 rows")
    path = download(page, "Download Parquet", tmp_path / "result.parquet")
    page.click("button", "Import file")
    choose_file(page, path, "again")
    page.click("button", "Import")
    page.shows("import-status", "Loaded 3 rows")
    assert engine.sql("SELECT * FROM d.again ORDER BY k") == engine.sql(query)


def test_a_waiting_query_has_its_own_profile_and_can_be_killed_on_a_phone(engine, page):
    page.ask("SELECT sum(range) FROM range(100000)", "1 row")
    page.click("a", "Profile")
    page.shows("stage", "Peak memory")
    engine.sql("SET GLOBAL query_queue_concurrency_limit = 1")
    try:
        with endless_queries(engine, 2) as (_, waiting):
            page.run(f"location.hash = '/queries/{waiting}'")
            page.shows("profile-about", "Queued")
            assert page.text("stage") + page.text("operators") == "" and "waiting 0 ms" not in page.text("profile-about")
            page.shows("running-queries", "waiting")
            page.pictures("waiting")
            page.resize(390)
            assert page.is_within_width("#running-queries button:not([hidden])")
    finally:
        engine.sql("SET GLOBAL query_queue_concurrency_limit = 0")


def test_failed_loads_have_a_table_a_filter_and_pages(engine, page):
    engine.stream_load("d", "t", b"not a number\n", label="refused", strict_mode="true")
    with engine.connect() as link:
        for _ in range(51):
            link.query("INSERT INTO d.t VALUES (1)")
    page.go("loads")
    page.shows("loads-page", "1 to 50")
    assert "refused" not in page.text("load-list")
    page.click("#loads-view button", "Next")
    page.shows("load-list", "refused")
    page.choose("loads-state", "CANCELLED")
    page.choose("loads-text", "D.t")
    page.until("only the failure", lambda: page.texts("#load-list td:first-child") == ["d.t"])
    page.pictures("failed-loads")
    page.resize(390)
    assert page.is_within_width("#load-list td.why")


def test_open_in_editor_has_the_database_and_the_whole_statement(page):
    def open_profile_of(text, outcome):
        page.go("query")
        page.choose("db", "d")
        page.ask(text, outcome)
        page.choose("db", "other")
        page.run("editor.setValue('')")
        page.go("queries")
        page.shows("ended", text[:20])
        page.run(f"[...document.querySelectorAll('#ended tr')].find((row) => row.textContent.includes({json.dumps(text[:20])}))"
                 ".querySelector('a').click()")
        page.wait("!$('profile').hidden")
        page.click("button", "Open in editor")

    long = "SELECT count(*) AS {} FROM t WHERE concat(k, '{}') = 'end'"
    for text, outcome in (long.format("a", "x" * 20000), "1 row"), ("INSERT OVERWRITE t (k) SELECT 5 FROM range(1)", "OK"):
        open_profile_of(text, outcome)
        page.wait("!$('query-view').hidden")
        assert page.run("[editor.getValue(), $('db').value]") == [f"{text};", "d"]
    for text, outcome in (long.format("b", "x" * 300000), "1 row"), (f"INSERT INTO t SELECT length('{'x' * 20000}') FROM range(1)", "OK"):
        open_profile_of(text, outcome)
        page.shows("profile-status", "only its beginning")
        assert page.run("editor.getValue()") == ""


def test_tooltips_are_exact_and_errors_have_words(page):
    page.choose("view", "bars")
    page.ask("SELECT 'a', CAST(x AS DECIMAL(9, 2)) AS d, CAST(x AS DOUBLE) AS f FROM (VALUES (-0.1), (-0.2)) v(x)", "2 rows")
    page.choose("chart-x", "0")
    page.choose("chart-by", "-1")
    page.choose("chart-y", "-1")
    assert page.texts("#chart title") == ["d, a: -0.30", "f, a: -0.3"]
    page.ask("SELECT * FROM absent", "absent")
    page.go("queries")
    page.shows("ended", "unknown table")


def test_setting_ones_own_password(engine):
    engine.sql("CREATE USER bob IDENTIFIED BY 'plum'")
    with Page(credentials=("bob", "plum")) as page:
        page.sign_in(engine)
        page.run("""editor.setValue("SET PASSWORD = PASSWORD('quince')"); $('run').click()""")
        engine.wait("the notice", lambda: "Your password was changed. Sign in" in page.text("sign-in-status"))
        page.wait("document.readyState === 'complete'")
        assert page.run("editor.getValue() + $('sign-in-status').className") == ""
        page.pictures("password")
        page.credentials = ("bob", "quince")
        page.log_in()
        page.shows("about", "bob")


def test_a_failed_refresh_is_red_also_after_a_restart(engine, page):
    for statement in ("CREATE MATERIALIZED VIEW d.checked REFRESH DEFERRED MANUAL AS "
                      "SELECT k, assert_true(k > 0, 'negative amount') AS ok FROM d.t",
                      "INSERT INTO d.t VALUES (-1)"):
        engine.sql(statement)
    with pytest.raises(pymysql.MySQLError, match="negative amount"):
        engine.sql("REFRESH MATERIALIZED VIEW d.checked WITH SYNC MODE")
    runs = "SELECT state FROM information_schema.task_runs"
    assert engine.sql(runs) == (("FAILED",),)
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    assert engine.sql(runs) == (("FAILED",),)
    page.go("loads")
    for name in "views", "tasks":
        page.shows(name, "negative amount")
    assert page.texts("#views .pill.bad") == ["refresh failed"]
    page.pictures("failed-refresh")


def test_the_tree_recovers_when_the_fe_is_back(engine, page):
    page.shows("tree", "other")
    engine.kill("fe")
    try:
        page.click("#tree summary", "other")
        page.wait("document.querySelector('#tree .why') !== null")
        page.ask("INSERT INTO t VALUES (1)", "")
        page.wait("running === null")
        told = page.text("told")
        page.pictures("fe-away")
    finally:
        engine.back("fe")
    page.wait("document.querySelector('#tree .why') === null")
    page.shows("tree", "Empty")
    assert "unknown which statements have run" in told
