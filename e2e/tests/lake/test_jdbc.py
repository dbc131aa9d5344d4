"""JDBC catalogs on real PostgreSQL and MariaDB servers."""

import contextlib
import datetime
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import PATIENCE, REPO, Engine, free_ports
from query_tls import certificate
from stage_faults import losing_outputs, unfinished_tasks

PASSWORD = "plum-7"
COMMON = r"""CREATE SCHEMA s;
CREATE TABLE s.items (k INT, n DECIMAL(20, 3), name VARCHAR(20), c CHAR(4), day DATE, at {instant} NULL);
INSERT INTO s.items VALUES
  (1, -0.001, 'a', 'x', '2024-02-29', '2024-07-01 23:30:00.000001'), (2, 12345678901234567.891, 'A', 'y', NULL, NULL),
  (3, 0, 'a ', '', '0001-01-01', '2024-01-01'), (4, 2.5, 'o''\', NULL, '9999-12-31', NULL), (5, NULL, '日本', NULL, NULL, NULL);
CREATE TABLE s.many AS SELECT seq k, md5(concat(seq)) h FROM {series};
CREATE TABLE s.changing (k INT);"""
both = pytest.mark.parametrize("catalog", ["pg", "my"])


def create(engine, name, uri, password=PASSWORD):
    engine.sql(f"CREATE EXTERNAL CATALOG {name} PROPERTIES ('type' = 'jdbc', 'jdbc_uri' = 'jdbc:{uri}', 'user' = 'reader', "
               f"'password' = '{password}', 'driver_url' = 'file:///absent.jar', 'driver_class' = 'a.Driver')")


