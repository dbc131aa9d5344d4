"""Plants marked secrets wherever a statement accepts one, provokes errors, and searches every output and file for them."""
import base64
import contextlib
import json
import os
import pathlib
import re
import secrets

import pymysql
import pytest
from engine_fixture import REPO, free_ports
from faults_fixture import S3_PASSWORD, Faulty, call
from files_fixture import Store, columnar

MARK = "damson"  # in secrets that are wrong; S3_PASSWORD is the one that works
SECRET = f"{MARK}|{S3_PASSWORD}|roost-secret"
ROOT = {"Authorization": "Basic " + base64.b64encode(b"root:").decode()}


def new_key():
    return secrets.token_hex(32) + "\n"


@pytest.fixture
def store(tmp_path):
    (tmp_path / "key").write_text(new_key())
    with Faulty(be=1, cn=1) as e:
        e.kill("fe")
        e.fe_conf += f"audit_log_dir = {e.folder}/audit\nroost_catalog_key_file = {tmp_path}/key\n"
        e.back("fe")
        e.wait_alive()
        s = Store(e)
        s.put({"in/a.parquet": columnar("parquet", k=[1])})
        s.sql("CREATE TABLE t (k INT)")
        yield s


def holders(store, keys, name):
    """Statements that store their credentials."""
    files = f"FILES('path' = '{store.url}in/*', {keys})"
    return [f"CREATE VIEW v{name} AS SELECT (SELECT count(*) FROM {files})",
            f"CREATE MATERIALIZED VIEW m{name} REFRESH MANUAL AS SELECT * FROM {files}",
            f"SUBMIT TASK k{name} AS INSERT INTO t SELECT * FROM {files}", f"CREATE PIPE p{name} AS INSERT INTO t SELECT * FROM {files}",
            f"LOAD LABEL l{name} (DATA INFILE ('{store.url}in/a.parquet') INTO TABLE t) WITH BROKER ({keys})",
            f"EXPORT TABLE t TO '{store.url}out{name}/' WITH BROKER ({keys})",
            f"CREATE REPOSITORY r{name} WITH BROKER ON LOCATION '{store.url}r{name}' PROPERTIES ({keys})",
            f"CREATE STORAGE VOLUME s{name} TYPE = S3 LOCATIONS = ('{store.url}s{name}') PROPERTIES ({keys})",
            f"CREATE EXTERNAL CATALOG c{name} PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'hadoop', "
            f"'iceberg.catalog.warehouse' = '{store.url}c{name}', {keys})"]


def fill(store):
    for statement in [*holders(store, store.keys, ""), "CREATE TABLE far (k INT) PROPERTIES ('storage_volume' = 's')",
                      "INSERT INTO far VALUES (1)"]:
        store.sql(statement)
    store.engine.wait("the task, the pipe and the load", lambda: store.sql("SELECT count(*) FROM t") == ((3,),))


USES = ["SELECT * FROM v", "REFRESH MATERIALIZED VIEW m FORCE WITH SYNC MODE", "INSERT INTO far VALUES (1)", "SHOW SNAPSHOT ON r",
        "SHOW DATABASES FROM c"]


def files_with(store, pattern):
    """Of the nodes and of object storage; fe.conf and the S3 server's own files have the password by design."""
    found = []
    for path in (pathlib.Path(folder, name) for folder, _, names in os.walk(store.engine.folder) for name in names):
        if path.is_file() and path.name not in ("fe.conf", "s3.log") and ".minio" not in str(path):
            with contextlib.suppress(FileNotFoundError):  # a job has ended meanwhile
                if re.search(pattern.encode(), path.read_bytes()):
                    found.append(str(path))
    return found


