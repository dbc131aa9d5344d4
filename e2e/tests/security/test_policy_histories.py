"""Protection ends only when somebody detaches it: the judge of generated DDL histories, and what it does not generate."""
import itertools
import json
import os
import uuid

import pymysql
import pytest
from lake_fixture import Lake, properties
from policy_histories import History

NUMBERS = itertools.count()
ALL, PERMITTED = ((1, "DE", 7001), (2, "FR", 7002), (3, "US", 7003)), ((1, "DE", None),)
RAW = "SELECT * FROM ~.raw"
ATTACH = "ALTER TABLE {} ADD ROW ACCESS POLICY p ON (entity, id), MODIFY COLUMN salary SET MASKING POLICY m"
DETACH = "ALTER TABLE {} DROP ALL ROW ACCESS POLICIES, MODIFY COLUMN salary UNSET MASKING POLICY"
ROW_POLICY = ("CREATE ROW ACCESS POLICY p AS (entity STRING, number INT) RETURNS BOOLEAN -> is_role_in_session('root') OR "
              "entity IN (SELECT entity FROM rights) OR EXISTS (SELECT 1 FROM rights WHERE number = 1)")
MASK = "CREATE MASKING POLICY {} AS (v INT) RETURNS INT -> CASE WHEN is_role_in_session('root') THEN v ELSE {} END"
PLACES = pytest.mark.parametrize("t", ["staff", "lake.~.staff"], ids=["local", "iceberg"])


def create_catalog(e):
    e.sql(f"CREATE EXTERNAL CATALOG lake PROPERTIES ({properties(e.keys | e.glue_keys)})")


@pytest.fixture(scope="module")
def engine():
    with Lake(be=1, cn=1) as e:
        create_catalog(e)
        e.sql(f"CREATE REPOSITORY r WITH BROKER ON LOCATION 's3://roost/saved' PROPERTIES ({properties(e.keys)})")
        e.sql("CREATE USER mia DEFAULT ROLE db_admin")
        yield e


class Payroll:
    """Runs statements in a database with the policies p and m. Its name replaces each ~."""

    def __init__(self, engine):
        self.engine, self.db = engine, f"pay{next(NUMBERS)}"
        engine.sql(f"CREATE DATABASE {self.db}")
        self("CREATE TABLE raw (id INT, entity STRING, salary INT)", f"INSERT INTO raw VALUES {str(ALL)[1:-1]}",
             "CREATE TABLE rights AS SELECT 'DE' AS entity", ROW_POLICY, MASK.format("m", "NULL"))

    def __call__(self, *statements, user="root"):
        return [self.engine.sql(s.replace("~", self.db), database=self.db, user=user) for s in statements][-1]

    def protect(self, table):
        if table.startswith("lake"):
            self("CREATE DATABASE lake.~ PROPERTIES ('location' = 's3://lake/~')")
        self(f"CREATE TABLE {table} AS {RAW}", ATTACH.format(table))

    def seen(self, table, user="mia"):
        return self(f"SELECT * FROM {table} ORDER BY id", user=user)

    def fails(self, statement, why, user="mia"):
        with pytest.raises(pymysql.MySQLError, match=why):
            self(statement, user=user)

    def references(self, columns, user="root"):
        return sorted(self(f"SELECT {columns} FROM information_schema.policy_references WHERE policy_database = '~'", user=user))


@pytest.fixture
def pay(engine):
    return Payroll(engine)


def check(pay, history, log):
    for place, relation in history.live.items():
        name, exact = ".".join(place), relation.readable and not history.reshapes
        if relation.kind != "COPY":
            assert len(pay.seen(name, "root")) == len(ALL), (name, log)
        if not relation.protected:
            continue
        try:
            rows = pay.seen(name)
        except pymysql.MySQLError as error:
            rows, code = None, error.args[0]
        if rows is None:
            assert not exact and (code == 1142 or relation.kind == "COPY"), (name, code, log)
        else:
            assert rows == PERMITTED if exact else len(rows) <= 1 and not any(s in str(rows) for s in ("700", "FR", "US")), (name, log)


