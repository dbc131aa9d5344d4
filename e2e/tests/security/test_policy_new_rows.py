"""A restricted user's new and changed rows must pass her row access policies."""
import itertools
import re
from concurrent.futures import ThreadPoolExecutor

import pyarrow as pa
import pymysql
import pytest
from faults_fixture import Faulty
from lake_fixture import Lake, properties

NUMBERS = itertools.count()
MINE = "SELECT entity FROM rights WHERE login = current_user()"
STORED = ((1, "DE"), (2, "FR"))
MERGE = "MERGE INTO {t} AS t USING (SELECT {0} id, {1} entity) s ON t.id = s.id WHEN {2}"
INSERTS, UPDATES = "NOT MATCHED THEN INSERT (id, entity) VALUES (s.id, s.entity)", "MATCHED THEN UPDATE SET entity = s.entity"


class Cluster(Lake):
    stream_load = Faulty.stream_load


@pytest.fixture(scope="module")
def engine():
    with Cluster(be=2) as e:
        e.sql(f"CREATE EXTERNAL CATALOG lake PROPERTIES ({properties(e.keys | e.glue_keys)})")
        for statement in ("CREATE DATABASE d", "CREATE USER mia DEFAULT ROLE db_admin",
                          """CREATE TABLE d.rights AS SELECT "'mia'@'%'" login, 'DE' entity UNION ALL SELECT "'mia'@'%'", 'AT'"""):
            e.sql(statement)
        yield e


class Table:
    def __init__(self, engine, definition="(id INT, entity STRING)", db="d", body=f"e IN ({MINE})", on="entity"):
        self.engine, self.short = engine, f"t{next(NUMBERS)}"
        self.name = f"{db}.{self.short}"
        for statement in (f"CREATE TABLE {self.name} {definition}", f"INSERT INTO {self.name} (id, entity) VALUES {str(STORED)[1:-1]}",
                          f"CREATE ROW ACCESS POLICY {self.short} AS (e STRING) RETURNS BOOLEAN -> current_role() = 'root' OR {body}",
                          f"ALTER TABLE {self.name} ADD ROW ACCESS POLICY {self.short} ON ({on})"):
            engine.sql(statement, database="d")

    def write(self, statement, *values):
        self.engine.sql(statement.format(*values, t=self.name), user="mia")

    def refuses(self, statement, *values, why="cannot write this row"):
        with pytest.raises(pymysql.MySQLError, match=f"1142.*{why}"):
            self.write(statement, *values)

    def rows(self):
        return self.engine.sql(f"SELECT id, entity FROM {self.name} ORDER BY id")


@pytest.mark.parametrize("db", ["d", "lake.d"])
def test_inserts(engine, db):
    t = Table(engine, db=db)
    for entity in "'FR'", "NULL":
        t.refuses("INSERT INTO {t} VALUES (3, 'DE'), (4, {})", entity)
        t.refuses("INSERT INTO {t} SELECT n, if(n = 40000, {}, 'DE') FROM TABLE(generate_series(1, 50000)) g(n)", entity)
        t.refuses(MERGE, 3, entity, INSERTS)
    t.refuses("INSERT INTO {t} (id) VALUES (3)")
    assert t.rows() == STORED
    t.write("INSERT INTO {t} SELECT * FROM (VALUES (3, 'AT'), (5, 'FR')) v(id, entity) WHERE id = 3")
    t.write(MERGE, 4, "'DE'", INSERTS)
    assert t.rows() == (*STORED, (3, "AT"), (4, "DE"))


@pytest.mark.parametrize(("db", "key"), [("d", ""), ("d", "PRIMARY KEY (id)"), ("lake.d", "")])
def test_updates(engine, db, key):
    t = Table(engine, f"(id INT, entity STRING) {key}", db)
    t.refuses("UPDATE {t} SET entity = 'FR' WHERE true")
    t.refuses(MERGE, 1, "'FR'", UPDATES)
    assert t.rows() == STORED
    t.write("UPDATE {t} SET entity = 'AT' WHERE true")
    assert t.rows() == ((1, "AT"), (2, "FR"))
    t.write(MERGE, 1, "'FR'", "MATCHED AND s.id = 1 THEN DELETE WHEN " + UPDATES)
    assert t.rows() == ((2, "FR"),)