def provoked(store):
    """Statements with marked secrets, each also with typing errors."""
    wrong = store.keys.rsplit("=", 1)[0] + f"= '{MARK}1', 'aws.s3.session_token' = '{MARK}2'"
    files, closed = f"FILES('path' = '{store.url}in/*', {wrong})", f"127.0.0.1:{free_ports(1)[0]}"
    statements = [
        *holders(store, wrong, "2"), f"SELECT * FROM {files}", f"EXPLAIN SELECT * FROM {files}", f"DESC {files}",
        f"INSERT INTO FILES('path' = '{store.url}o/', 'format' = 'csv', {wrong}) SELECT 1",
        f"SELECT 1 INTO OUTFILE '{store.url}o/' PROPERTIES ({wrong})", f"ALTER STORAGE VOLUME s SET ({wrong})",
        f"CREATE TABLE named AS SELECT (SELECT count(*) FROM FILES('path' = '{store.url}in/*', {store.keys}))",
        f"CREATE EXTERNAL CATALOG rest PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'rest', "
        f"'iceberg.catalog.uri' = 'http://u:{MARK}3@{closed}', 'iceberg.catalog.oauth2.credential' = 'id:{MARK}4')",
        f"ALTER CATALOG rest SET ('iceberg.catalog.oauth2.token' = '{MARK}5')", "SHOW DATABASES FROM rest",
        f"CREATE ROUTINE LOAD stream ON t FROM KAFKA ('kafka_broker_list' = '{closed}', 'kafka_topic' = 't', "
        "'property.security.protocol' = 'SASL_PLAINTEXT', 'property.sasl.mechanism' = 'PLAIN', "
        f"'property.sasl.username' = 'u', 'property.sasl.password' = '{MARK}6')",
        "PAUSE ROUTINE LOAD FOR stream", f"ALTER ROUTINE LOAD FOR stream FROM KAFKA ('property.sasl.password' = '{MARK}7')",
        f"CREATE USER ann IDENTIFIED BY '{MARK}8'", f"ALTER USER ann IDENTIFIED BY '{MARK}9'",
        f"SET PASSWORD FOR ann = PASSWORD('{MARK}0')",
        "PREPARE p FROM '" + f"SELECT * FROM {files}".replace("'", "''") + "'", "EXECUTE p"]
    for statement in statements:
        yield statement
        if MARK in statement:
            yield from (statement.replace("', '", "' '"), statement.replace("' = '", "' '"), statement.replace(f"'{MARK}", MARK),
                        re.sub(f"({MARK}.)'", r"\1", statement), statement.replace(" ", " WHAT ", 1), statement + " WHAT EVER")


def test_no_output_or_file_has_a_secret(store):
    engine = store.engine
    fill(store)
    shows = re.findall(r'X\(\w+, "([A-Z ]+)", SQL_SHOW_(\w+)', (REPO / "engine/parser/grammar/show.h").read_text())
    names = {"NAME": ["v", "m", "named", "s", "c", "c2", "rest", "r", "stream"], "TABLE": ["FROM v", "FROM named"]}
    leaks = []
    with engine.connect(database=store.db) as link, link.cursor() as cursor:
        def check(statement):
            try:
                cursor.execute(statement)
                shown = str((cursor.description, cursor.fetchall()))
            except pymysql.MySQLError as error:
                shown = str(error)
            leaks.extend((statement[:50], found) for found in re.findall(f".{{0,200}}(?:{SECRET})", shown))

        cursor.execute("SET enable_profile = true, query_timeout = 5")
        for statement in [*provoked(store), *USES, "SHOW WARNINGS"]:
            check(statement)
        store.sql("BACKUP CLUSTER SNAPSHOT whole TO r")
        engine.wait("the backup", lambda: store.sql("SHOW SNAPSHOT ON r"))
        for words, follows in shows:
            for operand in names.get(follows, [""]):
                check(f"SHOW {words} {operand}")
        for (table,) in engine.sql("SHOW TABLES FROM information_schema"):
            check(f"SELECT * FROM information_schema.{table}")
    assert store.sql("SHOW ROUTINE LOAD FOR stream")
    ended = json.loads(call(engine.http_port, "GET", "/api/roost/history", headers=ROOT)[2])["ended"]
    assert len(ended) > 5
    for path in ["/api/roost/ui", "/api/roost/history", "/api/roost/load", "/metrics",
                 *(f"/api/roost/profile?query_id={q['id']}" for q in ended)]:
        if re.search(SECRET, shown := call(engine.http_port, "GET", path, headers=ROOT)[2]):
            leaks.append((path, shown))
    leaks += files_with(store, f"{MARK}|{S3_PASSWORD}")
    assert not leaks, "\n".join(map(str, leaks))
    assert files_with(store, "roost-secret:")


