"""What the judge of policies does not generate: refusals, pruning, shared caches, and the session's influence on a body."""
import contextlib
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from engine_fixture import REPO
from faults_fixture import Faulty
from files_fixture import Store

MINE = "SELECT entity FROM rights WHERE login = current_user()"
FOLDED, CORRELATED = f"e IN ({MINE})", f"EXISTS ({MINE} AND e LIKE entity GROUP BY entity)"
ROWS = ((1, "DE", "DE11", 1), (2, "FR", "FR22", 20), (3, "US", "US33", 300))


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=1) as e:
        for user in "ada", "bob":
            e.sql(f"CREATE USER {user} DEFAULT ROLE db_admin")
        yield e


def books(engine, body=FOLDED, model="DUPLICATE"):
    s, how = Store(engine), "REPLACE" * (model == "AGGREGATE")
    for statement in (f"CREATE TABLE t (id INT NOT NULL, entity STRING NOT NULL, iban STRING {how}, amount INT {how}) "
                      f"{model} KEY (id, entity) PARTITION BY (entity) DISTRIBUTED BY HASH(id) BUCKETS 1",
                      f"INSERT INTO t VALUES {str(ROWS)[1:-1]}", "CREATE TABLE rights (login STRING, entity STRING)",
                      """INSERT INTO rights VALUES ("'ada'@'%'", 'DE'), ("'bob'@'%'", 'DE')""",
                      f"CREATE ROW ACCESS POLICY p AS (e STRING) RETURNS BOOLEAN -> current_role() = 'root' OR {body}",
                      "CREATE MASKING POLICY m AS (v STRING) RETURNS STRING -> CASE current_role() WHEN 'root' THEN v ELSE '*' END",
                      "ALTER TABLE t ADD ROW ACCESS POLICY p ON (entity)", "ALTER TABLE t MODIFY COLUMN iban SET MASKING POLICY m"):
        s.sql(statement)
    return s


def denied(s, statement, reason):
    with pytest.raises(pymysql.MySQLError, match=f"Access denied.*{reason}"):
        s.sql(statement, user="ada")


def test_measured_operators_have_no_expressions(engine):
    s, query = books(engine), "EXPLAIN ANALYZE SELECT max(md5(amount)) FROM t"
    restricted = str(s.sql(query, user="ada"))
    assert "md5" in str(s.sql(query)) and "md5" not in restricted and "AGGREGATE (rows=1" in restricted


def test_the_guide(engine):
    with engine.connect(autocommit=True) as link:
        for statement in re.search(r"```sql\n(.*?);\n```", (REPO / "docs/policies.md").read_text(), re.S)[1].split(";\n"):
            link.query(statement)
    assert engine.sql("SELECT entity, iban FROM treasury.payments", user="mia", password="plum 7") == (("DE01", "****3000"),)


@pytest.mark.parametrize("body", [FOLDED, "EXISTS (SELECT 1 FROM rights WHERE e = entity AND login = current_user())"])
def test_the_plan_is_that_of_the_filter_written_out(engine, body):
    s = books(engine, body)
    plan = s.sql("EXPLAIN SELECT sum(amount) FROM t WHERE id > 0", user="ada")
    assert plan == s.sql("EXPLAIN SELECT sum(amount) FROM t WHERE entity IN ('DE') AND id > 0")
    assert "1/3" in str(plan)
    assert "0/3" in str(s.sql("EXPLAIN SELECT iban FROM t WHERE entity = 'FR'", user="ada"))


def test_a_view_of_entitlements_prunes(engine):
    s = books(engine, "TRUE")
    s.sql(f"CREATE VIEW mine AS SELECT amount FROM t WHERE entity IN ({MINE})")
    assert "1/3" in str(s.sql("EXPLAIN SELECT * FROM mine", user="ada"))


def test_equal_rights_share_the_query_cache(engine):
    s, cached = books(engine), "SET enable_query_cache = true, roost_enable_result_cache = true, roost_query_cache_rows = 1"
    query = "SELECT id, sum(amount) FROM t GROUP BY id"
    cold = s.sql(f"EXPLAIN {query}", user="bob", init_command=cached)
    s.sql(query, user="ada", init_command=cached)
    assert s.sql(f"EXPLAIN {query}", user="ada", init_command=cached) == s.sql(f"EXPLAIN {query}", user="bob", init_command=cached) != cold