@pytest.mark.parametrize(("suffix", "key"), [("", ""), ("", "PRIMARY KEY (id)"), ("__dbt_tmp", "")])
def test_create_table_as_under_a_protected_name(engine, suffix, key):
    t = Table(engine)
    t.name += suffix
    t.write("DROP TABLE IF EXISTS {t}")
    create = "CREATE TABLE {t} " + key + " AS SELECT 3 id, '{0}' entity"
    t.refuses(create, "FR")
    for user, entity in ("mia", "DE"), ("root", "FR"):
        engine.sql(create.format(entity, t=t.name), user=user)
        assert t.rows() == ((3, entity),)
        t.write("DROP TABLE {t}")


@pytest.mark.parametrize("db", ["d", "lake.d"])
@pytest.mark.parametrize("suffix", ["", "__dbt_tmp"])
def test_rename_to_a_protected_name(engine, db, suffix):
    t = Table(engine, db=db)
    t.write("DROP TABLE {t}")
    t.write("CREATE TABLE {t}_new AS SELECT 3 id, 'DE' entity UNION ALL SELECT 4, NULL")
    rename = f"ALTER TABLE {{t}}_new RENAME {t.short}{suffix}"
    t.refuses(rename, why="cannot move these rows")
    t.write("DELETE FROM {t}_new WHERE id = 4")
    t.write(rename)
    t.name += suffix
    assert t.rows() == ((3, "DE"),)


@pytest.mark.parametrize("swap", ["ALTER TABLE {t} SWAP WITH {0}_new", "ALTER TABLE {t}_new SWAP WITH {0}"])
def test_swap_with_a_protected_table(engine, swap):
    t = Table(engine)
    t.write("CREATE TABLE {t}_new AS SELECT 3 id, 'FR' entity")
    t.refuses(swap, t.short, why="cannot move these rows")
    t.write("UPDATE {t}_new SET entity = 'AT' WHERE true")
    t.write(swap, t.short)
    assert t.rows() == ((3, "AT"),)


@pytest.mark.parametrize("form", ["RENAME", "SWAP WITH"])
def test_uncommitted_rows_cannot_take_a_protected_name(engine, form):
    t = Table(engine)
    if form == "RENAME":
        t.write("DROP TABLE {t}")
    t.write("CREATE TABLE {t}_new (id INT, entity STRING)")
    alter = f"ALTER TABLE {{t}}_new {form} {t.short}"
    with engine.connect(user="mia", autocommit=False) as connection, connection.cursor() as cursor:
        cursor.execute(f"INSERT INTO {t.name}_new VALUES (3, 'FR')")
        t.refuses(alter, why="cannot move uncommitted rows")
        connection.rollback()
        cursor.execute(f"INSERT INTO {t.name}_new VALUES (4, 'DE')")
        cursor.execute(alter.format(t=t.name))  # DDL commits its own session's writes first.
    assert t.rows() == ((4, "DE"),)


@pytest.mark.parametrize(("db", "form"), [("d", "RENAME"), ("d", "SWAP WITH"), ("lake.d", "RENAME")])
def test_a_write_during_the_check_cannot_take_a_protected_name(engine, db, form):
    t = Table(engine, db=db)
    if form == "RENAME":
        t.write("DROP TABLE {t}")
    t.write("CREATE TABLE {t}_new AS SELECT 3 id, 'DE' entity")
    alter = f"ALTER TABLE {{t}}_new {form} {t.short}"
    engine.sql(f"CREATE RESOURCE GROUP {t.short} TO (user = 'mia') WITH ('cpu_weight' = '1', 'mem_limit' = '10%', "
               "'concurrency_limit' = '1')")

    def states():
        return [row["State"] for row in engine.rows("SHOW RUNNING QUERIES") if row["ResourceGroupId"] == t.short]
    with engine.connect(autocommit=db != "d") as writer, engine.connect(user="mia") as holder, ThreadPoolExecutor(2) as pool:
        pool.submit(holder.query, "SELECT sleep(600) FROM d.rights WHERE entity = 'DE'")
        try:
            engine.wait("the group is full", lambda: "RUNNING" in states())
            altered = pool.submit(t.write, alter)
            engine.wait("the check waits", lambda: "PENDING" in states())
            writer.query(f"INSERT INTO {t.name}_new VALUES (4, 'FR')")
        finally:
            engine.sql(f"KILL QUERY {holder.thread_id()}")
        altered.exception()
        writer.commit()
    engine.sql(f"DROP RESOURCE GROUP {t.short}")
    with pytest.raises(pymysql.MySQLError, match=r"1213.*(writes|changed) it"):
        altered.result()
    t.refuses(alter, why="cannot move these rows")