@pytest.mark.long("variants", cases=r"(?![01]\])")
@pytest.mark.parametrize("seed", range(200 if os.environ.get("ROOST_SOAK") else 4))
def test_histories(pay, seed):
    log = []

    def run(statement):
        log.append(statement)
        try:
            pay(statement)
        except pymysql.MySQLError as error:
            log.append(f"-- {error}")
            return False
        return True

    def recreate_catalog():
        run("DROP CATALOG lake")
        create_catalog(pay.engine)

    pay("BACKUP SNAPSHOT ~.~ TO r ON (raw)")
    history = History(seed, pay.db, run, recreate_catalog)
    history.begin()
    for _ in range(30):
        history.step()
        check(pay, history, "\n".join(log))


@PLACES
def test_a_table_that_does_not_fit_denies_with_the_reason(pay, t):
    pay.protect(t)
    for columns, why in {"id, salary": r"policy .*\.p.*no column .?'entity", "id, entity, salary AS wage": "no column .?'salary",
                         "id, entity, 'high' AS salary": "salary.* does not have the type"}.items():
        pay(f"DROP TABLE {t}", f"CREATE TABLE {t} AS SELECT {columns} FROM raw")
        pay.fails(f"SELECT id FROM {t}", f"1142.*{why}")
        assert len(pay.seen(t, "root")) == len(ALL)
    pay(f"DROP TABLE {t}", f"CREATE TABLE {t} AS {RAW}")
    assert pay.seen(t) == PERMITTED


def test_a_script_changes_a_type_before_it_attaches_again(pay):
    pay.protect("staff")
    pay("DROP TABLE staff", f"CREATE TABLE staff AS {RAW}", "ALTER TABLE staff MODIFY COLUMN salary STRING")
    pay.fails("SELECT * FROM staff", "1142.*salary.* does not have the type")
    pay("ALTER TABLE staff MODIFY COLUMN salary BIGINT")
    assert (pay.seen("staff"), pay.seen("staff", "root")) == (PERMITTED, ALL)
    pay.fails("ALTER TABLE staff DROP COLUMN salary", "detach it first", "root")
    pay(ATTACH.format("staff"))
    pay.fails("ALTER TABLE staff MODIFY COLUMN salary DOUBLE", "detach it first", "root")


def test_a_generated_column_does_not_reveal_an_inherited_mask(pay):
    pay.protect("staff")
    pay("DROP TABLE staff", "CREATE TABLE staff (id INT, entity STRING, salary INT, monthly DOUBLE AS salary / 12)")
    pay.fails("SELECT monthly FROM staff", "monthly.* would reveal")
    assert "would reveal" in str(pay.references("coalesce(problem, '')"))


@PLACES
def test_scripts_attach_again(pay, t):
    pay.protect(t)
    pay(MASK.format("zero", 0), f"DROP TABLE {t} FORCE", f"CREATE TABLE {t} AS {RAW}", ATTACH.format(t), ATTACH.format(t))
    assert (pay.seen(t), pay.references("is_inherited")) == (PERMITTED, [("NO",)] * 2)
    pay(f"DROP TABLE {t}", f"CREATE TABLE {t} AS {RAW}", f"ALTER TABLE {t} MODIFY COLUMN salary SET MASKING POLICY zero")
    assert pay.seen(t) == ((1, "DE", 0),)
    pay(f"DROP TABLE {t}", f"CREATE TABLE {t} (id INT, region STRING, salary INT WITH MASKING POLICY m) "
        "WITH ROW ACCESS POLICY p ON (region, id)", f"INSERT INTO {t} {RAW}")
    assert pay.seen(t) == PERMITTED