@pytest.mark.parametrize("body", [FOLDED, CORRELATED])
def test_a_session_cannot_change_what_a_body_reads(engine, body):
    s, forged = books(engine, body), "SELECT current_user() AS login, 'US' AS entity"
    other = Store(engine)
    other.sql(f"CREATE TABLE rights AS {forged}", user="ada")
    assert other.sql(f"SELECT id FROM {s.db}.t", user="ada") == ((1,),)
    assert s.sql("SELECT id FROM t", user="ada", init_command=f"CREATE TEMPORARY TABLE rights AS {forged}") == ((1,),)
    with engine.connect(user="ada", database=s.db, autocommit=True) as link, link.cursor() as ada:
        ada.execute("BEGIN")
        ada.execute(f"INSERT INTO rights {forged}")
        query = "SELECT id FROM t WHERE EXISTS (SELECT 1 FROM rights)"
        assert ada.execute(query) == 1
        s.sql("DELETE FROM rights WHERE TRUE")
        assert ada.execute(query) == 0


@pytest.mark.parametrize("body", [FOLDED, CORRELATED, "concat(e, '') = 'DE'"])
def test_a_hidden_row_raises_no_error(engine, body):
    s = books(engine, body)
    for query in ("SELECT id FROM t WHERE assert_true(amount < 20, entity)",
                  "SELECT sum(if(assert_true(amount < 20, entity), id, 0)) FROM t JOIN rights USING (entity) WHERE login = current_user()"):
        assert s.sql(query, user="ada", init_command="SET roost_scan_aggregation_rows = 1") == ((1,),)


def test_a_cached_lookup_ends_with_its_entitlement(engine):
    s = books(engine, f"EXISTS ({MINE})", "PRIMARY")
    query = "SELECT amount FROM t WHERE id = 3 AND entity = 'US'"
    assert {s.sql(query, user="ada") for _ in range(4)} == {((300,),)}
    s.sql("DELETE FROM rights WHERE TRUE")
    assert {s.sql(query, user="ada") for _ in range(4)} == {()}


def test_many_entitlements(engine):
    s = books(engine)
    for count in 1500, 2500:
        s.sql(f"""INSERT INTO rights SELECT "'ada'@'%'", concat('A', generate_series) FROM TABLE(generate_series(1, {count}))""")
        assert s.sql("SELECT id FROM t", user="ada") == ((1,),)


@pytest.mark.parametrize("model", ["DUPLICATE", "PRIMARY", "UNIQUE", "AGGREGATE"])
def test_writes_that_could_lose_or_reveal_values_are_refused(engine, model):
    s = books(engine, model=model)
    writes = ["UPDATE t SET iban = '*' WHERE id = 1", "UPDATE t SET amount = length(iban) WHERE id = 1",
              "DELETE FROM t WHERE iban LIKE 'D%'", "INSERT INTO t SELECT * FROM t", "INSERT OVERWRITE t VALUES (1, 'DE', '', 1)",
              "MERGE INTO t USING (SELECT 1 id) s ON s.id = t.id WHEN MATCHED AND iban > 'A' THEN DELETE"]
    if model != "DUPLICATE":
        writes += ["INSERT INTO t VALUES (2, 'FR', '', 0)", "INSERT INTO t (id, entity, amount) VALUES (2, 'FR', 0)",
                   "MERGE INTO t USING (SELECT 2 id) s ON s.id = t.id WHEN NOT MATCHED THEN INSERT VALUES (2, 'FR', '', 0)"]
    if model == "UNIQUE":
        writes += ["UPDATE t SET id = 2, entity = 'FR' WHERE id = 1"]
    for write in writes + ["DELETE FROM t WHERE id = 1"] * (model == "AGGREGATE"):
        denied(s, write, "policy")
    s.sql("ALTER TABLE t COMPACT", user="ada")
    s.sql("ALTER TABLE t DISTRIBUTED BY HASH(id) BUCKETS 2", user="ada")
    assert s.sql("SELECT * FROM t ORDER BY id") == ROWS
    assert s.sql("SELECT id, iban FROM t PARTITION (pDE, pFR)", user="ada") == ((1, "*"),)