@pytest.mark.parametrize("form", ["RENAME", "SWAP WITH"])
def test_a_dropped_partition_cannot_take_a_protected_name(engine, form):
    t = Table(engine)
    owner = f"owner_of_{t.short}"
    for statement in (f"CREATE USER {owner}", f"GRANT ALL ON DATABASE d TO {owner}", f"GRANT ALL ON ALL TABLES IN DATABASE d TO {owner}"):
        engine.sql(statement)
    if form == "RENAME":
        t.write("DROP TABLE {t}")
    for statement in ("CREATE TABLE {t}_new (id INT, entity STRING) PARTITION BY RANGE (id) "
                      "(PARTITION low VALUES LESS THAN ('4'), PARTITION high VALUES LESS THAN ('9'))",
                      "INSERT INTO {t}_new VALUES (4, 'FR')", "ALTER TABLE {t}_new DROP PARTITION high",
                      f"ALTER TABLE {{t}}_new {form} {t.short}"):
        engine.sql(statement.format(t=t.name), user=owner)
    recover = f"RECOVER PARTITION high FROM {t.name}"
    with pytest.raises(pymysql.MySQLError, match=r"1142.*cannot use this operation"):
        engine.sql(recover, user=owner)
    t.write(recover)  # She administers the policy.
    assert t.rows() == ((4, "FR"),)


def test_a_users_own_policy_neither_hides_rows_from_a_swap_nor_tests_hidden_ones(engine):
    t, own = Table(engine), Table(engine, body="e = 'DE'")
    t.refuses("ALTER TABLE {t} SWAP WITH {0}", own.short, why="cannot move hidden rows")


@pytest.mark.parametrize("excluded", ["'FR'", "'FR', NULL", ""])
@pytest.mark.parametrize("body", ["e NOT IN (SELECT code FROM {})", "NOT EXISTS (SELECT 1 FROM {} WHERE code = e)",
                                  "NOT EXISTS (SELECT 1 FROM {} WHERE e LIKE code)", "NOT (e IN (SELECT code FROM {}))"])
def test_a_negated_subquery_admits_the_rows_that_it_shows(engine, body, excluded):
    codes = f"codes{next(NUMBERS)}"
    engine.sql(f"CREATE TABLE d.{codes} AS SELECT code FROM TABLE(unnest(ARRAY<STRING>[{excluded}])) u(code)")
    t = Table(engine, body=body.format(codes))
    engine.sql(f"INSERT INTO {t.name} VALUES (3, NULL)")
    visible = engine.sql(f"SELECT id, entity FROM {t.name}", user="mia")
    for row in (*STORED, (3, None)):
        write = t.write if row in visible else t.refuses
        write("INSERT INTO {t} VALUES (4, {0})", f"'{row[1]}'" if row[1] else "NULL")


def test_a_write_does_not_show_the_excluded_values(engine):
    engine.sql("CREATE TABLE d.excluded AS SELECT 'covert' code")
    t = Table(engine, body="e NOT IN (SELECT code FROM excluded)")
    insert = f"INSERT INTO {t.name} SELECT 3, entity FROM d.rights"
    with engine.connect(user="mia", init_command="SET enable_profile = true") as connection, connection.cursor() as cursor:
        for statement in f"EXPLAIN VERBOSE {insert}", insert, "SELECT get_query_profile(last_query_id())":
            cursor.execute(statement)
            shown = str(cursor.fetchall())
            assert "covert" not in shown
    assert t.short in shown
    assert engine.stream_load("d", t.short, "5\tDE\n", user="mia")["Status"] == "Success"
    refused = engine.stream_load("d", t.short, "5\tcovert\n", user="mia")
    assert "cannot write this row" in refused["Message"]


def test_defaults_and_generated_columns_are_checked(engine):
    t = Table(engine, "(id INT, entity STRING DEFAULT 'FR', country STRING AS left(entity, 2))", on="country")
    t.refuses("INSERT INTO {t} (id) VALUES (3)")
    t.refuses("UPDATE {t} SET entity = 'FR01' WHERE true")
    t.write("INSERT INTO {t} VALUES (3, 'DE01')")
    assert t.rows() == (*STORED, (3, "DE01"))


def test_a_policy_that_cannot_be_checked_refuses_new_rows(engine):
    t = Table(engine, body=f"EXISTS ({MINE} AND e LIKE entity GROUP BY entity)")
    t.refuses("INSERT INTO {t} VALUES (3, 'FR')", why="cannot be checked")
    t.write("UPDATE {t} SET id = 0 WHERE true")
    assert t.rows() == ((0, "DE"), (2, "FR"))