@PLACES
def test_scripts_drop_a_policy_after_its_table(pay, t):
    pay.protect(t)
    pay(f"DROP TABLE {t}", f"CREATE TABLE {t} AS {RAW}", "DROP ROW ACCESS POLICY p")
    pay.fails(f"SELECT * FROM {t}", "p does not exist")
    pay(f"DROP TABLE {t}", f"CREATE TABLE {t} (id INT, entity STRING, salary INT)")
    for statement in f"SELECT * FROM {t}", f"INSERT INTO {t} {RAW}":
        pay.fails(statement, "p does not exist")
    pay(ROW_POLICY, ATTACH.format(t), f"INSERT INTO {t} {RAW}")
    assert pay.seen(t) == PERMITTED
    pay(f"DROP TABLE {t} FORCE", "DROP ROW ACCESS POLICY p", "DROP MASKING POLICY m", f"CREATE TABLE {t} AS {RAW}")
    assert pay.seen(t) == ALL


def test_a_database_is_rebuilt_with_its_policies(pay):
    pay.protect("staff")
    for statement in "DROP DATABASE ~ FORCE", "CREATE DATABASE ~", "CREATE TABLE ~.staff AS SELECT 1 AS id":
        pay.engine.sql(statement.replace("~", pay.db))
    assert (pay.seen("staff"), pay.references("1")) == (((1,),), [])


@PLACES
def test_detaching_from_a_name(pay, t):
    pay.protect(t)
    pay(f"DROP TABLE {t} FORCE")
    assert pay.references("policy_name, ref_object_name, ref_object_type") == [("m", "staff", "NAME"), ("p", "staff", "NAME")]
    pay.fails(ATTACH.format(t), "1146", "root")
    pay(DETACH.format(t), f"CREATE TABLE {t} AS {RAW}")
    assert (pay.seen(t), pay.references("1")) == (ALL, [])


def test_only_apply_lifts_an_inherited_policy(pay):
    pay.protect("staff")
    pay("CREATE USER ~", "GRANT CREATE TABLE ON DATABASE ~ TO ~", "GRANT ALL ON ALL TABLES IN DATABASE ~ TO ~", MASK.format("weak", "v"),
        "GRANT APPLY ON MASKING POLICY weak TO ~", "DROP TABLE staff")
    pay.fails(DETACH.format("staff"), "APPLY", pay.db)
    pay("CREATE TABLE staff (id INT, entity STRING, salary INT WITH MASKING POLICY weak)", user=pay.db)
    pay(f"INSERT INTO staff {RAW}")
    pay.fails("ALTER TABLE staff MODIFY COLUMN salary SET MASKING POLICY weak", "APPLY", pay.db)
    assert pay.seen("staff") == PERMITTED
    pay("ALTER MASKING POLICY weak SET BODY -> v + 1")
    pay.fails("SELECT salary FROM staff", "another mask")


def test_a_detachment_outlasts_rebuilds_by_swap(pay):
    rebuild = "DROP TABLE IF EXISTS scratch", f"CREATE TABLE scratch AS {RAW}", "ALTER TABLE staff SWAP WITH scratch"
    pay.protect("staff")
    pay(*rebuild, *rebuild[:2])
    assert pay.seen("scratch") == PERMITTED
    pay(rebuild[2], DETACH.format("staff"), *rebuild)
    assert pay.seen("staff") == ALL


def test_a_table_returns_to_its_name_as_it_was_changed(pay):
    pay.protect("staff")
    pay("ALTER TABLE staff RENAME away", "ALTER TABLE away RENAME COLUMN entity TO region", "ALTER TABLE away RENAME staff")
    assert pay.seen("staff") == PERMITTED


def test_a_view_under_a_protected_name(pay):
    pay.protect("staff")
    pay("ALTER TABLE staff RENAME staff2", "CREATE VIEW staff AS SELECT * FROM staff2")
    assert pay.seen("staff") == PERMITTED
    pay(f"CREATE OR REPLACE VIEW staff AS {RAW}")
    pay.fails("SELECT * FROM staff", "1142.*reads a table without it")
    assert pay.seen("staff", "root") == ALL
    pay(DETACH.format("staff"))
    assert pay.seen("staff") == ALL