def test_a_partial_load_keeps_the_other_columns(engine):
    s = books(engine, model="PRIMARY")
    assert engine.stream_load(s.db, "t", "2\tFR\t7\n", columns="id, entity, amount", partial_update="true")["Status"] == "Success"
    assert s.sql("SELECT iban, amount FROM t WHERE id = 2") == (("FR22", 7),)


def test_materialized_views(engine):
    s, totals = books(engine), "SELECT entity, sum(amount) AS total FROM t GROUP BY entity"
    s.sql("INSERT INTO t SELECT generate_series, 'DE', '', 0 FROM TABLE(generate_series(10, 99))")
    denied(s, f"CREATE MATERIALIZED VIEW v REFRESH MANUAL AS {totals}", "materialize")
    for name, query in ("v", totals), ("above", "SELECT sum(total) AS total FROM v"):
        s.sql(f"CREATE MATERIALIZED VIEW {name} REFRESH DEFERRED MANUAL AS {query}")
        s.sql(f"REFRESH MATERIALIZED VIEW {name} WITH SYNC MODE")
    assert "MaterializedView: v" in str(s.sql(f"EXPLAIN {totals}", user="ada"))
    s.sql(f"CREATE MATERIALIZED VIEW synchronous AS {totals}")
    for source in "v", "above", "synchronous", f"({totals}) q":
        assert [s.sql(f"SELECT sum(total) FROM {source}", user=user) for user in ("root", "ada")] == [((321,),), ((1,),)]


def test_time_travel(engine):
    s = books(engine)
    s.sql("CREATE EXTERNAL CATALOG lake PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
          f"'iceberg.catalog.warehouse' = '{s.url}lake', {s.keys}, 'aws.s3.region' = 'us-east-1')")
    s.sql("CREATE DATABASE lake.d")
    s.sql("CREATE TABLE lake.d.t PARTITION BY (entity) AS SELECT * FROM t")
    s.sql(f"ALTER TABLE lake.d.t ADD ROW ACCESS POLICY {s.db}.p ON (entity)")
    for rest in "FOR VERSION AS OF 'main'", "FOR TIMESTAMP AS OF '2099-01-01'", "LIMIT 2":
        assert s.sql(f"SELECT id FROM lake.d.t {rest}", user="ada") == ((1,),)
    assert "files=1/3" in str(s.sql("EXPLAIN SELECT * FROM lake.d.t", user="ada"))
    assert len(s.sql("SELECT * FROM lake.d.`t$files`")) == 3
    denied(s, "SELECT * FROM lake.d.`t$files`", "policy")
    s.sql(f"ALTER TABLE lake.d.t MODIFY COLUMN iban SET MASKING POLICY {s.db}.m")
    for version in "", "FOR VERSION AS OF 'main'":
        denied(s, f"INSERT INTO lake.d.t SELECT * FROM lake.d.t {version}", "masking policy")


@pytest.mark.parametrize("body", [FOLDED, CORRELATED])
def test_a_broken_policy_denies_access(engine, body):
    s = books(engine, body)
    s.sql("ALTER TABLE rights ADD ROW ACCESS POLICY p ON (entity)")
    denied(s, "SELECT id FROM t", "read that table")
    s.sql("DROP TABLE rights FORCE")
    denied(s, "SELECT id FROM t", r"row access policy.*\.p.*rights.* doesn.*t exist")
    s.sql("CREATE TABLE rights (login STRING)")
    denied(s, "SELECT id FROM t", "Unknown column")
    assert len(s.sql("SELECT id FROM t")) == 3


def test_a_failed_lookup_quotes_no_row(engine):
    denied(books(engine, "e IN (SELECT entity FROM rights WHERE assert_true(login = '', login))"), "SELECT id FROM t", "subquery failed")


