"""Database drivers as people install them: they connect, browse, bind, give all types back and read errors."""

import os
import subprocess

import pymysql
import pytest

from engine_fixture import BUILD, REPO, Engine
from issuer_fixture import Issuer
from ldap_fixture import Directory, properties
from query_tls import certificate

SOURCES = REPO / "e2e/tests/drivers"
MADE = BUILD / "drivers"
PYTHON = BUILD / "venv-drivers/bin/python"

# What each program inserts into shop.types with parameters, and must read back.
ROW = "7|1|-7|-300|-9000000000|170141183460469231731687303715884105727|1.5|2.25|-12.345|2024-02-29|2024-02-29 01:02:03.456789|" \
      "c'|ü\\%|a \"text\"|0001ff"
NULLS = "8" + "|NULL" * 14
TYPES = """CREATE TABLE shop.types (id INT NOT NULL, yes BOOLEAN, tiny TINYINT, small SMALLINT, big BIGINT, large LARGEINT, f FLOAT,
  d DOUBLE, amount DECIMAL(20,3), day DATE, at DATETIME, c CHAR(5), v VARCHAR(20), s STRING, b VARBINARY)
  DUPLICATE KEY(id) DISTRIBUTED BY HASH(id) BUCKETS 1"""


@pytest.fixture(scope="module")
def server():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE shop")
        e.sql(TYPES)
        e.sql("CREATE VIEW shop.large AS SELECT id FROM shop.types WHERE big > 1")
        yield e


@pytest.fixture
def engine(server):
    server.sql("TRUNCATE TABLE shop.types")
    return server


def run(name, *argv):
    """What the program printed, by what it says that it is."""
    done = subprocess.run([str(a) for a in argv], capture_output=True, text=True, timeout=300,
                          env={**os.environ, "LC_ALL": "C.UTF-8"})
    assert done.returncode == 0, done.stdout + done.stderr
    said = dict(line.split(": ", 1) for line in done.stdout.splitlines() if ": " in line)
    print(f"{name} {said['version']}")
    return said


def jdbc(engine, jar, url):
    folder = MADE / "java"
    return run(jar, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{folder}/classes:{folder}/{jar}.jar", "Jdbc",
               f"jdbc:{url}".replace("PORT", str(engine.query_port)), "")


def binds(said, row=ROW):
    assert said["inserted"] == "1"
    assert said["bound"] == row
    assert said["text"] == row
    assert "1054" in said["error"] and "Unknown column 'nothing'" in said["error"]


@pytest.mark.long("clients", cases=r"(?!connector-j\])")
@pytest.mark.parametrize("jar, url, boolean, large", [
    ("mysql-connector-j-26.10.0", "mysql://127.0.0.1:PORT/?sslMode=DISABLED", "-7", "-5"),
    ("mysql-connector-j-26.10.0", "mysql://127.0.0.1:PORT/?sslMode=DISABLED&useServerPrepStmts=true", "-7", "-5"),
    ("mariadb-java-client-2.7.12", "mariadb://127.0.0.1:PORT/", "-7", "1111"),
    ("mariadb-java-client-4.0.0", "mariadb://127.0.0.1:PORT/?sslMode=disable&useServerPrepStmts=true", "16", "1111"),
    *[(f"mysql-connector-{version}", "mysql://127.0.0.1:PORT/?useSSL=false&useCursorFetch=true&defaultFetchSize=2"
       "&useInformationSchema=true", *(("-6", "1111") if "5.1" in version else ("-7", "-5")))
      for version in ("java-5.1.49", "java-8.0.28", "j-8.4.0", "j-26.10.0")],
], ids=["connector-j", "connector-j-prepared", "mariadb-2", "mariadb-4", "cursor-5.1", "cursor-8.0", "cursor-8.4", "cursor-newest"])
def test_jdbc(engine, jar, url, boolean, large):
    engine.sql("CREATE TABLE shop.orders (id BIGINT NOT NULL AUTO_INCREMENT, name VARCHAR(9) NOT NULL) PRIMARY KEY(id, name)")
    try:
        said = jdbc(engine, jar, url)
        ids = [str(n) for n, in engine.sql("SELECT id FROM shop.orders ORDER BY name")]
    finally:
        engine.sql("DROP TABLE shop.orders FORCE")
    assert said["primary key"] == "id 1, name 2"
    assert said["generated"].split("|") == (ids[:1] if jar.endswith("client-4.0.0") else ids)
    assert said["interleaved"] == "800020000 22"
    binds(said)
    assert said["nulls"] == NULLS
    assert said["databases"] == "information_schema, shop"
    assert said["tables"] == "orders TABLE, types TABLE, large VIEW"
    assert said["columns"] == f"id 4, yes {boolean}, tiny -6, small 5, big -5, large {large}, f 7, d 8, amount 3, day 91, at 93, " \
                              "c 1, v 12, s 12, b -3"
    for empty in ("keys", "imported", "exported", "indexes", "procedures", "functions"):
        assert said[empty] == "", empty
    old = "-5.1." in jar or "-8." in jar
    assert said["privileges"] == ("error 1049 42000 Unknown database 'mysql' (line 1, column 56)" if old else "")
    assert said["types"] == "true"
    assert said["columns before it runs"] == "15"
    assert said["session"].startswith("true shop")