def test_a_view_keeps_the_policies_of_a_dropped_iceberg_table(pay):
    pay.protect("lake.~.staff")
    pay("CREATE MATERIALIZED VIEW v REFRESH DEFERRED MANUAL AS SELECT * FROM lake.~.staff", "REFRESH MATERIALIZED VIEW v WITH SYNC MODE")
    for statement in "DROP TABLE lake.~.staff", "DROP MASKING POLICY m", "DROP ROW ACCESS POLICY p":
        pay(statement)
        pay.fails("SELECT * FROM v", "1356|1142")


@pytest.mark.parametrize("body", ["entity IN (SELECT entity FROM rights)", "EXISTS (SELECT 1 FROM rights r WHERE number = 1)",
                                  "(SELECT max(q.number) FROM (SELECT `Number`) q) = 1"])
def test_columns_and_parameters_stay_what_they_were(pay, body):
    pay(f"ALTER ROW ACCESS POLICY p SET BODY -> {body}")
    pay.protect("staff")
    pay("DROP TABLE rights", "CREATE TABLE rights AS SELECT 'DE' AS entity, 1 AS number")
    assert pay.seen("staff") == PERMITTED
    pay("ALTER TABLE rights RENAME COLUMN entity TO code", f"ALTER ROW ACCESS POLICY p SET BODY -> {body}", "BACKUP SNAPSHOT ~.~ TO r",
        "RESTORE SNAPSHOT ~ FROM r DATABASE ~ AS ~copy")
    for table in "staff", "~copy.staff":
        if body.startswith("entity"):
            pay.fails(f"SELECT * FROM {table}", "1142.*Unknown column .?'entity")
        else:
            assert pay.seen(table) == PERMITTED


def evolve(pay, renamed, added=None):
    """Changes the schema of lake.~.staff as another engine does."""
    s3, glue = pay.engine.s3, pay.engine.glue
    table = glue.get_table(DatabaseName=pay.db, Name="staff")["Table"]
    key = table["Parameters"]["metadata_location"].removeprefix("s3://lake/")
    metadata = json.load(s3.get_object(Bucket="lake", Key=key)["Body"])
    fields = [field | {"name": renamed.get(field["name"], field["name"])} for field in metadata["schemas"][-1]["fields"]]
    fields += [{"id": len(fields) + 1, "name": added, "required": False, "type": "long"}] if added else []
    metadata |= {"current-schema-id": len(metadata["schemas"]), "last-column-id": len(fields)}
    metadata["schemas"].append({"type": "struct", "schema-id": metadata["current-schema-id"], "fields": fields})
    key = f"{key.rpartition('/')[0]}/00099-{uuid.uuid4()}.metadata.json"
    s3.put_object(Bucket="lake", Key=key, Body=json.dumps(metadata))
    glue.update_table(DatabaseName=pay.db, TableInput={
        "Name": "staff", "TableType": table["TableType"], "StorageDescriptor": table["StorageDescriptor"],
        "Parameters": table["Parameters"] | {"metadata_location": f"s3://lake/{key}"}})
    pay("REFRESH EXTERNAL TABLE lake.~.staff")


def test_policies_follow_iceberg_field_ids(pay):
    t = "lake.~.staff"
    pay.protect(t)
    evolve(pay, {"salary": "first", "entity": "region"})
    assert pay.seen(t) == PERMITTED
    evolve(pay, {"region": "entity"}, "salary")
    pay(f"INSERT INTO {t} VALUES (4, 'DE', 7004, 7005)", ATTACH.format(t))
    evolve(pay, {"salary": "second"}, "salary")
    pay(f"INSERT INTO {t} VALUES (5, 'DE', 7006, 7007, 7008)")
    assert pay.seen(t) == tuple((k, "DE", None, None, None) for k in (1, 4, 5))
    assert pay.seen(t, "root")[-1] == (5, "DE", 7006, 7007, 7008)