@pytest.mark.parametrize("change", [
    "ALTER TABLE t RENAME old", "DROP TABLE t", "DROP TABLE t FORCE; DROP ROW ACCESS POLICY p; DROP MASKING POLICY m",
    "ALTER TABLE t RENAME old; ALTER TABLE blank RENAME t", "ALTER DATABASE {db} RENAME {db}2", "DROP DATABASE {db}",
    "DROP DATABASE {db} FORCE", "DROP MATERIALIZED VIEW {marts}.v",
    "ALTER VIEW source AS SELECT iban FROM blank; REFRESH MATERIALIZED VIEW {marts}.v WITH SYNC MODE"])
def test_a_materialized_view_keeps_the_policies_of_a_former_table(engine, change):
    s, marts = books(engine), Store(engine)
    s.sql("CREATE TABLE blank (iban STRING)")
    s.sql("CREATE VIEW source AS SELECT iban FROM t")
    for name, source in ("v", f"{s.db}.source"), ("above", "v"):
        marts.sql(f"CREATE MATERIALIZED VIEW {name} REFRESH DEFERRED MANUAL AS SELECT iban FROM {source}")
        marts.sql(f"REFRESH MATERIALIZED VIEW {name} WITH SYNC MODE")
    for statement in change.format(db=s.db, marts=marts.db).split("; "):
        s.sql(statement)
    for name in "v", "above":
        with contextlib.suppress(pymysql.MySQLError):
            assert set(marts.sql(f"SELECT * FROM {name}", user="ada")) <= {("*",)}
    if not re.search("DROP (DATABASE|ROW)", change):
        assert len(marts.sql("SELECT * FROM above")) == 3


def test_a_stale_view_does_not_answer_for_another_table(engine):
    s, query = books(engine), "SELECT entity, max(iban) AS iban FROM t GROUP BY entity"
    for statement in (f"CREATE MATERIALIZED VIEW v REFRESH DEFERRED MANUAL PROPERTIES ('query_rewrite_consistency' = 'loose') AS {query}",
                      "REFRESH MATERIALIZED VIEW v WITH SYNC MODE", "ALTER TABLE t RENAME old",
                      "CREATE TABLE t (entity STRING NOT NULL, iban STRING)",
                      "ALTER TABLE t DROP ROW ACCESS POLICY p, MODIFY COLUMN iban UNSET MASKING POLICY",
                      "INSERT INTO t SELECT 'IT', 'new' FROM TABLE(generate_series(1, 99))"):
        s.sql(statement)
    assert s.sql(query, user="ada") == s.sql("SELECT * FROM v", user="ada") == (("IT", "new"),)


def test_a_write_cannot_lift_a_mask(engine):
    s = Store(engine)
    for statement in ("CREATE TABLE t (id INT NOT NULL, grade INT, iban STRING, shown BOOLEAN AS grade > 0) PRIMARY KEY (id)",
                      "INSERT INTO t VALUES (1, 0, 'DE11')", "CREATE USER clerk", "GRANT INSERT ON t TO clerk",
                      "CREATE MASKING POLICY m AS (v STRING, shown BOOLEAN) RETURNS STRING -> if(shown, v, '*')",
                      "ALTER TABLE t MODIFY COLUMN iban SET MASKING POLICY m"):
        s.sql(statement)
    denied(s, "UPDATE t SET grade = 1 WHERE id = 1", "masking policy")
    assert "masking policy" in engine.stream_load(s.db, "t", "1\t1\n", user="clerk", columns="id, grade", partial_update="true")["Message"]
    assert "masking policy" in engine.stream_load(s.db, "t", "1\t0\t*\n", user="clerk")["Message"]