@pytest.mark.long("clients", cases="connector")
@pytest.mark.parametrize("driver", ["pymysql", "mysqlclient", "connector", "connector-pure", "odbc"])
def test_python(engine, driver):
    said = run(driver, PYTHON, SOURCES / "dbapi.py", driver, engine.query_port, "")
    # ODBC's cuts the microseconds of what it sends.
    binds(said, ROW.replace(".456789", "") if driver == "odbc" else ROW)
    assert said["nulls"] == NULLS
    if driver == "odbc":
        assert said["tables"] == "['large', 'types']" and said["keys"] == "[]" and said["kinds"] == "True"
        assert said["columns"].count("(") == 15


def test_the_dialect_of_starrocks(engine):
    engine.sql("INSERT INTO shop.types (id, s) VALUES (7, 'x')")
    said = run("starrocks", PYTHON, SOURCES / "sqlalchemy_starrocks.py", engine.query_port, "")
    assert said["databases"] == "['information_schema', 'shop']"
    assert said["tables"] == "['types']" and said["views"] == "['large']"
    assert said["columns"] == "id INTEGER, yes BOOLEAN, tiny TINYINT, small SMALLINT, big BIGINT, large LARGEINT, f FLOAT, d DOUBLE, " \
                              "amount DECIMAL(20, 3), day DATE, at DATETIME, c CHAR(5), v VARCHAR(20), s VARCHAR(65533), b VARBINARY"
    assert "('starrocks_distributed_by', 'HASH(`id`) BUCKETS 1')" in said["options"]
    assert said["indexes"] == "[]" and said["foreign"] == "[]"
    assert said["there"] == "(True, False)"
    assert said["rows"] == "[(7, 'x')]"
    assert "1054" in said["error"]


@pytest.mark.long("clients", cases="mysql")
@pytest.mark.parametrize("dialect", ["mysql+pymysql", "starrocks"])
def test_alembic(engine, dialect, tmp_path):
    engine.sql("CREATE DATABASE migrated")
    url = f"{dialect}://root@127.0.0.1:{engine.query_port}/migrated"
    try:
        said = run("alembic", PYTHON, SOURCES / "alembic_migration.py", url, tmp_path)
    finally:
        engine.sql("DROP DATABASE migrated FORCE")
    assert said["rows"] == "[('a', 3, 'first'), ('b', 4, 'first')]"
    assert said["tables"] == "['alembic_version']"


@pytest.mark.long("clients")
def test_alembic_finds_its_models_unchanged(engine):
    engine.sql("CREATE DATABASE models")
    try:
        said = run("alembic", PYTHON, SOURCES / "alembic_autogenerate.py", f"starrocks://root@127.0.0.1:{engine.query_port}/models")
    finally:
        engine.sql("DROP DATABASE models FORCE")
    del said["version"]
    assert said
    assert not any(said.values()), "\n".join(f"{model}: {found}" for model, found in said.items() if found)


def test_sqlalchemy_binary_and_time_columns(engine):
    said = run("sqlalchemy", PYTHON, SOURCES / "sqlalchemy_mysql.py", engine.query_port)
    assert said["blob"] == bytes(range(256)).hex() and "use VARCHAR" in said["time"]