def test_unsetting_a_mask_under_a_new_column_name_warns(pay):
    t = "lake.~.staff"
    pay.protect(t)
    evolve(pay, {"salary": "wage"})
    with pay.engine.connect(database=pay.db) as link:
        for column, warns, value in ("id", False, None), ("WAGE", True, None), ("salary", False, 7001):
            link.query(f"ALTER TABLE lake.{pay.db}.staff MODIFY COLUMN {column} UNSET MASKING POLICY")
            assert ["earlier name 'salary'" in message for _, _, message in link.show_warnings()] == [True] * warns
            assert pay.seen(t) == ((1, "DE", value),)


def test_listings(pay):
    pay.protect("staff")
    pay.protect("lake.~.staff")
    pay("CREATE TABLE gone LIKE staff", "CREATE TABLE known LIKE raw", "CREATE USER ~audit", "GRANT AUDIT ON SYSTEM TO ~audit",
        "CREATE USER ~", "GRANT SELECT ON staff TO ~", "GRANT SELECT ON known TO ~", "DROP TABLE gone", "DROP TABLE known")
    listing = ("SELECT ref_catalog, ref_database, ref_object_name, ref_object_type, ref_column, argument_columns "
               f"FROM information_schema.policy_references WHERE policy_database = '{pay.db}' AND policy_type = 'MASKING'")
    expected = [(catalog, pay.db, name, kind, "salary", "salary") for catalog, name, kind in (
        ("default_catalog", "gone", "NAME"), ("default_catalog", "gone", "RECYCLE BIN"), ("default_catalog", "staff", "TABLE"),
        ("lake", "staff", "TABLE"))]
    assert sorted(pay.engine.sql(listing, user=f"{pay.db}audit")) == expected
    assert list(pay.engine.sql(listing, user=pay.db)) == [expected[2]]
    assert pay("SELECT name FROM information_schema.recyclebin_catalogs", user=pay.db) == (("known",),)


def test_a_materialized_view_over_a_protected_view(pay):
    refresh = "REFRESH MATERIALIZED VIEW {} WITH SYNC MODE".format
    pay.protect("staff")
    pay("DROP TABLE staff", f"CREATE VIEW staff AS {RAW}", f"CREATE VIEW outside AS {RAW}",
        "CREATE MATERIALIZED VIEW direct REFRESH DEFERRED MANUAL AS SELECT * FROM staff",
        "CREATE MATERIALIZED VIEW nested REFRESH DEFERRED MANUAL AS SELECT * FROM outside",
        "CREATE OR REPLACE VIEW outside AS SELECT * FROM staff", refresh("direct"), refresh("nested"))
    for view in "direct", "nested":
        pay.fails(f"SELECT * FROM {view}", "1142.*reads a table without it")
        assert pay.seen(view, "root") == ALL
    pay(DETACH.format("staff"))
    assert pay.seen("direct") == ALL


@pytest.mark.parametrize("policies_first", [True, False])
def test_databases_take_turns_with_their_own_policies(pay, policies_first):
    """The script builds a database beside the live one, and exchanges them."""
    policies, table = [ROW_POLICY, MASK.format("m", "NULL")], [f"CREATE TABLE staff AS {RAW.replace('~', pay.db)}"]
    for turn in range(3):
        pay("CREATE DATABASE ~next", "CREATE TABLE ~next.rights AS SELECT 'DE' AS entity")
        for statement in (policies + table if policies_first else table + policies) + [ATTACH.format("staff")]:
            pay.engine.sql(statement, database=f"{pay.db}next")
        pay(*["ALTER DATABASE ~live RENAME ~old"] * bool(turn), "ALTER DATABASE ~next RENAME ~live")
        assert pay.seen("~live.staff") == PERMITTED
        pay("DROP DATABASE IF EXISTS ~old")


