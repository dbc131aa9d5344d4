"""With default settings, the result cache answers as a new run would, and the history has the reason for each miss."""
import itertools
import re

import pyarrow as pa
import pymysql
import pytest
from lake_fixture import Lake
from quorum_fixture import Quorum

NUMBERS = itertools.count()
HIT = "hit"


@pytest.fixture(name="engine", scope="module")
def running_engine():
    with Lake(be=1, cn=0) as e:
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t AS SELECT range AS k FROM range(10)", "CREATE DATABASE folder.d",
                    "CREATE TABLE folder.d.t AS SELECT 1 AS k", "CREATE VIEW d.clock AS SELECT k, now() AS at FROM d.t",
                    "INSERT INTO FILES('path' = 's3://roost/out/', 'format' = 'parquet') SELECT 1 AS k"):
            e.sql(sql)
        yield e


def outcomes(engine, *statements, **login):
    """Runs the statements in one session, and returns the rows, warnings and history record of each SELECT."""
    tag, answers = f"run {next(NUMBERS)}", []
    with engine.connect(database="d", **login) as connection, connection.cursor() as cursor:
        for sql in statements:
            is_query = sql.startswith("SELECT")
            cursor.execute(f"/* {tag} {len(answers):02} */ {sql}" if is_query else sql)
            if is_query:
                answers.append({"rows": cursor.fetchall(), "warnings": connection.show_warnings()})
    history = f"SELECT * FROM information_schema.query_history WHERE stmt_comment LIKE '/* {tag} %' ORDER BY stmt_comment"
    records = engine.wait("the records", lambda: len(rows := engine.rows(history)) == len(answers) and rows)
    return [answer | record for answer, record in zip(answers, records, strict=True)]


def reasons(runs):
    assert all((run["CACHE_HIT"] == "result") == (run["CACHE_MISS"] == "") for run in runs)
    return [run["CACHE_MISS"] or HIT for run in runs]


@pytest.mark.parametrize("table", ["d.t", "folder.d.t"])
def test_a_change_is_seen_at_once(engine, table):
    query = f"SELECT count(*) FROM {table}"
    runs = outcomes(engine, query, query, f"INSERT INTO {table} VALUES (5)", query, query)
    assert reasons(runs) == ["not stored", HIT, "data changed", HIT]
    assert [run["rows"][0][0] - runs[0]["rows"][0][0] for run in runs] == [0, 0, 1, 1]


def test_a_tag_and_a_metadata_table_follow_their_table(engine):
    table = engine.judges["glue"].create_table("d.closed", pa.schema([("k", pa.int64())]))
    for n in 1, 2:
        table.append(pa.table({"k": [n]}))
        table.manage_snapshots().create_tag(table.current_snapshot().snapshot_id, "close").commit()
        for query in "SELECT max(k) FROM glue.d.closed FOR VERSION AS OF 'close'", "SELECT count(*) FROM glue.d.`closed$snapshots`":
            runs = outcomes(engine, query, query)
            assert reasons(runs) == ["not stored" if n == 1 else "data changed", HIT]
            assert [run["rows"] for run in runs] == [((n,),)] * 2


def test_a_denial_of_time_travel_names_the_table(engine):
    engine.sql("CREATE USER tom")
    engine.refused("SELECT k FROM folder.d.t FOR VERSION AS OF 'close'", "on TABLE t for", user="tom")


def test_a_new_definition_is_seen_at_once(engine):
    query = "SELECT * FROM v"
    runs = outcomes(engine, "CREATE VIEW v AS SELECT min(k) AS n FROM t", query, query, "ALTER VIEW v AS SELECT max(k) AS n FROM t", query)
    assert reasons(runs) == ["not stored", HIT, "definition changed"]
    assert runs[2]["rows"] == ((9,),)


@pytest.mark.parametrize(("first", "query", "reason"), [
    ("SET @v = 1", "SELECT sum(k + @v) FROM t", "time or session value"),
    ("USE d", "SELECT max(at) FROM clock", "time or session value"),
    ("USE d", "SELECT max(k), connection_id() FROM t", "time or session value"),
    ("USE d", "SELECT sum(k * rand()) FROM t", "non-deterministic"),
    ("USE d", "SELECT count(*) FROM information_schema.tables, t", "unversioned source"),
    ("USE d", "SELECT count(*) FROM FILES('path' = 's3://roost/out/*', 'format' = 'parquet')", "unversioned source"),
    ("USE d", "SELECT md5(range) FROM range(100000)", "too large"),
    ("USE d", 'SELECT "k" FROM t', "warning"),
    ("BEGIN", "SELECT sum(k) FROM t", "transaction"),
    ("SET enable_profile = true", "SELECT sum(k) FROM t", "profile"),
    ("SET roost_enable_result_cache = false", "SELECT sum(k) FROM t", "disabled"),
    ("SET enable_query_cache = false", "SELECT sum(k) FROM t", "disabled")])
def test_statements_that_always_run(engine, first, query, reason):
    runs = outcomes(engine, first, *[query] * 4)
    assert reasons(runs) == [reason] * 4
    assert runs[3]["warnings"] == runs[0]["warnings"]


