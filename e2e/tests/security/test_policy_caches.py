"""Which users share cached results and plans under policies."""
import re
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
import requests
from engine_fixture import PATIENCE
from faults_fixture import Faulty
from files_fixture import Store

RIGHTS = {"ada": range(100), "bob": range(100), "cy": range(50, 200), "di": range(7, 300, 3)}
REPORT = "SELECT sum(n), min(iban) FROM t"


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        for user in RIGHTS:
            e.sql(f"CREATE USER {user}")
        yield e


class Books(Store):
    def __init__(self, engine):
        super().__init__(engine)
        self.metrics = f"http://127.0.0.1:{engine.http_port}/metrics"
        rights = [(f"'{user}'@'%'", f"E{n}") for user, numbers in RIGHTS.items() for n in numbers]
        for statement in ("CREATE TABLE t (n INT, entity STRING, iban STRING)", "CREATE TABLE rights (login STRING, entity STRING)",
                          "INSERT INTO t SELECT n, concat('E', n), 'DE11' FROM TABLE(generate_series(0, 299)) g(n)",
                          f"INSERT INTO rights VALUES {str(rights)[1:-1]}",
                          "CREATE ROW ACCESS POLICY p AS (e STRING) RETURNS BOOLEAN -> "
                          "e IN (SELECT entity FROM rights WHERE login = current_user())",
                          "ALTER TABLE t ADD ROW ACCESS POLICY p ON (entity)", *(f"GRANT SELECT ON TABLE t TO {user}" for user in RIGHTS)):
            self.sql(statement)

    def let_root_write(self, entity):
        self.sql(f"INSERT INTO rights VALUES (current_user(), '{entity}')")

    def counter(self, name):
        with urllib.request.urlopen(self.metrics, timeout=10) as answer:
            return int(re.search(rf"^{name} (\d+)", answer.read().decode(), re.M)[1])

    def read(self, user, query=REPORT, settings=""):
        """The last row, and the hits of the result cache."""
        before = self.counter("roost_fe_result_cache_hits_total")
        with self.engine.connect(user=user, database=self.db, autocommit=True) as link, link.cursor() as cursor:
            cursor.execute(f"SET enable_query_cache = auto{settings}")
            cursor.execute(query)
            row = cursor.fetchall()[-1]
            link.ping()  # a result is stored after it is sent
        return *row, self.counter("roost_fe_result_cache_hits_total") - before


def test_only_equal_rights_share_a_result(engine):
    s = Books(engine)
    assert [s.read(user) for user in RIGHTS] == [(sum(numbers), "DE11", user == "bob") for user, numbers in RIGHTS.items()]
    s.sql("""INSERT INTO rights VALUES ("'bob'@'%'", 'E200')""")
    assert [s.read("bob"), s.read("ada")] == [(5150, "DE11", 0), (4950, "DE11", 1)]


def test_a_result_of_many_views_survives_much_ddl_on_other_names(engine):
    """Four of the views share one of their two slots in changes.c with a model."""
    s, views = Books(engine), " UNION ALL ".join(f"SELECT n FROM dbt.v{i}" for i in range(100))
    query = f"SELECT count(*) FROM ({views}) x"
    with engine.connect(autocommit=True) as link:
        link.query("CREATE DATABASE dbt")
        link.query("CREATE TABLE dbt.one AS SELECT 1 AS n")
        for i in range(100):
            link.query(f"CREATE VIEW dbt.v{i} AS SELECT n FROM dbt.one")
        assert [s.read("root", query) for _ in range(2)] == [(100, 0), (100, 1)]
        for i in range(600):
            link.query(f"CREATE VIEW dbt.model_{i} AS SELECT 1 AS n")
        assert s.read("root", query) == (100, 1)
        link.query("ALTER VIEW dbt.v7 AS SELECT n FROM dbt.one WHERE n = 0")
    assert s.read("root", query) == (99, 0)


