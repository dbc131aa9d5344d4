"""The Queries view in Chromium, with three FEs and a full queue. ROOST_PICTURES: where to save a screenshot."""
import contextlib
import os

import pytest
from pymysql.constants import COMMAND
from quorum_fixture import Quorum
from workbench_fixture import Page

pytestmark = pytest.mark.long("clients")
RUNAWAY = "SELECT max(concat(a.memo, b.memo)) FROM journal a JOIN journal b USING (account)"
REPORT = "/* person: {}, dashboard: Close */ SELECT account, sum(amount * amount) FROM journal WHERE account <> {} GROUP BY 1"


def prepare(e):
    """Leaves the history in its table, so that reading it needs the BE."""
    for statement in ("CREATE DATABASE d", "CREATE USER bi DEFAULT ROLE db_admin", "SET GLOBAL query_queue_concurrency_limit = 1",
                      "CREATE TABLE d.journal PROPERTIES ('replication_num' = '1') AS SELECT n % 3 AS account, md5(n) AS memo, "
                      "CAST(n AS DECIMAL(28, 4)) AS amount FROM TABLE(generate_series(1, 400000)) g(n)",
                      "ADMIN SET FRONTEND CONFIG ('roost_history_flush_seconds' = '0')"):
        e.sql(statement)
    e.wait("the history's table", lambda: "tablets" in str(e.sql("EXPLAIN SELECT * FROM information_schema.query_history")))
    e.sql("ADMIN SET FRONTEND CONFIG ('roost_history_flush_seconds' = '300')")


def check_queue(page):
    page.shows("running-queries", "person: eva")
    page.shows("running-queries", "Cluster's concurrency limit")
    page.shows("ended", "person: mia")
    if "ROOST_PICTURES" in os.environ:
        page.picture(f"{os.environ['ROOST_PICTURES']}/queries-1280.png")
    assert page.run("Object.assign(latest.queries[0], { tasks: 128, done: 100, scanned: 9e10, to_scan: 1e11 }); showQueue();"
                    "document.querySelector('#running-queries button').getBoundingClientRect().right") < 1250
    page.choose("queue-filter", "MEMO")
    # The page's own history query is in the queue while it runs, and stays in the view until the next poll.
    page.until("a count of 1 of 3", lambda: page.text("query-count") == "1 of 3")
    before = page.run("window.button = document.querySelector('#running-queries button'); latest.now")
    page.click("#running-queries button", "Kill")
    page.click("#kill button", "Cancel")
    page.wait(f"latest.now > {before + 2000}")
    assert page.run("button.isConnected")
    page.click("#running-queries button", "Kill")
    page.click("#kill button", "Kill query")
    page.shows("running-queries", "Nothing is running")


def check_history(page):
    page.choose("filter-state", "Waited")
    page.shows("ended", "Cluster's concurrency limit")
    page.choose("filter-state", "")
    page.click("#ended-head button", "CPU time")
    page.until("the costliest first", lambda: page.texts("#ended .pill")[:1] == ["killed"])
    page.choose("filter-text", "Dashboard: close")
    page.choose("filter-group", "digest")
    page.until("one group", lambda: page.texts("#ended td:first-child") == ["5"])
    page.choose("filter-group", "")
    page.choose("filter-day", "2020-01-01")
    page.shows("ended", "No query matches")
    page.choose("filter-day", "")
    for person, place, shown in ("mia", "operators", "amount * "), ("luc", "stage", "d.journal"):  # Only the first has a profile.
        page.choose("filter-text", f"person: {person}")
        page.until("the record", lambda name=person: [name in text for text in page.texts("#ended .sql")] == [True])
        page.run("document.querySelector('#ended a').click()")
        page.shows(place, shown)
        assert not any(word in page.text("profile") for word in ("roost_", "i0 ("))


def test_the_queue_and_the_history_of_all_fes():
    with Quorum(be=1) as e, Page(credentials=("root", "")) as page, contextlib.ExitStack() as sessions:
        prepare(e)
        follower, bi = (e.leader() + 1) % 3, {"user": "bi", "database": "d"}
        for i, person in enumerate(("mia", "luc", "ida")):
            e.sql(REPORT.format(person, i), fe=(follower + i) % 3, **bi,
                  init_command=f"SET enable_profile = {person == 'mia'}, big_query_profile_threshold = '0', "
                               "roost_scan_aggregation_rows = 0")
        for i, statement in enumerate((RUNAWAY, REPORT.format("tom", 7), REPORT.format("eva", 8))):
            link = e.connect(fe=(follower + i) % 3, **bi)
            sessions.callback(link._force_close)
            link._execute_command(COMMAND.COM_QUERY, statement)
            e.wait("its place in the queue", lambda n=i + 1: len(e.sql("SHOW RUNNING QUERIES")) == n)
        page.call("Emulation.setDeviceMetricsOverride", width=1280, height=570, deviceScaleFactor=1, mobile=False)
        page.sign_in(e)
        page.choose("filter-text", "journal")
        page.go("queries")
        check_queue(page)
        check_history(page)
        assert [problem for problem in page.problems if "404" not in str(problem)] == []
