"""Workers read recently used columns in idle time, after loads and after restarts."""
import os
import pathlib
import re
import signal
import urllib.request

import pytest
from faults_fixture import S3_PASSWORD, S3_USER, Faulty
from scan_fixture import LOCAL, SHARED, USED, Both

GROUP_ROWS, GROUPS = 16_384, 14
REPORT = "SELECT code, sum(amount) FROM facts GROUP BY 1"


def rows(first, n):
    return f"SELECT k::INT AS k, 'c' || k % 500 AS code, (k % 7)::INT AS amount, k * 3 AS unused FROM range({first}, {first + n}) r(k)"


def metric(engine, node, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{engine.conf(node)['be_http_port']}/metrics", timeout=60) as answer:
        return int(float(re.search(rf"^roost_{name}_total (\S+)", answer.read().decode(), re.M)[1]))


def warmed(engine, node):
    return metric(engine, node, "warmed_pages")


@pytest.mark.parametrize(("node", "place"), [("be0", LOCAL), ("cn0", SHARED)])
def test_used_columns_are_warmed(node, place):
    shared = place == SHARED
    with Faulty(be=int(not shared), cn=int(shared), s3=shared) as engine:
        both = Both(engine, "d")
        both.cursor.execute("SET enable_query_cache = false")
        both.create("facts", rows(0, GROUPS * GROUP_ROWS), properties=place)
        assert both.check(REPORT) == USED
        engine.wait("the columns are known", lambda: warmed(engine, node) >= 2 * GROUPS)
        assert engine.kill(node, signal.SIGINT) == 0
        engine.back(node)
        engine.wait("a restart warms them", lambda: warmed(engine, node) >= 2 * GROUPS)
        assert warmed(engine, node) == 2 * GROUPS, "only the two columns that were used"
        engine.wait_alive()
        if not shared:
            both.load("facts", rows(10**6, GROUP_ROWS))
            engine.wait("a load is warmed", lambda: warmed(engine, node) >= 2 * GROUPS + 2)
        assert both.check(REPORT) == USED


@pytest.mark.long("variants")
def test_a_new_cn_copies_and_warms_the_columns_of_a_lake_table():
    with Faulty(be=0, cn=1) as engine:
        endpoint = re.search(r"aws_s3_endpoint = (\S+)", engine.fe_conf)[1]
        engine.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                   f"'iceberg.catalog.warehouse' = 's3://roost/lake', 'aws.s3.endpoint' = '{endpoint}', "
                   f"'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', 'aws.s3.region' = 'us-east-1')")
        engine.sql("CREATE DATABASE lake.d")
        n = GROUPS * GROUP_ROWS
        engine.sql(f"CREATE TABLE lake.d.facts PARTITION BY (p) AS SELECT range k, range % 4 p FROM range({4 * n})")

        def check():
            assert engine.scalar("SELECT sum(k) FROM lake.d.facts WHERE k % 2 = 1", init_command="SET query_goal = 'fast'") == 4 * n * n
        check()
        engine.start_worker("cn", "cn1")
        engine.wait("the new CN", lambda: engine.alive("cn") == 2)
        engine.wait("it copies columns", lambda: check() or metric(engine, "cn1", "foreign_rowset_bytes"))
        assert engine.kill("cn0", signal.SIGINT) == 0
        engine.back("cn0")
        engine.wait("a restart warms them", lambda: warmed(engine, "cn0") >= 4 * GROUPS)


def test_new_tablets_and_a_new_executor_are_warmed():
    with Faulty(be=2, s3=False) as engine:
        both = Both(engine, "d")
        both.cursor.execute("SET enable_query_cache = false")
        both.create("facts", rows(0, GROUPS * GROUP_ROWS), properties="'replication_num' = '2'")
        assert both.check(REPORT) == USED
        node = engine.wait("the columns are known", lambda: next((n for n in ("be0", "be1") if warmed(engine, n) >= 2 * GROUPS), None))
        both.cursor.execute("INSERT OVERWRITE facts SELECT * FROM facts WHERE k >= 0")
        engine.wait("the new tablet is warmed", lambda: warmed(engine, node) >= 4 * GROUPS)
        for path in pathlib.Path(f"/proc/{engine.processes[node].popen.pid}/task").glob("*/children"):
            for pid in path.read_text().split():
                os.kill(int(pid), signal.SIGKILL)
        engine.wait("the new executor is warmed", lambda: warmed(engine, node) >= 6 * GROUPS)
        assert both.check(REPORT) == USED


@pytest.mark.long("variants")
@pytest.mark.parametrize("text", ["{", "[]", '{"/": 1, "": {"day": 99999, "files": 3, "columns": [1], "keys": {"a": 99999}}}'])
def test_a_damaged_list_is_ignored(text):
    with Faulty(be=1, s3=False) as engine:
        engine.kill("be0")
        (engine.folder / "be0/recent_columns.json").write_text(text)
        engine.back("be0")
        engine.wait_alive()
        assert warmed(engine, "be0") == 0