def test_a_hit_has_the_record_and_the_limits_of_its_own_account(engine):
    for user, rows in ("ann", 1000), ("bob", 1):
        engine.sql(f"CREATE USER {user}")
        engine.sql(f"GRANT SELECT ON d.t TO {user}")
        engine.sql(f"CREATE RESOURCE GROUP of_{user} TO (user = '{user}') "
                   f"WITH ('cpu_weight' = '1', 'mem_limit' = '50%', 'big_query_scan_rows_limit' = '{rows}')")
    query, personal = "SELECT sum(k * 3) FROM t", "SELECT current_user(), sum(k) FROM t"
    root, ann = (outcomes(engine, query, personal, user=user) for user in ("root", "ann"))
    assert reasons(ann) == [HIT, "not stored"]
    assert "ann" in ann[1]["rows"][0][0]
    assert (ann[0]["USER"], ann[0]["RESOURCE_GROUP"]) == ("ann", "of_ann")
    assert all(ann[0][name] == root[0][name] for name in ("rows", "RETURN_ROWS", "DIGEST", "TABLES_READ"))
    with pytest.raises(pymysql.MySQLError, match="scan_rows limit"):
        engine.sql(query, user="bob", database="d")


def test_a_denied_account_does_not_learn_that_another_ran_the_statement(engine):
    engine.sql("CREATE USER eve")
    ran, new = (f"SELECT current_user(), sum(k) FROM d.t WHERE k > {n}" for n in (1, 2))
    engine.sql(ran)
    for query in ran, new:
        engine.refused(query, "denied", user="eve")
    history = "SELECT cache_miss FROM information_schema.query_history WHERE user LIKE '%eve%' AND stmt LIKE '%d.t%'"
    first, second = engine.wait("the records", lambda: len(rows := engine.sql(history)) == 2 and rows)
    assert first == second


def test_a_miss_tells_only_of_the_accounts_own_runs(engine):
    for sql in ("CREATE USER amy", "CREATE USER max", "CREATE TABLE pay AS SELECT 'amy' AS who, 1 AS k UNION ALL SELECT 'max', 2",
                "CREATE TABLE readers AS SELECT 'amy' AS reader, 'amy' AS whom",
                "GRANT SELECT ON d.pay TO amy", "GRANT SELECT ON d.pay TO max"):
        engine.sql(sql, database="d")
    before, after, altered = (f"SELECT sum(k + {n}) FROM pay" for n in (1, 2, 3))
    outcomes(engine, before, user="max")
    engine.sql("CREATE ROW ACCESS POLICY d.own AS (w VARCHAR) RETURNS BOOLEAN -> "
               "w IN (SELECT whom FROM d.readers WHERE current_user() LIKE concat('%', reader, '%'))")
    engine.sql("ALTER TABLE d.pay ADD ROW ACCESS POLICY d.own ON (who)")
    outcomes(engine, after, altered, user="max")
    assert reasons(outcomes(engine, before, after, user="amy")) == ["not stored"] * 2
    engine.sql("INSERT INTO d.readers VALUES ('amy', 'max')")
    assert reasons(outcomes(engine, after, user="amy")) == ["other date or rights"]
    engine.sql("ALTER TABLE d.pay ADD COLUMN note INT")
    assert reasons(outcomes(engine, altered, after, user="amy")) == ["not stored", "definition changed"]


def test_a_plan_of_an_account_with_other_rights_is_not_revealed(engine):
    for sql in ("CREATE TABLE bonus AS SELECT 'ida' AS who, 1 AS k UNION ALL SELECT 'joe', 2",
                "CREATE TABLE staff AS SELECT who AS login FROM bonus",
                "CREATE ROW ACCESS POLICY mine AS (w VARCHAR) RETURNS BOOLEAN -> "
                "w IN (SELECT login FROM staff WHERE current_user() LIKE concat('%', login, '%'))",
                "ALTER TABLE bonus ADD ROW ACCESS POLICY mine ON (who)",
                "CREATE USER ida", "CREATE USER joe", "GRANT SELECT ON d.bonus TO ida", "GRANT SELECT ON d.bonus TO joe"):
        engine.sql(sql, database="d")
    outcomes(engine, *[f"SELECT sum(k) FROM bonus WHERE k < {n}" for n in range(5, 9)], user="ida")
    seen = []
    for query in "SELECT sum(k) FROM bonus WHERE k < 8", "SELECT max(k) FROM bonus WHERE k < 8":
        run, profile = outcomes(engine, "SET enable_profile = true", query, "SELECT get_query_profile(last_query_id())", user="joe")
        assert run["rows"] == ((2,),)
        seen.append([run["CACHE_HIT"], *re.findall(r"(?:Bindings|Snapshots|Optimizations|Placements): \d+", profile["rows"][0][0])])
    assert len(seen[0]) == 5 and seen[0] == seen[1]


def test_a_materialized_view_that_stops_is_not_answered(engine):
    query = "SELECT n FROM m"
    runs = outcomes(engine, "CREATE TABLE source AS SELECT 1 AS k",
                    "CREATE MATERIALIZED VIEW m REFRESH DEFERRED ASYNC AS SELECT sum(k) AS n FROM source",
                    "REFRESH MATERIALIZED VIEW m WITH SYNC MODE", query, query, query, "DROP TABLE source FORCE")
    assert HIT in reasons(runs)
    with pytest.raises(pymysql.MySQLError, match="1356"):
        engine.sql(query, database="d")


def test_a_follower_sees_the_commits_of_the_leader():
    with Quorum(fes=2) as e:
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT)")
        for n in range(1, 6):
            e.sql("INSERT INTO d.t VALUES (1)")
            runs = outcomes(e, *["SELECT sum(k) FROM t"] * 2, fe=1)
            assert [run["rows"] for run in runs] == [((n,),)] * 2
            assert reasons(runs)[1] == HIT