def run(*argv, **options):
    done = subprocess.run(argv, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def start(stack, stop, *argv, **options):
    process = subprocess.Popen(argv, **options)
    stack.callback(process.wait, PATIENCE)
    stack.callback(process.send_signal, stop)


def postgres(stack, folder, port):
    server, client = run(REPO / "e2e/tools/unpacked", "postgresql-15", "postgresql-client-15").split()
    programs = "usr/lib/postgresql/15/bin"
    # It refuses to run as root.
    user = {"user": "nobody", "cwd": folder} if os.getuid() == 0 else {}
    shutil.copytree(f"{server}/usr", folder / "usr", symlinks=True, ignore=shutil.ignore_patterns("bitcode", "locale", "man"))
    run(folder / programs / "initdb", "-NU", "admin", "-E", "UTF8", "--no-locale", "--auth-host=scram-sha-256", folder / "pg", **user)
    start(stack, signal.SIGINT, folder / programs / "postgres", "-FD", folder / "pg", "-h127.0.0.1", f"-p{port}", "-k", folder,
          "--jit=off", "--timezone=UTC", "--datestyle=German", **user)
    return lambda sql: run(f"{client}/{programs}/psql", "-Xh", folder, f"-p{port}", "-Uadmin", "postgres", "-c", sql)


def mariadb(stack, folder, port):
    options = "--no-defaults", f"--datadir={folder}/my", "--user=root", "--innodb-log-file-size=4M"
    run("mariadb-install-db", *options, "--auth-root-authentication-method=normal", "--skip-test-db")
    start(stack, signal.SIGTERM, "/usr/sbin/mariadbd", *options, f"--socket={folder}/socket", "--bind-address=127.0.0.1", f"--port={port}",
          "--character-set-server=utf8mb4", "--default-time-zone=+03:00")
    return lambda sql: run("mysql", f"-S{folder}/socket", "-uroot", "--default-character-set=utf8mb4",
                           input=f"SET time_zone = '+00:00', sql_mode = 'NO_BACKSLASH_ESCAPES';\n{sql}")


@pytest.fixture(scope="module")
def engine():
    with contextlib.ExitStack() as stack, Engine(be=2, fe_conf="roost_everywhere_rows = 100000\n") as e:
        folder, ports = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp"))), free_ports(2)
        folder.chmod(0o777)
        e.remote = {"pg": postgres(stack, folder, ports[0]), "my": mariadb(stack, folder, ports[1])}
        e.uris = {"pg": f"postgresql://127.0.0.1:{ports[0]}/postgres", "my": f"mysql://127.0.0.1:{ports[1]}"}
        e.wait("the servers answer", lambda: all(remote("SELECT 1") for remote in e.remote.values()))
        e.remote["pg"](COMMON.format(instant="TIMESTAMPTZ", series="generate_series(1, 5000) seq")
                       + f"CREATE USER reader PASSWORD '{PASSWORD}' IN ROLE pg_read_all_data")
        e.remote["my"](COMMON.format(instant="TIMESTAMP(6)", series="s.seq_1_to_5000")
                       + f"GRANT SELECT ON s.* TO reader IDENTIFIED BY '{PASSWORD}'")
        for name, uri in e.uris.items():
            create(e, name, uri)
        e.sql("CREATE DATABASE d")
        yield e


def test_postgres_types(engine):
    engine.remote["pg"](r'''CREATE TABLE s."Ty'pes" AS SELECT true "a ""b", -32768 i, 0.1::real f, 0.1::float8 + 0.2 d,
        1.5 n, 1.25::money m, '\x00ff'::bytea || repeat('a', 99)::bytea b, '{"a": 1}'::jsonb j, ARRAY[1, 2] l,
        1e40::numeric(50) w, TIMESTAMP '1960-01-01 1:2:3.5' t;
        CREATE VIEW s.odd AS SELECT 1 / 3.0 third, 'NaN'::numeric nan, 1e20 huge, DATE 'infinity' never, DATE '0044-03-15 BC' bc''')
    assert engine.sql("SELECT * FROM pg.s.`Ty'pes` WHERE `a \"b` = true") == (
        (1, -32768, 0.1, 0.1 + 0.2, Decimal("1.5"), Decimal("1.25"), b"\0\xff" + b"a" * 99, '{"a": 1}', "{1,2}", str(10**40),
         datetime.datetime(1960, 1, 1, 1, 2, 3, 500000)),)
    for column in "third", "nan", "huge", "never", "bc":
        with pytest.raises(pymysql.Error, match=f"pg.s.odd.*column {column} does not fit"):
            engine.sql(f"SELECT {column} FROM pg.s.odd")


def test_addresses_and_nested_domains(engine):
    engine.remote["pg"]("CREATE DOMAIN amount AS numeric(9, 2); CREATE DOMAIN price AS amount; CREATE TABLE s.hosts (a inet, p price);"
                        "INSERT INTO s.hosts VALUES ('10.0.0.1', 9), ('10.0.0.0/8', 10)")
    assert engine.sql("SELECT * FROM pg.s.hosts ORDER BY p") == (("10.0.0.1", 9), ("10.0.0.0/8", 10))
    assert str(engine.sql("SELECT p FROM pg.s.hosts WHERE a = '10.0.0.1'")[0][0]) == "9.00"


def test_geometry_collections(engine):
    engine.remote["my"]("CREATE TABLE s.shapes (a MULTIPOINT, b MULTILINESTRING, c MULTIPOLYGON, d GEOMETRYCOLLECTION);"
                        "INSERT INTO s.shapes VALUES ()")
    assert engine.sql("SELECT * FROM my.s.shapes") == ((None,) * 4,)


def test_mysql_types(engine):
    engine.remote["my"]("""CREATE TABLE s.types (t BOOL, u BIGINT UNSIGNED, b BIT(9), f FLOAT, e ENUM('x'), v BLOB, z DATETIME, h TIME,
        l TEXT CHARSET latin1); INSERT INTO s.types VALUES (-128, ~0, 257, 1234567, 'x', x'00ff', 0, '-100:00:00', 'é')""")
    assert engine.sql("SELECT * FROM my.s.types WHERE z IS NULL AND l IN ('é', '日')") == (
        (-128, 2**64 - 1, 257, 1234567, "x", b"\0\xff", None, "-100:00:00", "é"),)


@both
def test_pushdown_keeps_the_meaning(engine, catalog):
    zone = {"init_command": "SET time_zone = 'Europe/Berlin'"}
    for condition, pushed, keys in [
            ("k > 1 AND k <= 3", True, [2, 3]), ("k < 1.5", False, [1]), ("n < 0 OR n = 12345678901234567.891", True, [1, 2]),
            ("name = 'a'", True, [1]), ("name < 'a'", False, [2]), ("name <> 'a'", False, [2, 3, 4, 5]), (r"name = 'o''\\'", True, [4]),
            ("name = '日本' OR k = 1", False, [1, 5]), ("c IN ('x', '') AND k % 2 = 1", True, [1, 3]), ("n IS NULL", True, [5]),
            ("day BETWEEN '0000-01-01' AND '2024-02-29'", True, [1, 3]), ("at = '2024-07-02 01:30:00.000001'", True, [1])]:
        sql = f"SELECT k FROM {catalog}.s.items WHERE {condition} ORDER BY k"
        assert [k for k, in engine.sql(sql, **zone)] == keys, condition
        assert (" WHERE " in remote_query(engine, sql)) == pushed, condition


def remote_query(engine, sql):
    return next(cell for row in engine.sql(f"EXPLAIN {sql}") for cell in row if "remote: " in str(cell)).partition("remote: ")[2]


@both
def test_limit(engine, catalog):
    table = f"{catalog}.s.many"
    assert "LIMIT 5" in remote_query(engine, f"SELECT h FROM {table} LIMIT 2, 3")
    assert [len(engine.sql(f"SELECT h FROM {table} LIMIT 2, {n}")) for n in (3, 4, 0)] == [3, 4, 0]
    for sql in "count(*) FROM %s", "k FROM %s ORDER BY k DESC", "k FROM %s WHERE k + 1 > 5000", "max(k) OVER () FROM %s":
        assert engine.sql(f"SELECT {sql % table} LIMIT 1") == ((5000,),)


def test_joins(engine):
    engine.sql("CREATE TABLE d.facts DISTRIBUTED BY HASH(g) BUCKETS 4 AS SELECT g FROM TABLE(generate_series(1, 300000)) t(g)")
    for seed in range(3):
        assert engine.sql("SELECT count(*), count(m.k) FROM d.facts JOIN pg.s.many p ON p.k = g % 10000 "
                          "LEFT JOIN my.s.many m ON m.h = p.h AND m.k <= 10",
                          init_command=f"SET roost_plan_seed = {seed}") == ((150000, 300),)
    assert engine.sql("SELECT a.k FROM pg.s.items a LEFT JOIN pg.s.items b ON b.k = a.k + 1 WHERE b.k IS NULL") == ((5,),)


@both
def test_changes_are_seen_at_once(engine, catalog):
    sql = f"SELECT count(*) n FROM {catalog}.s.changing"
    engine.sql(f"CREATE MATERIALIZED VIEW d.{catalog}_view REFRESH DEFERRED MANUAL AS {sql}")
    for rows in range(3):
        assert engine.sql(sql) == ((rows,),)
        engine.sql(f"REFRESH MATERIALIZED VIEW d.{catalog}_view WITH SYNC MODE")
        assert engine.sql(f"SELECT n FROM d.{catalog}_view") == ((rows,),)
        engine.remote[catalog]("INSERT INTO s.changing VALUES (1)")


@both
def test_metadata_and_access(engine, catalog):
    assert ("s",) in engine.sql(f"SHOW DATABASES FROM {catalog}") and ("items",) in engine.sql(f"SHOW TABLES FROM {catalog}.s")
    assert engine.sql(f"DESC {catalog}.s.items")[1][:2] == ("n", "decimal(20,3)")
    for sql in f"SHOW CREATE CATALOG {catalog}", f"EXPLAIN ANALYZE SELECT * FROM {catalog}.s.items":
        assert PASSWORD not in str(engine.sql(sql))
    engine.sql("CREATE USER IF NOT EXISTS ann")
    for sql, user, message in [("SELECT * FROM %s.s.items", "ann", "denied|exist"), ("SELECT * FROM %s.s.absent", "root", "doesn't exist"),
                               ("DROP TABLE %s.s.items", "root", "read-only"),
                               ("INSERT INTO %s.s.changing VALUES (1)", "root", "only Iceberg"),
                               (f"ALTER CATALOG %s SET ('jdbc_uri' = 'jdbc:{engine.uris[catalog]}')", "root", "password")]:
        with pytest.raises(pymysql.Error, match=message):
            engine.sql(sql % catalog, user=user)


@both
def test_failures_name_the_catalog(engine, catalog):
    uri = engine.uris[catalog]
    scheme = uri.partition(":")[0]
    with socket.create_server(("127.0.0.1", 0)) as silent:
        for name, target, password in [("closed", f"{scheme}://127.0.0.1:{free_ports(1)[0]}", PASSWORD),
                                       ("silent", f"{scheme}://127.0.0.1:{silent.getsockname()[1]}", PASSWORD),
                                       ("wrong", uri, PASSWORD + "x"), ("plain", uri + "?sslmode=require", PASSWORD),
                                       ("inline", f"{uri}?password={PASSWORD}", ""), ("other", "oracle:thin:@127.0.0.1", PASSWORD)]:
            with pytest.raises(pymysql.Error, match=catalog + name) as failure:
                create(engine, catalog + name, target, password)
                engine.sql(f"SELECT /*+ SET_VAR(query_timeout = 2) */ * FROM {catalog}{name}.s.items")
            assert PASSWORD not in str(failure.value)
    assert not any(PASSWORD in log.read_text() for log in engine.folder.glob("*.log"))


@pytest.mark.parametrize("rest", [f"&password={PASSWORD}", f";password={PASSWORD}", "?sslmode=require&sslrootcert=/ca.crt"])
def test_security_parameters_without_effect_are_rejected(engine, rest):
    with pytest.raises(pymysql.Error, match=r"must be jdbc|needs sslmode"):
        create(engine, "rejected", engine.uris["pg"] + rest)


def test_an_unknown_property_is_reported(engine):
    create(engine, "warned", engine.uris["pg"])
    with engine.connect() as link, link.cursor() as cursor:
        cursor.execute("ALTER CATALOG warned SET ('sslmode' = 'require', 'user' = 'reader')")
        assert [row[2] for row in link.show_warnings()] == ["The property 'sslmode' is accepted and ignored"]


def test_all_workers_join_the_same_snapshot(engine):
    """The estimate makes the planner distribute the join."""
    engine.remote["pg"]("CREATE VIEW s.reads AS SELECT 1 k, pg_backend_pid() pid;"
                        "CREATE TABLE s.large WITH (autovacuum_enabled = off) AS TABLE s.many;"
                        "UPDATE pg_class SET reltuples = 2e7 WHERE relname = 'large'")
    sql = ("SELECT count(*), max(pid) - min(pid) FROM (SELECT k + rank() OVER (PARTITION BY h ORDER BY k) g FROM pg.s.large) m "
           "JOIN pg.s.reads ON k = g % 2")
    assert engine.sql(sql) == ((2500, 0),)


def test_a_retry_does_not_mix_snapshots(engine):
    engine.sql("CREATE TABLE d.sales DISTRIBUTED BY HASH(g) BUCKETS 4 PROPERTIES ('replication_num' = '1') "
               "AS SELECT g FROM TABLE(generate_series(1, 400000)) t(g)")
    engine.remote["pg"]("CREATE TABLE s.rates AS SELECT k, 1 rate, 3600 pause FROM generate_series(1, 30000) k; ANALYZE s.rates")
    with ThreadPoolExecutor() as pool:
        query = pool.submit(engine.sql, "SELECT sum(rate), max(sleep(if(g = 1, pause, 0))) FROM d.sales "
                            "JOIN [broadcast] pg.s.rates ON k + 1 = g + 1")
        engine.wait("only the sleeping reader and the final task are left", lambda: unfinished_tasks(engine) == 2)
        with losing_outputs(engine):
            engine.remote["pg"]("UPDATE s.rates SET rate = 2, pause = 0")
        assert query.result()[0][0] == 60000


def test_no_login_is_sent_without_required_tls(engine):
    with socket.create_connection(engine.uris["my"].removeprefix("mysql://").split(":"), PATIENCE) as real:
        greeting = real.recv(1024)

    def connect(port):
        create(engine, "downgraded", f"mysql://127.0.0.1:{port}?sslmode=require")
        engine.sql("SHOW DATABASES FROM downgraded")

    with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(PATIENCE)
        attempt = pool.submit(connect, server.getsockname()[1])
        with server.accept()[0] as link:
            link.sendall(greeting)
            assert b"reader" not in link.recv(1024)
    assert "does not support" in str(attempt.exception())


def test_required_tls_accepts_an_unknown_certificate(engine, tmp_path):
    with Engine(be=0, fe_conf=f"ssl_keystore_location = {certificate(tmp_path)}") as other:
        create(engine, "encrypted", f"mysql://127.0.0.1:{other.query_port}?sslmode=require")
        with pytest.raises(pymysql.Error, match=r"Access denied.*reader"):
            engine.sql("SHOW DATABASES FROM encrypted")