@pytest.mark.parametrize("relation", ["t", "unprotected", "personal"])
def test_equal_rights_share_plans_and_results_beside_other_ddl(engine, relation):
    s, plans = Books(engine), "roost_fe_generic_plan_hits_total"
    query = f"SELECT count(*), min(from_unixtime(n)) FROM {relation} WHERE year(current_date()) > n AND n < {{}}"
    s.sql("CREATE TABLE unprotected AS SELECT n, concat('E', n) AS entity FROM TABLE(generate_series(0, 99)) g(n)")
    s.sql("CREATE VIEW personal AS SELECT * FROM unprotected WHERE entity IN (SELECT entity FROM rights WHERE login = current_user())")
    for name in "TABLE unprotected", "VIEW personal":
        s.sql(f"GRANT SELECT ON {name} TO ROLE public")
    noon = f", time_zone = '{12 - time.gmtime().tm_hour:+03}:00'"
    assert [s.read("ada", query.format(n), noon)[::2] for n in (1, 2)] == [(1, 0), (2, 0)]
    for statement in ("CREATE TABLE model AS SELECT 1 AS k", "ALTER TABLE model RENAME old", "GRANT SELECT ON TABLE old TO bob",
                      "DROP TABLE old", "CREATE TEMPORARY TABLE t (k INT)", f"CREATE USER new_{relation}",
                      "INSERT INTO rights VALUES ('nobody', 'E1')"):
        s.sql(statement)
    before = s.counter(plans)
    assert [s.read("bob", query.format(n), noon)[::2] for n in (2, 3)] == [(2, 1), (3, 0)]
    assert s.counter(plans) == before + 1


def test_a_result_survives_the_web_ui_and_a_backup(engine):
    s, api = Books(engine), f"http://127.0.0.1:{engine.http_port}/api/roost"
    assert s.read("ada")[-1] == 0
    requests.post(f"{api}/session", auth=("cy", ""), timeout=PATIENCE).raise_for_status()
    requests.put(f"{api}/saved", json={"name": "mine", "sql": "SELECT 1"}, auth=("cy", ""), timeout=PATIENCE).raise_for_status()
    s.sql(f"CREATE REPOSITORY {s.db} WITH BROKER ON LOCATION '{s.url}' PROPERTIES ({s.keys})")
    s.sql(f"BACKUP SNAPSHOT {s.db}.nightly TO {s.db}")
    assert s.read("ada")[-1] == 1


@pytest.mark.parametrize("relation", ["t", "personal"])
def test_a_waiting_query_reads_no_new_rows_with_old_entitlements(engine, relation):
    def states():
        return [row["State"] for row in s.show("SHOW RUNNING QUERIES") if row["ResourceGroupId"] == s.db]

    s, query = Books(engine), f"SELECT max(n) FROM {relation} WHERE n > {{}}"
    s.let_root_write("E1")
    s.sql("CREATE TABLE u AS SELECT n, concat('E', n) AS entity FROM TABLE(generate_series(0, 299)) g(n)")
    s.sql("CREATE VIEW personal AS SELECT * FROM u WHERE entity IN (SELECT entity FROM rights WHERE login = current_user())")
    s.sql("GRANT SELECT ON VIEW personal TO ada")
    s.sql(f"CREATE RESOURCE GROUP {s.db} TO (user = 'ada', db = '{s.db}') WITH ('cpu_weight' = '1', 'mem_limit' = '50%', "
          "'concurrency_limit' = '1')")
    assert [s.sql(query.format(n), user="ada") for n in range(3)] == [((99,),)] * 3
    with ThreadPoolExecutor(2) as pool, engine.connect(user="ada", database=s.db) as holder:
        pool.submit(holder.query, "SELECT sleep(600) FROM t WHERE n = 1")
        try:
            engine.wait("the group is full", lambda: "RUNNING" in states())
            waiting = pool.submit(s.sql, query.format(3), user="ada")
            engine.wait("the query waits", lambda: "PENDING" in states())
            s.sql("DELETE FROM rights WHERE entity = 'E1' AND login <> current_user()")
            for table in "tu":
                s.sql(f"INSERT INTO {table} (n, entity) VALUES (1000, 'E1')")
        finally:
            s.sql(f"KILL QUERY {holder.thread_id()}")
        assert waiting.result() == ((99,),)