def restart(store):
    store.engine.kill("fe")
    store.engine.back("fe")
    store.engine.wait_alive()


def test_clear_text_is_migrated_and_keys_rotate(store, tmp_path):
    engine, key_file, first, second = store.engine, tmp_path / "key", new_key(), new_key()
    key_file.unlink()
    restart(store)
    fill(store)
    store.sql(holders(store, store.keys, "dropped")[1])
    store.sql("DROP MATERIALIZED VIEW mdropped")

    def stored(pattern):
        return [path for path in files_with(store, pattern) if "/meta/" in path]

    assert stored(S3_PASSWORD)
    key_file.write_text(first)
    engine.wait("no clear text", lambda: not stored(S3_PASSWORD))
    sealed = next(found for path in stored("roost-secret")
                  for found in re.findall(r"roost-secret:\w+:[\w+/=]+", pathlib.Path(path).read_text(errors="replace")))
    with pytest.raises(pymysql.MySQLError, match="encrypted secret is not allowed"):
        store.sql(f"SELECT * FROM FILES('path' = '{store.url}in/*', {store.keys.replace(S3_PASSWORD, sealed)})")
    key_file.write_text(second + first)
    engine.wait("nothing under the first key", lambda: not stored(sealed.rsplit(":", 1)[0]))

    key_file.write_text(first)
    restart(store)
    for statement in USES:
        with pytest.raises(pymysql.MySQLError, match="Cannot decrypt"):
            store.sql(statement)
    store.sql(f"ALTER STORAGE VOLUME s SET ({store.keys})")
    assert store.sql("SELECT * FROM far") == ((1,),)
    key_file.write_text(first + second)
    restart(store)
    for statement in USES:
        store.sql(statement)


def test_an_fe_without_a_key_file_derives_the_key_from_the_token(store):
    engine = store.engine
    key_file, token_file = engine.folder / "meta/catalog.key", engine.folder / "meta/token"
    engine.fe_conf = re.sub(r"roost_catalog_key_file.*", "", engine.fe_conf)
    restart(store)
    fill(store)
    assert not [path for path in files_with(store, S3_PASSWORD) if "/meta/" in path]
    assert key_file.stat().st_mode & 0o077 == 0
    key_file.unlink()  # A second FE, and one that restores the catalog, have only the token.
    restart(store)
    store.sql(USES[0])
    engine.kill("fe")
    token_file.write_text(new_key())
    engine.back("fe")
    engine.wait_alive()
    for statement in USES:
        store.sql(statement)


@pytest.mark.long("variants")
def test_masking_neither_hides_a_valid_statement_nor_can_be_bypassed(store):
    query = "SELECT CASE WHEN 'a' = 'password_reset'THEN 1 END AS c FROM t"
    store.sql(query)
    store.sql(f"CREATE VIEW tight AS {query}")
    assert query in store.sql("SHOW CREATE VIEW tight")[0][1]
    store.sql(b"SELECT /* \xff */ k FROM t")
    assert {(query,), ("SELECT /* ? */ k FROM t",)} <= set(store.sql("SELECT stmt FROM information_schema.audit_log"))
    options = {"path": f"{store.url}in/*", "aws.s3.endpoint": store.engine.conf("fe")["aws_s3_endpoint"],
               "aws.s3.access_key": S3_PASSWORD, "aws.s3.secret_key": S3_PASSWORD}
    with pytest.raises(pymysql.MySQLError, match="must not be quoted"):
        store.sql(f"SELECT * FROM `files`('{json.dumps(options)}')")


