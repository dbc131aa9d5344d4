"""Defining and attaching policies, their life cycle, and the operations that cannot apply them."""
import base64
import itertools
import re

import pymysql
import pytest
from faults_fixture import KINDS, Faulty, call
from lake_fixture import Lake, properties

NUMBERS = itertools.count()
COLUMNS = "k INT, entity VARCHAR(8), iban STRING"
LAKE_DATABASE = "CREATE DATABASE lake.~ PROPERTIES ('location' = 's3://lake/~')"
BOTH = ["m USING (iban)", "p ON (entity)"]


def repository(e):
    return f"CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved' PROPERTIES ({properties(e.keys)})"


def catalog(e):
    return f"CREATE EXTERNAL CATALOG lake PROPERTIES ({properties(e.keys | e.glue_keys)})"


@pytest.fixture(scope="module")
def engine():
    with Lake(be=1, cn=1) as e:
        for statement in repository(e), catalog(e), "CREATE ROLE loader":
            e.sql(statement)
        yield e


class Books:
    """Runs statements in a database, whose name replaces each ~. A user has the same name."""

    def __init__(self, engine, db, user="root"):
        self.engine, self.db, self.user = engine, db, user

    def __call__(self, *statements):
        return [self.engine.sql(s.replace("~", self.db), database=self.db, user=self.user) for s in statements][-1]

    def fails(self, statement, why):
        with pytest.raises(pymysql.MySQLError, match=why):
            self(statement)

    def attached(self, table):
        ddl = self(f"SHOW CREATE TABLE {table}")[0][1].replace("`", "").replace("default_catalog.", "")
        return sorted(found.replace(self.db + ".", "").replace(self.db, "~") for found in re.findall(r"POLICY (.*?\))", ddl))


@pytest.fixture
def root(engine):
    b = Books(engine, f"books{next(NUMBERS)}")
    engine.sql(f"CREATE DATABASE {b.db}")
    b("CREATE TABLE allowed AS SELECT 'DE' e",
      "CREATE ROW ACCESS POLICY p AS (x STRING) RETURNS BOOLEAN -> is_role_in_session('loader') OR x IN (SELECT e FROM ~.allowed)",
      "CREATE MASKING POLICY m AS (v STRING) RETURNS STRING -> CASE WHEN is_role_in_session('loader') THEN v ELSE '*' END",
      f"CREATE TABLE t ({COLUMNS}) PRIMARY KEY (k) PARTITION BY (k)", "INSERT INTO t VALUES (1, 'DE', 'one'), (2, 'FR', 'two')",
      "ALTER TABLE t ADD ROW ACCESS POLICY p ON (ENTITY), MODIFY COLUMN IBAN SET MASKING POLICY m")
    return b


@pytest.fixture
def user(root):
    root("CREATE USER ~", "GRANT ALL ON DATABASE ~ TO ~", "GRANT ALL ON TABLE t TO ~")
    return Books(root.engine, root.db, root.db)