@pytest.mark.parametrize("name, argv", [
    ("go-sql-driver", [MADE / "go/drivers"]),
    ("mysql2", ["node", MADE / "node/main.js"]),
    ("rust-mysql", [MADE / "rust/drivers"]),
    ("php-mysqli", ["php", SOURCES / "main.php", "mysqli"]),
    ("php-pdo", ["php", SOURCES / "main.php", "pdo"]),
])
@pytest.mark.long("clients")
def test_other_languages(engine, name, argv):
    said = run(name, *argv, engine.query_port, "")
    binds(said)
    assert said["tables"] == "large|types"


# Tools that cannot run here: what they ask when they connect and draw their tree.
TOOLS = {
    "Connector/NET (Power BI)": [
        "SELECT @@max_allowed_packet, @@character_set_client, @@character_set_connection, @@license, @@sql_mode, "
        "@@lower_case_table_names, @@autocommit;",
        "SHOW COLLATION WHERE Id IS NOT NULL", "SET character_set_results = NULL",
        "SHOW FULL TABLES FROM `shop` WHERE table_type LIKE 'BASE TABLE'", "SHOW FULL COLUMNS FROM `shop`.`types`",
        "SHOW INDEX FROM `shop`.`types`", "SELECT * FROM INFORMATION_SCHEMA.VIEWS WHERE TABLE_SCHEMA LIKE 'shop'"],
    "DBeaver": [
        "SHOW ENGINES", "SHOW CHARSET", "SHOW COLLATION", "SELECT * FROM information_schema.SCHEMATA", "SELECT DATABASE()",
        "SHOW FULL TABLES FROM `shop`", "SHOW TABLE STATUS FROM `shop`", "SHOW PRIVILEGES", "SHOW GLOBAL STATUS", "SHOW VARIABLES",
        "SELECT * FROM information_schema.COLUMNS WHERE TABLE_SCHEMA='shop' AND TABLE_NAME='types' ORDER BY ORDINAL_POSITION",
        "SELECT * FROM information_schema.STATISTICS WHERE TABLE_SCHEMA='shop' ORDER BY TABLE_NAME,INDEX_NAME,SEQ_IN_INDEX",
        "SELECT kc.CONSTRAINT_NAME,kc.TABLE_NAME,kc.COLUMN_NAME,kc.ORDINAL_POSITION FROM INFORMATION_SCHEMA.KEY_COLUMN_USAGE kc "
        "WHERE kc.TABLE_SCHEMA='shop' AND kc.REFERENCED_TABLE_NAME IS NULL ORDER BY kc.CONSTRAINT_NAME,kc.ORDINAL_POSITION",
        "SELECT * FROM information_schema.PARTITIONS WHERE TABLE_SCHEMA='shop' AND TABLE_NAME='types'",
        "SELECT * FROM information_schema.EVENTS WHERE EVENT_SCHEMA='shop'",
        "SELECT * FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA='shop' ORDER BY TRIGGER_NAME"],
    "DataGrip": [
        "select database(), schema(), left(user(),instr(concat(user(),'@'),'@')-1), @@version_comment", "select @@event_scheduler",
        "select table_name from information_schema.tables where table_schema collate utf8_general_ci = 'information_schema' "
        "and table_name collate utf8_general_ci = 'parameters'",
        "select schema_name, default_collation_name from information_schema.schemata",
        "select table_name, table_type, table_comment, engine, table_collation, create_options from information_schema.tables "
        "where table_schema = 'shop'",
        "select ordinal_position, column_name, column_type, column_default, generation_expression, table_name, column_comment, "
        "is_nullable, extra, collation_name from information_schema.columns where table_schema = 'shop' "
        "order by table_name, ordinal_position",
        "select table_name, index_name, index_comment, index_type, non_unique, column_name, sub_part, collation "
        "from information_schema.statistics where table_schema = 'shop' and index_schema = 'shop' order by index_schema, table_name",
        "select event_name, event_comment, definer, event_type = 'RECURRING' recurring, interval_value, interval_field, "
        "cast(coalesce(starts, execute_at) as char) starts, cast(ends as char) ends, status, event_definition "
        "from information_schema.events where event_schema = 'shop'",
        "select trigger_name, event_object_table, event_manipulation, action_timing, definer from information_schema.triggers "
        "where trigger_schema = 'shop'",
        "select grantee, privilege_type, is_grantable from information_schema.user_privileges"],
    "Metabase": [
        "SHOW GRANTS FOR CURRENT_USER()", "SHOW GRANTS FOR CURRENT_USER", "SHOW GRANTS"],
}