def test_a_swap_elsewhere_does_not_lift_the_policies_of_a_name(pay):
    pay.protect("staff")
    pay("CREATE DATABASE ~own", "CREATE TABLE ~own.open LIKE staff", "CREATE TABLE ~own.staff LIKE raw",
        "ALTER TABLE ~own.open SWAP WITH staff", "DROP TABLE staff", "CREATE TABLE staff LIKE ~own.staff", "CREATE TABLE open LIKE raw",
        "DROP TABLE staff", user="mia")
    pay(f"CREATE TABLE staff AS {RAW}")
    assert pay.seen("staff") == PERMITTED


def test_dropping_a_policy_does_not_open_a_table_that_cannot_be_read(pay):
    s3, glue, t = pay.engine.s3, pay.engine.glue, "lake.~.staff"
    pay.protect(t)
    table = glue.get_table(DatabaseName=pay.db, Name="staff")["Table"]
    file = {"Bucket": "lake", "Key": table["Parameters"]["metadata_location"].removeprefix("s3://lake/")}
    metadata = s3.get_object(**file)["Body"].read()
    pay(f"DROP TABLE {t}")
    s3.put_object(**file, Body=b"damaged")
    glue.create_table(DatabaseName=pay.db, TableInput={key: table[key] for key in ("Name", "TableType", "StorageDescriptor", "Parameters")})
    pay("DROP ROW ACCESS POLICY p")
    s3.put_object(**file, Body=metadata)
    pay.fails(f"SELECT * FROM {t}", "p does not exist")


def test_policies_follow_the_identity_of_an_iceberg_table(pay):
    e = pay.engine
    pay(f"CREATE EXTERNAL CATALOG ~ PROPERTIES ({properties(e.keys | e.glue_keys)})")
    pay.protect("lake.~.staff")
    pay(DETACH.format("lake.~.staff"))
    assert [pay.seen("~.~.staff") for _ in range(3)] == [ALL] * 3
    pay(ATTACH.format("lake.~.staff"))
    assert pay.seen("~.~.staff") == PERMITTED
    table = e.glue.get_table(DatabaseName=pay.db, Name="staff")["Table"]
    kept = {key: table[key] for key in ("TableType", "Parameters", "StorageDescriptor")}
    e.glue.create_table(DatabaseName=pay.db, TableInput=kept | {"Name": "moved"})
    e.glue.delete_table(DatabaseName=pay.db, Name="staff")
    pay("CREATE MATERIALIZED VIEW copy REFRESH DEFERRED MANUAL AS SELECT * FROM lake.~.moved",
        "REFRESH MATERIALIZED VIEW copy WITH SYNC MODE")
    assert pay.seen("lake.~.moved") == pay.seen("copy") == PERMITTED and pay.seen("copy", "root") == ALL
    for statement in f"INSERT OVERWRITE lake.~.moved {RAW}", f"INSERT INTO lake.~.moved {RAW}", "SELECT * FROM lake.~.`moved$files`":
        pay.fails(statement, "1142")
    files = f"FILES('path' = '{table['StorageDescriptor']['Location']}/data/*', 'format' = 'parquet', {properties(e.keys)})"
    pay.fails(f"SELECT * FROM {files}", "1142.*read the files")
    assert pay.seen(files, "root") == ALL
    pay("DELETE FROM lake.~.moved WHERE true", user="mia")
    pay(DETACH.format("lake.~.staff"))
    assert pay.seen("lake.~.moved") == ALL[1:]


def test_a_table_that_roost_renames_is_detached_under_its_new_name(pay):
    pay.protect("lake.~.staff")
    pay("ALTER TABLE lake.~.staff RENAME moved", DETACH.format("lake.~.moved"))
    assert pay.seen("lake.~.moved") == ALL