def test_definitions(root):
    root("CREATE MASKING POLICY n AS (comment DECIMAL(9, 2), k INT) RETURNS DECIMAL(9, 2) -> NULL COMMENT 'it''s'",
         "ALTER MASKING POLICY n SET BODY -> k * comment + 1", "CREATE MASKING POLICY IF NOT EXISTS n AS (v INT) RETURNS INT -> 0")
    ((_, ddl),) = root("SHOW CREATE MASKING POLICY n")
    assert "-> k * comment + 1\nCOMMENT" in ddl
    assert root("DROP MASKING POLICY n", "DROP MASKING POLICY IF EXISTS n", ddl, "SHOW CREATE MASKING POLICY n") == (("n", ddl),)
    assert [row[0] for row in root("SHOW MASKING POLICIES")] == ["m", "n"]
    assert root("SHOW ROW ACCESS POLICIES FROM ~") == (("p", "ROW ACCESS", "default_catalog", root.db),)
    for body, why in {"y = 1": "1054", "x": "must return", "x = @e": "variable", "x = @@time_zone": "variable", "": "expression",
                      "max(x) = 'a'": "(?i)aggregate|group", "x IN (SELECT e FROM gone)": "gone", "true) OR (true": "1064"}.items():
        root.fails(f"ALTER ROW ACCESS POLICY p SET BODY -> {body}", why)
    root("CREATE MASKING POLICY other AS (v STRING) RETURNS STRING -> v", "ALTER TABLE t ADD ROW ACCESS POLICY p ON (entity)")
    for statement, why in {
            ddl: "already exists", "DROP ROW ACCESS POLICY p": "attached to table", "DROP ROW ACCESS POLICY m": "does not exist",
            "CREATE OR REPLACE MASKING POLICY m AS (v INT) RETURNS INT -> 0": "attached to table",
            "CREATE MASKING POLICY o AS (v INT) RETURNS STRING -> ''": "first parameter",
            "CREATE MASKING POLICY o AS () RETURNS STRING -> ''": "first parameter",
            "CREATE ROW ACCESS POLICY o AS (v INT) RETURNS INT -> v": "BOOLEAN",
            "ALTER TABLE t ADD ROW ACCESS POLICY p": "Unknown column 'x'", "ALTER TABLE t ADD ROW ACCESS POLICY p ON (k)": "type",
            "ALTER TABLE t ADD ROW ACCESS POLICY p ON (k, iban)": "takes 1",
            "ALTER TABLE t MODIFY COLUMN iban SET MASKING POLICY other": "already",
            "ALTER TABLE t MODIFY COLUMN entity SET MASKING POLICY m USING (iban)": "begin with",
            "ALTER TABLE t DROP ALL ROW ACCESS POLICIES, DROP ROW ACCESS POLICY p": "does not have",
            "CREATE MATERIALIZED VIEW v REFRESH MANUAL WITH ROW ACCESS POLICY p ON (e) AS SELECT e FROM allowed": "BASE TABLE"}.items():
        root.fails(statement, why)
    assert root.attached("t") == BOTH


@pytest.mark.parametrize(("table", "place"), [*(("u", place) for place in KINDS.values()), ("lake.~.u", "")], ids=[*KINDS, "iceberg"])
def test_create_table(root, table, place):
    create = f"CREATE TABLE {table} ({COLUMNS} WITH MASKING POLICY m COMMENT 'c') PARTITION BY k WITH ROW ACCESS POLICY p"
    root(LAKE_DATABASE)
    root.fails(f"{create} ON (k) {place}", "type")
    ddl = root(f"{create} ON (entity) {place}", f"SHOW CREATE TABLE {table}")[0][1]
    assert root.attached(table) == BOTH
    root(f"DROP TABLE {table}", ddl.replace("`u`", table), "DROP CATALOG lake", catalog(root.engine), "DROP TABLE t")
    assert root.attached(table) == BOTH
    root.fails("DROP MASKING POLICY m", r"attached to table .*\.u")
    root(f"ALTER TABLE {table} MODIFY COLUMN iban UNSET MASKING POLICY", "DROP MASKING POLICY m")
    assert root.attached(table) == BOTH[1:]


def test_privileges(root, user):
    create = "CREATE OR REPLACE ROW ACCESS POLICY {} AS (x STRING) RETURNS BOOLEAN -> {}"
    user.fails(create.format("own", "true"), "CREATE ROW ACCESS POLICY priv")
    root("GRANT CREATE ROW ACCESS POLICY ON DATABASE ~ TO ~")
    user(create.format("own", "true"))
    user.fails(create.format("spy", "x IN (SELECT e FROM allowed)"), "SELECT priv")
    for statement in (create.format("p", "true"), "ALTER MASKING POLICY m SET BODY -> v", "SHOW CREATE MASKING POLICY m",
                      "ALTER TABLE t DROP ALL ROW ACCESS POLICIES", "ALTER TABLE t ADD ROW ACCESS POLICY p ON (iban)"):
        user.fails(statement, "5203")
    assert not user("SHOW ROW ACCESS POLICIES")
    root("GRANT APPLY ON ROW ACCESS POLICY p TO ~", "GRANT ALTER ON ALL MASKING POLICIES IN DATABASE ~ TO ~")
    grants = user("SHOW GRANTS")
    assert root("DROP USER ~", "CREATE USER ~", *(row[2] for row in grants), "SHOW GRANTS FOR ~") == grants
    user("ALTER TABLE t DROP ALL ROW ACCESS POLICIES", "ALTER MASKING POLICY m SET BODY -> ''")
    user.fails("ALTER TABLE t MODIFY COLUMN iban UNSET MASKING POLICY", "APPLY")
    assert "ROW ACCESS" not in str(root("DROP ROW ACCESS POLICY p", "REVOKE ALL ON DATABASE ~ FROM ~", "SHOW GRANTS FOR ~"))
    root.fails("GRANT APPLY ON ROW ACCESS POLICY p TO ~", "does not exist")