def test_a_shared_result_follows_loads_and_settings(engine):
    s, query = Books(engine), "SELECT n FROM t ORDER BY n"
    s.let_root_write("E1")
    assert [s.read("ada", query), s.read("bob", query, ", sql_select_limit = 3"), s.read("bob", query)] == [(99, 0), (2, 0), (99, 1)]
    s.sql("INSERT INTO t VALUES (1000, 'E1', '')")
    assert [s.read("bob", query), s.read("ada", query)] == [(1000, 0), (1000, 1)]


@pytest.mark.parametrize(("mask", "ada", "bob"), [("if(current_user() LIKE '%ada%', v, '*')", "DE11", "*"), ("'*'", "*", "*"),
                                                  ("current_user()", "'ada'@'%'", "'bob'@'%'")])
def test_only_equal_masks_share_a_result(engine, mask, ada, bob):
    s = Books(engine)
    s.sql(f"CREATE MASKING POLICY m AS (v STRING) RETURNS STRING -> {mask}")
    s.sql("ALTER TABLE t MODIFY COLUMN iban SET MASKING POLICY m")
    assert [s.read("ada"), s.read("bob")] == [(4950, ada, 0), (4950, bob, ada == bob)]
    s.sql("ALTER TABLE t DROP ROW ACCESS POLICY p")
    assert [s.read("ada"), s.read("bob")] == [(44850, ada, 0), (44850, bob, ada == bob)]


def test_a_result_under_a_random_mask_is_not_cached(engine):
    s = Books(engine)
    s.sql("CREATE MASKING POLICY m AS (v STRING) RETURNS STRING -> if(is_role_in_session('root'), v, uuid())")
    s.sql("ALTER TABLE t MODIFY COLUMN iban SET MASKING POLICY m")
    assert len({s.read("ada")[1] for _ in range(3)}) == 3


def test_a_result_that_names_its_user_is_not_shared(engine):
    s, named, users = Books(engine), "SELECT current_user() AS who, sum(n) AS total FROM t", ("ada", "bob")
    s.sql(f"CREATE VIEW v AS {named}")
    for user in users:
        s.sql(f"GRANT SELECT ON VIEW v TO {user}")
    for query in named, "SELECT * FROM v":
        assert [s.read(user, query) for user in users] == [(f"'{user}'@'%'", 4950, 0) for user in users]


def test_a_shared_result_needs_the_privilege(engine):
    s = Books(engine)
    s.sql("GRANT INSERT ON TABLE t TO bob")  # so that he can still use the database
    assert [s.read("ada")[-1], s.read("bob")[-1]] == [0, 1]
    s.sql("REVOKE SELECT ON TABLE t FROM bob")
    for _ in "before", "after ada has cached it again":
        with pytest.raises(pymysql.MySQLError, match="SELECT"):
            s.read("bob")
        s.read("ada")


def test_long_lists_of_entitlements_share_a_logical_plan(engine):
    s, query, metric = Books(engine), "SELECT iban, sum(n) FROM t GROUP BY iban", "roost_fe_logical_plan_hits_total"
    for _ in range(2):
        s.sql(f"EXPLAIN {query}", user="ada")
    for user in "cy", "di":
        assert s.read(user) == (sum(RIGHTS[user]), "DE11", 0)  # the lookup has a plan too
        before = s.counter(metric)
        s.sql(f"EXPLAIN {query}", user=user)
        assert s.counter(metric) > before