@pytest.mark.long("variants")
def test_views_follow_the_masked_names_of_columns(store):
    """Earlier releases named a column after its expression."""
    name, ordinary = f"(SELECT count(*) FROM FILES('aws.s3.secret_key' = '{MARK}'))", "Customer's files (key accounts)"
    store.sql(f"CREATE VIEW below AS SELECT 1 AS `{name}`, 2 AS `{ordinary}`")
    store.sql("CREATE VIEW above AS SELECT * FROM below")
    restart(store)
    store.engine.wait("the new name", lambda: MARK not in str(store.sql("DESC below")))
    assert list(store.show("SELECT * FROM above")[0].items()) == [(name.replace(MARK, "******"), 1), (ordinary, 2)]
    assert MARK not in str(store.sql("SHOW CREATE VIEW above"))


def test_a_statement_cannot_hide_its_tables_from_the_audit_log(tmp_path):
    padding = " + ".join(f"(SELECT 1 AS {'n' * 900}{i})" for i in range(150))
    statements = {"slash": "SELECT 5, 'key\\', k FROM d.slash", "opened": "/*! SELECT k AS password FROM d.opened WHERE 'a.key' = 'b' */",
                  "hinted": "SELECT /*+ SET_USER_VARIABLE(@n = (SELECT max(k) FROM d.hinted WHERE 'a.key' = 'b')) */ @n",
                  "blank": f"SELECT k {' ' * 70000} FROM d.blank", "wordy": f"SELECT {padding} AS n FROM d . wordy"}
    with Faulty(be=1, s3=False, fe_conf=f"audit_log_dir = {tmp_path}") as e:
        e.sql("CREATE DATABASE d")
        for table in statements:
            e.sql(f"CREATE TABLE d.{table} (k INT)")
        for table, statement in statements.items():
            e.sql(statement, init_command=f"SET sql_dialect = '{'trino' if table == 'slash' else 'starrocks'}'")
        lines = [stmt.replace("`", "") for stmt, in e.sql("SELECT stmt FROM information_schema.audit_log") if "CREATE" not in stmt]
        assert [table for table in statements if not any(f"d.{table}" in line for line in lines)] == []


def test_no_entry_point_accepts_a_sealed_value(store):
    files = f"FILES('path' = '{store.url}in/*', {store.keys})"
    store.sql(f"CREATE VIEW v AS SELECT * FROM {files}")
    stored = {found for path in files_with(store, "roost-secret:")
              for found in re.findall(r"secret_key' = '(roost-secret:\w+:[\w+/=]+)", pathlib.Path(path).read_text(errors="replace"))}
    sealed = files.replace(S3_PASSWORD, stored.pop())

    def prepare(source):
        with store.engine.connect(database=store.db) as link:
            link._execute_command(pymysql.constants.COMMAND.COM_STMT_PREPARE, f"SELECT k FROM {source}")
            return link._read_packet().get_all_data()[5]  # the number of columns

    def hint(source):
        return store.sql(f"SELECT /*+ SET_USER_VARIABLE(@n = (SELECT max(k) FROM {source})) */ @n")[0][0]

    def load(source):
        return store.engine.stream_load(store.db, "t", "1\n", where=f"k IN (SELECT k FROM {source})")["Status"] == "Success"

    def variable(source):
        value = re.search(r"secret_key' = ('.*')", source)[1]
        return store.sql(f"SELECT k FROM {source.replace(value, '@v')}", init_command=f"SET @v = {value}")

    def name(source):
        assignment = f"SET init_connect = @`a`` IS NULL AND 1 IN (SELECT k FROM {source}) -- `"
        return store.sql("SELECT @@init_connect", init_command=assignment)[0][0]

    def works(entry, source):
        try:
            return bool(entry(source))
        except pymysql.MySQLError:
            return False

    assert store.sql("SELECT @@init_connect", init_command="SET @`a``b` = 'x', init_connect = @`a``b`") == (("x",),)
    assert works(prepare, files)
    assert works(hint, files)
    assert [entry.__name__ for entry in (prepare, hint, load, variable, name) if works(entry, sealed)] == []