def test_entitlements_with_wildcards_or_two_columns_prune(engine):
    s = books(engine, "EXISTS (SELECT 1 FROM rights WHERE login = current_user() AND (entity = e OR entity = '*'))")
    s.sql("""INSERT INTO rights VALUES ("'bob'@'%'", '*')""")
    assert [s.sql("SELECT sum(amount) FROM t", user=user) for user in ("ada", "bob")] == [((1,),), ((321,),)]
    assert "1/3" in str(s.sql("EXPLAIN SELECT id FROM t", user="ada"))
    s.sql("CREATE TABLE pairs AS SELECT 'DE' entity, 2 id UNION ALL SELECT 'FR', 1 UNION ALL SELECT 'FR', 2")
    s.sql("CREATE ROW ACCESS POLICY two AS (e STRING, i INT) RETURNS BOOLEAN -> EXISTS (SELECT 1 FROM pairs WHERE entity = e AND id = i)")
    s.sql("ALTER TABLE t ADD ROW ACCESS POLICY two ON (entity, id)")
    assert s.sql("SELECT id FROM t") == ((2,),)
    assert "2/3" in str(s.sql("EXPLAIN SELECT id FROM t"))


@pytest.mark.parametrize("condition", [f"day IN ({MINE})", f"day = ({MINE})", "if(current_user() <> '', amount, 'a')"])
def test_constants_do_not_change_the_conversions_of_a_view(engine, condition):
    s, query = Store(engine), f"SELECT count(*) FROM t WHERE {condition}"
    s.sql("CREATE TABLE t AS SELECT DATE '2024-01-02' AS day, 2.5 AS amount")
    s.sql("CREATE TABLE rights AS SELECT current_user() AS login, '2024-01-02 10:00:00' AS entity")
    s.sql(f"CREATE VIEW v AS {query}")
    assert s.sql("SELECT * FROM v") == s.sql(query) == ((0,),)


def test_task_runs_do_not_count_hidden_rows(engine):
    s = books(engine)
    for statement in ("CREATE MATERIALIZED VIEW v REFRESH DEFERRED MANUAL AS SELECT id FROM t", "CREATE USER reader",
                      "REFRESH MATERIALIZED VIEW v WITH SYNC MODE", "GRANT SELECT ON MATERIALIZED VIEW v TO reader"):
        s.sql(statement)
    query = f"SELECT extra_message FROM information_schema.task_runs WHERE `database` = '{s.db}'"
    assert '"rows":3' in s.sql(query)[0][0]
    assert s.sql(query, user="reader") == (('{"done":0,"rows":0,"total":0,"view":"v"}',),)


def test_the_history_does_not_show_that_a_hidden_row_failed(engine):
    s = books(engine, CORRELATED)
    for guess in 300, 301:
        s.sql(f"SELECT id FROM t WHERE assert_true(amount <> {guess})", user="ada")
    query = f"SELECT attempts FROM information_schema.query_history WHERE db = '{s.db}' AND stmt LIKE 'SELECT id%'"
    engine.wait("both records", lambda: len(s.sql(query, user="ada")) == 2)
    assert s.sql(query, user="ada") == ((1,), (1,))


def test_progress_does_not_count_hidden_rows(engine):
    s = books(engine)
    s.sql("INSERT INTO t SELECT generate_series, 'DE', '', 0 FROM TABLE(generate_series(1, 300000))")
    with ThreadPoolExecutor() as pool:
        pool.submit(s.sql, "SELECT max(md5(repeat(concat(id, 'x'), 3000))) FROM t", user="ada")
        engine.wait("the query", lambda: engine.sql("SHOW QUERY PROGRESS WHERE Tasks > 0"))
        time.sleep(2)  # workers report rows after a second
        (progress,) = engine.rows("SHOW QUERY PROGRESS")
        engine.sql(f"KILL QUERY {progress['ConnectionId']}")
    assert progress["RowsToScan"] is None