def test_schema_changes(root):
    root.fails("ALTER TABLE t DROP COLUMN entity", "used by the row access policy")
    root.fails("ALTER TABLE t MODIFY COLUMN iban JSON", "used by the masking policy")
    root.fails("ALTER TABLE t ADD COLUMN copy STRING AS upper(iban)", "would reveal")
    root.fails("ALTER TABLE t SWAP WITH allowed", "row access policy .* Unknown column 'entity'")
    root("ALTER TABLE t MODIFY COLUMN entity VARCHAR(20)", "ALTER TABLE t DISTRIBUTED BY HASH(k) BUCKETS 2", "CREATE TABLE alike LIKE t",
         f"CREATE TABLE fresh ({COLUMNS})", "ALTER TABLE t SWAP WITH fresh", "ALTER TABLE fresh RENAME old", "DROP TABLE old",
         "RECOVER TABLE old")
    assert [root.attached(name) for name in ("t", "old", "alike")] == [BOTH] * 3
    root("ALTER TABLE old RENAME COLUMN iban TO account, RENAME COLUMN entity TO iban")
    assert root.attached("old") == ["m USING (account)", "p ON (iban)"]
    root("ALTER TABLE old DROP ALL ROW ACCESS POLICIES, MODIFY COLUMN account UNSET MASKING POLICY")
    assert root("SELECT account FROM old ORDER BY k") == (("one",), ("two",))


def test_the_database_of_a_policy(root, user):
    create = "CREATE ROW ACCESS POLICY ~b.q AS (k INT) RETURNS BOOLEAN -> k > 0"
    root("CREATE DATABASE ~a", create.replace("~b", "~a"), "ALTER TABLE t ADD ROW ACCESS POLICY ~a.q", "ALTER DATABASE ~a RENAME ~b")
    assert root.attached("t") == [*BOTH, "~b.q ON (k)"]
    root.fails("DROP DATABASE ~b", "one of its policies")
    root("BACKUP SNAPSHOT ~.~ TO r", "DROP DATABASE ~b FORCE")
    root.fails("SELECT * FROM t", "q does not exist")
    root.fails("BACKUP SNAPSHOT ~.~2 TO r", "does not exist")
    root.fails("RESTORE SNAPSHOT ~.~ FROM r", "its database does not exist")
    root("CREATE DATABASE ~b", "GRANT CREATE ROW ACCESS POLICY ON DATABASE ~b TO ~")
    user.fails(create, "ALTER priv")
    assert root("RESTORE SNAPSHOT ~.~ FROM r", "SHOW ROW ACCESS POLICIES FROM ~b")
    root.engine.sql(f"DROP DATABASE {root.db}")
    root.engine.sql(f"RECOVER DATABASE {root.db}")
    assert root("SHOW MASKING POLICIES")


@pytest.mark.parametrize("backup", ["BACKUP SNAPSHOT ~.~ TO r", "BACKUP CLUSTER SNAPSHOT ~ TO r"], ids=["database", "cluster"])
def test_restore(root, backup):
    root(backup, "ALTER TABLE t DROP ALL ROW ACCESS POLICIES", "ALTER TABLE allowed MODIFY COLUMN e SET MASKING POLICY m",
         "DROP ROW ACCESS POLICY p", "RESTORE SNAPSHOT ~ FROM r DATABASE ~ AS ~copy")
    assert root.attached("~copy.t") == [BOTH[0], "~copy.p ON (entity)"]
    assert f"`{root.db}copy`.allowed" in root("SHOW CREATE ROW ACCESS POLICY ~copy.p")[0][1]
    root("RESTORE SNAPSHOT ~.~ FROM r")
    assert (root.attached("t"), root.attached("allowed")) == (BOTH, ["m USING (e)"])


def test_cluster_restore_and_restart(root):
    root(LAKE_DATABASE, "CREATE TABLE lake.~.u AS SELECT 'FR' entity", "ALTER TABLE lake.~.u ADD ROW ACCESS POLICY p ON (entity)",
         "BACKUP CLUSTER SNAPSHOT ~ TO r")
    with Faulty(be=1, cn=1) as other:
        other.sql(repository(root.engine))
        other.sql(f"RESTORE CLUSTER SNAPSHOT {root.db} FROM r")
        other.add_catalog_keys(root.engine)  # It restarts the FE.
        restored = Books(other, root.db)
        assert (restored.attached("t"), restored.attached("lake.~.u")) == (BOTH, BOTH[1:])
        assert (restored("SELECT * FROM t"), restored("SELECT * FROM lake.~.u")) == (((1, "DE", "*"),), ())
        assert restored("SHOW CREATE MASKING POLICY m") == root("SHOW CREATE MASKING POLICY m")