def test_stream_load(engine):
    t = Table(engine)
    refused = engine.stream_load("d", t.short, "3\tDE\n4\tFR\n", user="mia", max_filter_ratio="1")
    assert (refused["Status"], t.rows()) == ("Fail", STORED) and f"policy 'd.{t.short}'" in refused["Message"]
    assert engine.stream_load("d", t.short, "3\tDE\n4\tFR\n", user="mia", where="id = 3")["Status"] == "Success"
    assert t.rows() == (*STORED, (3, "DE"))


def test_an_administrators_load_cannot_change_a_hidden_row(engine):
    t = Table(engine, "(id INT, entity STRING, amount INT) PRIMARY KEY (id)")
    for user, status, amount in ("mia", "Fail", None), ("root", "Success", 7):
        assert engine.stream_load("d", t.short, "2\t7\n", user=user, partial_update="true", columns="id, amount")["Status"] == status
        assert engine.sql(f"SELECT amount FROM {t.name} WHERE id = 2") == ((amount,),)


def test_a_load_job(engine):
    t = Table(engine)
    engine.s3.put_object(Bucket="lake", Key="upload/rows.csv", Body=b"3\tDE\n4\tFR\n")
    engine.sql(f"LOAD LABEL d.job (DATA INFILE ('s3://lake/upload/rows.csv') INTO TABLE {t.short}) WITH BROKER ({properties(engine.keys)})",
               user="mia")
    engine.wait("the job fails", lambda: "cannot write this row" in str(engine.sql("SHOW LOAD FROM d WHERE LABEL = 'job'")))
    assert t.rows() == STORED


def test_a_lambdas_variable_does_not_hide_a_column(engine):
    t = Table(engine, body="any_match(entity -> entity = e, ['DE', 'AT'])")
    t.refuses("INSERT INTO {t} VALUES (3, 'FR')")
    t.write("INSERT INTO {t} VALUES (3, 'AT')")
    assert t.rows() == (*STORED, (3, "AT"))


@pytest.mark.parametrize(("zone", "closed", "valid"), [
    ("+09:00", "2025-11-02 14:59:59", "2025-11-02 16:00:00"), ("America/New_York", "2025-11-02 01:59:59", "2025-11-02 02:00:00")])
def test_a_sessions_zone_does_not_move_the_check(engine, zone, closed, valid):
    name, session = f"t{next(NUMBERS)}", {"user": "mia", "database": "lake.d", "init_command": f"SET time_zone = '{zone}'"}
    engine.judges["glue"].create_table(f"d.{name}", pa.schema({"id": pa.int32(), "t": pa.timestamp("us", "UTC")}))
    engine.sql(f"CREATE ROW ACCESS POLICY d.{name} AS (t DATETIME) RETURNS BOOLEAN -> t >= '2025-11-02 06:00:00'")
    engine.sql(f"ALTER TABLE lake.d.{name} ADD ROW ACCESS POLICY d.{name} ON (t)")
    engine.sql(f"INSERT INTO {name} VALUES (1, '{valid}')", **session)
    for statement in f"INSERT INTO {name} VALUES (2, '{closed}')", f"UPDATE {name} SET t = '{closed}' WHERE true":
        engine.refused(statement, "cannot write this row", **session)
    engine.sql(f"INSERT INTO {name} SELECT 3, t - INTERVAL 1 HOUR FROM {name}", **session)
    assert engine.sql(f"SELECT id FROM {name} ORDER BY id", **session) == ((1,), (3,))
    assert engine.iceberg_table("glue", name).scan().to_arrow().num_rows == 2


def test_a_load_job_cannot_read_the_files_of_a_protected_table(engine):
    t = Table(engine, db="lake.d")
    files = engine.iceberg_table("glue", t.short).location() + "/data/*"
    engine.sql("CREATE TABLE d.copied (id INT, entity STRING)")
    for user, outcome in ("mia", "cannot read the files"), ("root", "FINISHED"):
        engine.sql(f"LOAD LABEL d.{user} (DATA INFILE ('{files}') INTO TABLE copied) WITH BROKER ({properties(engine.keys)})", user=user)
        show = f"SHOW LOAD FROM d WHERE LABEL = '{user}'"
        engine.wait("the job ends", lambda show=show: re.search("FINISHED|CANCELLED", str(engine.sql(show))))
        assert outcome in str(engine.sql(show))
    assert engine.sql("SELECT * FROM d.copied ORDER BY id") == STORED