def test_a_failed_refresh_quotes_no_hidden_external_row(engine):
    s = books(engine)
    for statement in ("CREATE EXTERNAL CATALOG ice PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
                      f"'iceberg.catalog.warehouse' = '{s.url}ice', {s.keys}, 'aws.s3.region' = 'us-east-1')", "CREATE DATABASE ice.d",
                      "CREATE TABLE ice.d.t AS SELECT * FROM t", f"ALTER TABLE ice.d.t ADD ROW ACCESS POLICY {s.db}.p ON (entity)",
                      "CREATE MATERIALIZED VIEW v REFRESH DEFERRED MANUAL AS SELECT id FROM ice.d.t WHERE assert_true(id < 3, iban)",
                      "CREATE USER eve", "GRANT SELECT ON MATERIALIZED VIEW v TO eve", "GRANT SELECT ON TABLE ice.d.t TO eve"):
        s.sql(statement)
    with pytest.raises(pymysql.MySQLError, match="US33"):
        s.sql("REFRESH MATERIALIZED VIEW v WITH SYNC MODE")
    shown = str(s.sql("SHOW MATERIALIZED VIEWS", user="eve"))
    assert "FAILED" in shown and "US33" not in shown


def test_inherited_roles_are_in_the_session(engine):
    s = books(engine, "is_role_in_session(e) OR EXISTS (SELECT 1 FROM rights WHERE is_role_in_session('US'))")
    for statement in ("CREATE ROLE DE", "CREATE ROLE US", "CREATE ROLE `x, FR`", "GRANT DE TO ROLE `x, FR`",
                      "CREATE USER flo DEFAULT ROLE `x, FR`", "GRANT SELECT ON t TO flo"):
        s.sql(statement)
    for change, total in ("SELECT 1", 1), ("GRANT US TO ROLE DE", 321), ("REVOKE US FROM ROLE DE", 1):
        s.sql(change)
        assert {s.sql("SELECT sum(amount) FROM t", user="flo") for _ in range(3)} == {((total,),)}
    roles = "SELECT is_role_in_session('DE'), is_role_in_session('NONE'), is_role_in_session('public'), is_role_in_session(NULL)"
    assert s.sql(roles, user="flo", init_command="SET ROLE NONE") == ((0, 0, 1, None),)


@pytest.mark.parametrize("body", ["EXISTS (SELECT 1 FROM rights r WHERE r.entity = entity)", "'DE' IN (SELECT `Entity` FROM rights)",
                                  "entity <> '' AND entity IN (SELECT entity FROM rights r WHERE r.entity = entity)"])
def test_a_column_cannot_hide_a_parameter(engine, body):
    s = books(engine)
    for statement in (f"CREATE ROW ACCESS POLICY q AS (entity STRING) RETURNS BOOLEAN -> {body}",
                      f"CREATE MASKING POLICY q AS (entity STRING) RETURNS STRING -> if({body}, entity, '*')"):
        with pytest.raises(pymysql.MySQLError, match=r"1052.*'entity' is ambiguous"):
            s.sql(statement)


@pytest.mark.parametrize("rest", [f"WHERE entity IN ({MINE})", f"WHERE EXISTS ({MINE} AND t.entity LIKE entity GROUP BY entity)",
                                  "JOIN rights r ON lower(t.entity) = lower(r.entity) WHERE login = current_user()",
                                  "JOIN rights r ON t.entity LIKE r.entity WHERE login = current_user()"], ids=range(4))
def test_a_row_that_a_view_hides_raises_no_error(engine, rest):
    s = books(engine, "TRUE")
    s.sql("ALTER TABLE t DROP ALL ROW ACCESS POLICIES")
    s.sql(f"CREATE VIEW mine AS SELECT id, amount FROM t {rest}")
    for query in ("SELECT id FROM mine WHERE assert_true(amount < 20)", "SELECT sum(if(assert_true(amount < 20), id, 0)) FROM mine",
                  "SELECT id FROM mine WHERE amount + 9223372036854775800 > 0 AND CAST(amount AS DECIMAL(1, 0)) > 0",
                  "SELECT id FROM mine WHERE regexp('a', if(amount < 20, 'a', '('))"):
        for setting in "roost_scan_aggregation_rows = 1", "sql_mode = 'ALLOW_THROW_EXCEPTION,ERROR_IF_OVERFLOW'":
            assert s.sql(query, user="ada", init_command=f"SET {setting}") == ((1,),), query
    with pytest.raises(pymysql.MySQLError, match=r"amount 1\W*$"):
        s.sql("SELECT id FROM mine WHERE assert_true(amount > 500, concat('amount ', amount))", user="ada")