@pytest.mark.long("variants")
def test_comments_and_hints_store_no_secret(store):
    files = f"FILES('path' = '{store.url}in/*', {store.keys})"
    hinted = f"SELECT /*+ SET_USER_VARIABLE(@n = (SELECT max(k) FROM {files})) */"
    heads = ["SUBMIT TASK k AS INSERT INTO t", "CREATE PIPE p AS INSERT INTO t", "CREATE VIEW v AS",
             "CREATE MATERIALIZED VIEW m REFRESH MANUAL AS"]
    for head in heads:
        store.sql(f"{head} SELECT /* FROM {files} */ k -- FROM {files}\nFROM {files}")
    assert not files_with(store, S3_PASSWORD)
    assert store.sql("SELECT * FROM v") == store.sql(f"{hinted} @n") == ((1,),)
    for head in heads:
        with pytest.raises(pymysql.MySQLError, match="hint of a stored statement"):
            store.sql(f"{re.sub(' ([a-z]) ', r' other ', head, count=1)} {hinted} k FROM {files}")
    assert not files_with(store, S3_PASSWORD)


@pytest.mark.long("variants")
def test_a_location_cannot_reveal_a_sealed_value(store):
    """A storage volume's bucket would be decrypted with its keys, and then named in errors."""
    for i in range(40):
        store.sql(f"CREATE STORAGE VOLUME s{i} TYPE = S3 LOCATIONS = ('{store.url}') "
                  f"PROPERTIES ({store.keys.replace(S3_PASSWORD, f'{MARK}{i}')}, 'enabled' = 'false')")
    stored = "".join(pathlib.Path(path).read_text(errors="replace") for path in files_with(store, "roost-secret:"))
    sealed = re.search(r'secret_key":\s*"(roost-secret:\w+:[\w+=]+)"', stored)[1]  # one without a slash

    def use():
        store.sql(f"CREATE STORAGE VOLUME s TYPE = S3 LOCATIONS = ('s3://{sealed}/x') PROPERTIES ({store.keys}, 'enabled' = 'false')")
        store.sql("ALTER STORAGE VOLUME s SET ('enabled' = 'true')")
        store.sql("CREATE TABLE far (k INT) PROPERTIES ('storage_volume' = 's')")
        store.sql("INSERT INTO far VALUES (1)")

    with pytest.raises(pymysql.MySQLError, match="encrypted secret is not allowed"):
        use()


@pytest.mark.long("variants")
def test_a_new_address_needs_the_secrets_again(store):
    store.sql("CREATE TABLE moved (k INT)")
    store.sql("CREATE EXTERNAL CATALOG moved PROPERTIES ('type' = 'iceberg', 'iceberg.catalog.type' = 'rest', "
              "'iceberg.catalog.uri' = 'http://127.0.0.1:1', 'iceberg.catalog.oauth2.credential' = 'id:one')")
    store.sql(f"CREATE STORAGE VOLUME moved TYPE = S3 LOCATIONS = ('{store.url}moved/') PROPERTIES ({store.keys})")
    store.sql("CREATE ROUTINE LOAD moved ON moved FROM KAFKA ('kafka_broker_list' = '127.0.0.1:1', 'kafka_topic' = 't', "
              "'property.security.protocol' = 'SASL_PLAINTEXT', 'property.sasl.mechanism' = 'PLAIN', "
              "'property.sasl.username' = 'u', 'property.sasl.password' = 'one')")
    store.sql("PAUSE ROUTINE LOAD FOR moved")
    for statement, secret in [("ALTER CATALOG moved SET ('iceberg.catalog.uri' = 'http://127.0.0.1:2'",
                               "iceberg.catalog.oauth2.credential"),
                              ("ALTER CATALOG moved SET ('iceberg.catalog.oauth2.server-uri' = 'http://127.0.0.1:2'",
                               "iceberg.catalog.oauth2.credential"),
                              ("ALTER ROUTINE LOAD FOR moved FROM KAFKA ('kafka_broker_list' = '127.0.0.1:2'", "property.sasl.password")]:
        with pytest.raises(pymysql.MySQLError, match=f"also set '{secret}'"):
            store.sql(f"{statement})")
        store.sql(f"{statement}, '{secret}' = 'id:two')")
    with pytest.raises(pymysql.MySQLError, match="also set .*aws.s3.secret_key"):
        store.sql("ALTER STORAGE VOLUME moved SET ('aws.s3.endpoint' = 'http://127.0.0.1:2')")