@pytest.mark.parametrize("tool", TOOLS)
def test_what_tools_ask(engine, tool):
    connection = engine.connect()
    refused = []
    with connection.cursor() as cursor:
        for statement in TOOLS[tool]:
            try:
                cursor.execute(statement)
                assert cursor.description or "SET" in statement
            except pymysql.MySQLError as error:
                refused.append((statement, error.args))
    connection.close()
    assert not refused


@pytest.mark.long("clients")
def test_a_client_without_the_old_method(engine):
    def login(password):
        return run("mysql 9", PYTHON, SOURCES / "mysql9.py", engine.query_port, password)["login"]

    assert login("") == "good"
    engine.sql("SET PASSWORD = PASSWORD('first')")
    now = "first"
    try:
        assert login("first") == "good", "sealed with the server's key"
        assert login("first") == "good", "by its digest"
        assert "Access denied" in login("second") and "Access denied" in login("")
        engine.sql("SET PASSWORD = PASSWORD('second')", password=now)
        now = "second"
        assert "Access denied" in login("first")
        assert login("second") == "good"
    finally:
        engine.sql("SET PASSWORD = ''", password=now)


@pytest.mark.long("clients")
@pytest.mark.parametrize("statement", ["CREATE USER ann IDENTIFIED WITH authentication_jwt",
                                       "CREATE SECURITY INTEGRATION sso PROPERTIES ('type' = 'authentication_jwt')"], ids=["user", "chain"])
def test_connector_j_logs_in_with_a_token(tmp_path, statement):
    with Issuer() as issuer, Engine(be=0, fe_conf=f"ssl_keystore_location = {certificate(tmp_path)}\n{issuer.conf}") as e:
        e.sql(statement)
        e.sql("ADMIN SET FRONTEND CONFIG ('authentication_chain' = 'sso')")
        (tmp_path / "token").write_text(issuer.keys[0].token("ann"))
        url = f"jdbc:mysql://127.0.0.1:{e.query_port}/?user=ann&sslMode=REQUIRED&idTokenFile={tmp_path}/token"
        for plugin in "", "&defaultAuthenticationPlugin=authentication_openid_connect_client":
            said = run("connector-j", "java", "-XX:TieredStopAtLevel=1", "-cp",
                       f"{MADE}/java/classes:{MADE}/java/mysql-connector-j-26.10.0.jar", "Token", url + plugin)
            assert said["user"] == "'ann'@'%'"


def test_drivers_log_in_with_a_directory_password(tmp_path):
    with Directory(tmp_path) as directory, Engine(be=0, fe_conf=f"ssl_keystore_location = {tmp_path}\nauthentication_chain = corp") as e:
        e.sql(f"CREATE SECURITY INTEGRATION corp PROPERTIES {properties(directory.integration())}")
        password = directory.hire("ann")["password"]
        for jar, options in [("mysql-connector-j-26.10.0", ""), ("mysql-connector-java-8.0.28", ""),
                             ("mysql-connector-j-26.10.0", "&defaultAuthenticationPlugin=mysql_clear_password"),
                             ("mariadb-java-client-4.0.0", f"&sslMode=verify-full&serverSslCert={tmp_path}/ca.crt")]:
            url = f"jdbc:{jar.split('-')[0]}://127.0.0.1:{e.query_port}/?user=ann&password={password}{options}"
            said = run(jar, "java", "-XX:TieredStopAtLevel=1", "-cp", f"{MADE}/java/classes:{MADE}/java/{jar}.jar", "Token", url)
            assert said["user"] == "'ann'@'%'"
        odbc = f"DRIVER={{MariaDB Unicode}};SERVER=127.0.0.1;PORT={e.query_port};UID=ann;PWD={password};SSLCA={tmp_path}/ca.crt"
        assert "'ann'@'%'" in subprocess.check_output(["isql", "-v", "-b", "-k", odbc], input="SELECT current_user()\n", text=True)