@PLACES
def test_the_temporary_tables_of_dbt_follow_their_model(pay, t):
    pay.protect(t)
    pay(DETACH.format(t), f"CREATE TABLE {t}__dbt_backup AS {RAW}", ATTACH.format(t), f"CREATE TABLE {t}__dbt_tmp AS {RAW}")
    assert pay.seen(f"{t}__dbt_backup") == pay.seen(f"{t}__dbt_tmp") == PERMITTED
    pay(f"DROP TABLE {t}__dbt_tmp", DETACH.format(t), f"CREATE TABLE {t}__dbt_tmp AS {RAW}")
    assert pay.seen(f"{t}__dbt_tmp") == ALL
    pay(ATTACH.format(t), f"DROP TABLE {t}", f"CREATE TABLE {t}__dbt_other AS {RAW}")
    assert pay.seen(f"{t}__dbt_other") == PERMITTED


@pytest.mark.parametrize("name", ["staff", "staff__dbt_tmp"])
def test_a_new_table_is_protected_under_a_second_catalog(pay, name):
    e = pay.engine
    pay.protect("lake.~.staff")
    pay(f"CREATE EXTERNAL CATALOG ~_same PROPERTIES ({properties(e.keys | e.glue_keys)})",
        "CREATE EXTERNAL CATALOG ~_other PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
        f"'iceberg.catalog.warehouse' = 's3://lake/~_other', {properties(e.keys)})", "CREATE DATABASE ~_other.~",
        f"DROP TABLE IF EXISTS ~_same.~.{name}", *(f"CREATE TABLE ~_{catalog}.~.{name} AS {RAW}" for catalog in ("same", "other")))
    assert pay.seen(f"~_same.~.{name}") == PERMITTED
    assert pay.seen(f"~_same.~.{name}", "root") == pay.seen(f"~_other.~.{name}") == ALL


@pytest.mark.parametrize("name", ["staff", "staff__dbt_tmp"])
@pytest.mark.parametrize("catalog", ["lake", "~"])
def test_a_new_table_is_protected_in_its_files_and_after_a_rename(pay, catalog, name):
    e, folder = pay.engine, f"s3://lake/{pay.db}_new"
    pay.protect("lake.~.staff")
    pay(f"CREATE EXTERNAL CATALOG ~ PROPERTIES ({properties(e.keys | e.glue_keys)})", f"DROP TABLE IF EXISTS {catalog}.~.{name}",
        f"CREATE TABLE {catalog}.~.{name} PROPERTIES ('location' = '{folder}/table', 'write.data.path' = '{folder}/d/t/files') AS {RAW}",
        f"CREATE EXTERNAL CATALOG ~_above PROPERTIES ('type' = 'hive', 'hive.metastore.type' = 'folder', 'warehouse' = '{folder}', "
        f"{properties(e.keys)})")
    pay.fails(f"SELECT * FROM FILES('path' = '{folder}/d/t/files/*', 'format' = 'parquet', {properties(e.keys)})", "1142.*read the files")
    assert pay.seen("~_above.d.t") == PERMITTED
    pay(f"ALTER TABLE {catalog}.~.{name} RENAME kept")
    assert pay.seen("lake.~.kept") == PERMITTED


def test_an_iceberg_model_keeps_its_grants_when_dbt_rebuilds_it(pay):
    pay.protect("lake.~.model")
    pay(DETACH.format("lake.~.model"), "CREATE USER ~", "GRANT USAGE ON CATALOG lake TO ~")
    pay.engine.sql(f"GRANT SELECT ON TABLE model TO {pay.db}", database=f"lake.{pay.db}")
    pay(f"CREATE TABLE lake.~.model__dbt_tmp AS {RAW}", "ALTER TABLE lake.~.model RENAME model__dbt_backup",
        "ALTER TABLE lake.~.model__dbt_tmp RENAME model")
    assert pay.engine.sql(f"SELECT count(*) FROM lake.{pay.db}.model", user=pay.db) == ((len(ALL),),)
    assert "dbt_backup" not in str(pay.engine.sql(f"SHOW GRANTS FOR {pay.db}"))