def test_operations_outside_the_binder(root, user):
    root("GRANT REPOSITORY ON SYSTEM TO ~", "BACKUP SNAPSHOT ~.~ TO r ON (t)")
    statements = ["SHOW PARTITIONS FROM t", "SHOW TABLET FROM t", "BACKUP SNAPSHOT ~.~2 TO r ON (t)", "RESTORE SNAPSHOT ~.~ FROM r",
                  "ALTER TABLE t ADD COLUMN n INT AS k + 1", "ALTER TABLE t DISTRIBUTED BY HASH(k) BUCKETS 2",
                  "ALTER TABLE t DROP PARTITIONS WHERE k = 2", "INSERT OVERWRITE t VALUES (1, 'DE', '')", "TRUNCATE TABLE t"]
    for statement in statements:
        user.fails(statement, "1142")
    user.fails(f"LOAD LABEL l (DATA INFILE ('s3://roost/x') INTO TABLE t) WITH BROKER ({properties(root.engine.keys)})", "1142")
    root.fails("INSERT OVERWRITE t SELECT * FROM t", "1142")

    def load(who):
        return root.engine.stream_load(root.db, "t", "2\tDE\tmine\n", user=who.user)

    assert "row access policy" in load(user)["Message"]
    assert "row access policy" in load(root)["Message"]
    root("GRANT loader TO ~")
    assert load(user)["Status"] == "Success"
    user(*statements)


def test_exports_and_connectors(root, user):
    def scan():
        login = {"Authorization": "Basic " + base64.b64encode(f"{user.user}:".encode()).decode()}
        return call(root.engine.http_port, "POST", f"/api/{root.db}/t/_query_plan", '{"sql": "SELECT * FROM t"}', login)[2]

    access = properties(root.engine.keys)
    user(f"EXPORT TABLE t TO 's3://lake/~/out/' PROPERTIES ('column_separator' = ',') WITH BROKER ({access})")
    root.engine.wait("the export ends", lambda: "FINISHED" in user("SHOW EXPORT")[0])
    files = root.engine.s3.list_objects_v2(Bucket="lake", Prefix=f"{root.db}/out/")["Contents"]
    assert b"".join(root.engine.s3.get_object(Bucket="lake", Key=f["Key"])["Body"].read() for f in files) == b"1,DE,*\n"
    assert "policy" in scan()
    root("GRANT loader TO ~")
    assert "opaqued_query_plan" in scan()


def test_listings_do_not_depend_on_hidden_rows(root, user):
    root("CREATE MATERIALIZED VIEW v REFRESH MANUAL AS SELECT * FROM t", "GRANT SELECT ON MATERIALIZED VIEW v TO ~")
    listings = ["SHOW TABLE STATUS", "SHOW DATA", "SHOW DATA FROM t", "SHOW LOAD", "SHOW STATS META", "SHOW ANALYZE STATUS",
                "SELECT * FROM _statistics_.column_statistics", "SELECT table_rows FROM information_schema.materialized_views",
                *(f"SELECT * FROM information_schema.{name}" for name in ("tables", "partitions_meta", "be_tablets", "be_txns", "loads"))]
    before = {(who, listing): who(listing) for who in (root, user) for listing in listings}
    # Statistics are also collected in the background, and their listings differ only by times in whole seconds.
    listed = root("SELECT now()")
    root.engine.wait("the next second", lambda: root("SELECT now()") > listed)
    root("CREATE USER ~_etl DEFAULT ROLE db_admin, loader")
    assert root.engine.stream_load(root.db, "t", "3\tIT\tthree\n", user=f"{root.db}_etl")["Status"] == "Success"
    root("REFRESH MATERIALIZED VIEW v WITH SYNC MODE", "ANALYZE TABLE t", "ANALYZE TABLE v")
    assert [listing for (who, listing), rows in before.items() if (who(listing) == rows) != (who is user)] == []
    user.fails("SHOW PARTITIONS FROM v", "1142")
