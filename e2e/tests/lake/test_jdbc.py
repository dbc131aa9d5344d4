"""JDBC catalogs on real PostgreSQL and MariaDB servers."""

import contextlib
import datetime
import operator
import os
import pathlib
import random
import re
import socket
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import PATIENCE, Engine, free_ports
from query_tls import certificate
from remote_servers import mariadb, mysql, postgres
from stage_faults import losing_outputs, unfinished_tasks

PASSWORD = "plum-7"
SOAK = bool(os.environ.get("ROOST_SOAK"))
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


@pytest.fixture(scope="module")
def engine():
    with contextlib.ExitStack() as stack, Engine(be=2, fe_conf="roost_everywhere_rows = 100000\n") as e:
        folder, ports = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp"))), free_ports(3)
        folder.chmod(0o777)
        e.remote = {"pg": postgres(stack, folder, ports[0]), "my": mariadb(stack, folder, ports[1])}
        e.uris = {"pg": f"postgresql://127.0.0.1:{ports[0]}/postgres", "my": f"mysql://127.0.0.1:{ports[1]}"}
        if SOAK:
            e.remote["mysql"], e.uris["mysql"] = mysql(stack, folder, ports[2]), f"mysql://127.0.0.1:{ports[2]}"
        e.wait("the servers answer", lambda: all(remote("SELECT 1") for remote in e.remote.values()))
        e.remote["pg"]("SET TimeZone = UTC;" + COMMON.format(instant="TIMESTAMPTZ", series="generate_series(1, 5000) seq")
                       + f"CREATE USER reader PASSWORD '{PASSWORD}' IN ROLE pg_read_all_data")
        e.remote["my"]("SET time_zone = '+00:00', sql_mode = 'NO_BACKSLASH_ESCAPES';\n"
                       + COMMON.format(instant="TIMESTAMP(6)", series="s.seq_1_to_5000")
                       + f"GRANT SELECT ON s.* TO reader IDENTIFIED BY '{PASSWORD}'")
        if SOAK:
            e.remote["mysql"](f"CREATE SCHEMA s; CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON s.* TO reader")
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
    assert str(engine.sql("SELECT m FROM pg.s.`Ty'pes`")[0][0]) == "1.2500"
    assert engine.sql("SELECT third FROM pg.s.odd WHERE third = 0.333333333333333333") == ((Decimal("0.333333333333333333"),),)
    for column in "nan", "huge", "never", "bc":
        with pytest.raises(pymysql.Error, match=f"pg.s.odd.*column {column} does not fit"):
            engine.sql(f"SELECT {column} FROM pg.s.odd")


def test_a_grant_does_not_cover_a_table_with_a_dollar_suffix(engine):
    engine.remote["pg"]('CREATE TABLE s.firm AS SELECT 1 k; CREATE TABLE s."firm$pay" AS SELECT 2 k')
    for user, table in ("clerk", "firm"), ("payroll", "firm$pay"):
        with engine.connect() as connection, connection.cursor() as cursor:
            for sql in (f"CREATE USER {user}", f"GRANT USAGE ON CATALOG pg TO {user}", "SET CATALOG pg",
                        f"GRANT SELECT ON TABLE s.`{table}` TO {user}"):
                cursor.execute(sql)
        assert len(engine.sql(f"SELECT k FROM pg.s.`{table}`", user=user)) == 1
        other = "firm$pay" if table == "firm" else "firm"
        with pytest.raises(pymysql.Error, match="denied"):
            engine.sql(f"SELECT k FROM pg.s.`{other}`", user=user)


VIEWS = {
    "sales$2024": "SELECT k, code, total FROM s.sales",
    "daily": "SELECT CAST(at AS DATE) AS day, sum(total) AS total FROM s.sales GROUP BY 1",
    "recent": "SELECT k, extract(HOUR FROM at) AS h FROM s.sales WHERE at >= '2024-02-01 12:00:00'",
    "escaped": r"SELECT k, code FROM s.sales WHERE code LIKE 'A\_%'",
    "sized": "SELECT k, CASE WHEN total > 50 THEN 'big' ELSE 'small' END AS size, concat(CAST(at AS DATE), '') AS shown FROM s.sales",
}


def comparable(value):
    """A cell of Roost or of the server's client, which prints dates as 31.01.2024 on PostgreSQL."""
    with contextlib.suppress(ArithmeticError):
        return str(Decimal(str(value)).normalize())
    with contextlib.suppress(ValueError):
        return str(datetime.datetime.strptime(str(value), "%d.%m.%Y").date())
    return str(value)


@pytest.mark.parametrize("catalog", ["pg", "my", *["mysql"] * SOAK])
def test_views_have_the_rows_that_the_servers_client_shows(engine, catalog):
    remote, dice = engine.remote[catalog], random.Random(72)
    codes = ["A_1", "AB1", "a_1", "é"]
    rows = [f"({k}, '{dice.choice(codes)}', {dice.randint(1, 9999) / 100}, '2024-02-0{dice.randint(1, 3)} {dice.randrange(24)}:30:00')"
            for k in range(60)]
    remote(f"CREATE TABLE s.sales (k INT, code VARCHAR(9), total DECIMAL(9, 2), at {'TIMESTAMPTZ' if catalog == 'pg' else 'TIMESTAMP'});"
           f"INSERT INTO s.sales VALUES {', '.join(rows)}")
    for name, query in VIEWS.items():
        remote("SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci;" * (catalog != "pg") + f"CREATE VIEW s.{name} AS {query}")
        shown = sorted(tuple(map(comparable, line.split("\t"))) for line in remote(f"SELECT * FROM s.{name}").splitlines())
        found = engine.sql(f"SELECT * FROM {catalog}.s.`{name}`")
        assert shown and sorted(tuple(map(comparable, row)) for row in found) == shown, name
        for i, (column, *_) in enumerate(engine.sql(f"DESC {catalog}.s.`{name}`")):
            value = dice.choice(found)[i]
            query = f"SELECT count(*) FROM {catalog}.s.`{name}` WHERE `{column}` = {pymysql.converters.escape_item(value, 'utf8')}"
            assert engine.sql(query) == ((sum(row[i] == value for row in found),),), query
    epoch = "extract(EPOCH FROM at)" if catalog == "pg" else "unix_timestamp(at)"
    seconds = sorted(int(float(line)) for line in remote(f"SELECT {epoch} FROM s.sales").splitlines())
    middle = time.strftime("%F %T", time.gmtime(seconds[30]))
    assert engine.sql(f"SELECT min(unix_timestamp(at)) FROM {catalog}.s.sales WHERE at >= '{middle}'",
                      init_command="SET time_zone = '+00:00'") == ((seconds[30],),)


def moment(dice):
    return str(datetime.datetime(1971, 1, 1) + datetime.timedelta(microseconds=dice.randrange(2 * 10**15)))


COLUMNS = {  # a type, as PostgreSQL and MySQL call it, and a random literal
    "SMALLINT": lambda dice: dice.randint(-2**15, 2**15 - 1), "BIGINT": lambda dice: dice.randint(-2**63, 2**63 - 1),
    "DECIMAL(38, 10)": lambda dice: f"{dice.randint(-10**27, 10**27)}.{dice.randrange(10**10)}",
    "DOUBLE PRECISION": lambda dice: f"{dice.random()}e{dice.randint(-30, 30)}",
    "VARCHAR(9)": lambda dice: dice.choice(["'a'", "'A'", "'a '", "''", "'%'", "'o''k'", "'日本😀'"]),
    "DATE": lambda dice: repr(moment(dice)[:10]), "TIME(6)": lambda dice: repr(moment(dice)[11:]),
    "TIMESTAMP(6)|DATETIME(6)": lambda dice: repr(moment(dice)), "TIMESTAMPTZ|TIMESTAMP(6) NULL": lambda dice: repr(moment(dice))}


def plain(value, column):
    """Without what only the client's format decides: trailing zeros, exponents and PostgreSQL's zone."""
    text = "NULL" if value is None else str(value)
    with contextlib.suppress(ArithmeticError):
        return float(Decimal(text)) if column == "DOUBLE PRECISION" else Decimal(text)
    text = re.sub(r"^(\d\d)\.(\d\d)\.(\d{4})", r"\3-\2-\1", text).removesuffix(" JST")
    return re.sub(r"^0(?=\d:)", "", text.rstrip("0").rstrip(".") if "." in text else text)


@pytest.mark.parametrize("catalog", ["pg", "my", *["mysql"] * SOAK])
def test_tables_have_the_values_that_the_servers_client_shows(engine, catalog):
    remote, dice = engine.remote[catalog], random.Random(5)
    zone = {"init_command": "SET time_zone = '" + {"pg": "Asia/Tokyo", "my": "+03:00", "mysql": "-09:00"}[catalog] + "'"}
    types = [f"c{i} {name.split('|')[0 if catalog == 'pg' else -1]}" for i, name in enumerate(COLUMNS)]
    rows = [f"({k}, {', '.join(str(value(dice)) if dice.randrange(8) else 'NULL' for value in COLUMNS.values())})" for k in range(100)]
    remote(f"CREATE TABLE s.mixed (k INT, {', '.join(types)}); INSERT INTO s.mixed VALUES {', '.join(rows)}")
    shown = remote(("\\pset null NULL\n" if catalog == "pg" else "") + "SELECT * FROM s.mixed ORDER BY k").splitlines()
    found = engine.sql(f"SELECT * FROM {catalog}.s.mixed ORDER BY k", **zone)
    assert [list(map(plain, row, ["k", *COLUMNS])) for row in found] == [
        list(map(plain, line.split("\t"), ["k", *COLUMNS])) for line in shown]
    for _ in range(60 if SOAK else 12):
        i, (op, holds) = dice.choice([1, 2, 3, 5, 6, 8, 9]), dice.choice([("=", operator.eq), ("<", operator.lt), (">=", operator.ge)])
        value = dice.choice([row[i] for row in found if row[i] is not None])
        query = f"SELECT k FROM {catalog}.s.mixed WHERE c{i - 1} {op} {pymysql.converters.escape_item(value, 'utf8')} ORDER BY k"
        assert engine.sql(query, **zone) == tuple(row[:1] for row in found if row[i] is not None and holds(row[i], value)), query


@pytest.mark.parametrize("catalog", ["pg", "my", *["mysql"] * SOAK])
def test_a_killed_query_ends_on_the_server(engine, catalog):
    remote = engine.remote[catalog]
    remote("CREATE VIEW s.slow AS SELECT " + ("1 AS k FROM pg_sleep(600)" if catalog == "pg" else "benchmark(1e12, sha2('a', 256)) AS k"))
    running = ("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'" if catalog == "pg" else
               "SELECT count(*) FROM information_schema.processlist WHERE user = 'reader' AND info LIKE '%`slow`%'")
    with ThreadPoolExecutor() as pool, engine.connect() as link:
        query = pool.submit(link.query, f"SELECT * FROM {catalog}.s.slow")
        engine.wait("it runs on the server", lambda: remote(running).strip() == "1")
        engine.sql(f"KILL QUERY {link.thread_id()}")
        assert query.exception()
    engine.wait("it has ended there", lambda: remote(running).strip() == "0")


def test_a_uuid_is_compared_without_a_cast(engine):
    one = "123e4567-e89b-12d3-a456-426614174000"
    engine.remote["pg"](f"CREATE TABLE s.ids AS SELECT '{one}'::uuid id")
    assert f""""id" = E'{one}'""" in remote_query(engine, f"SELECT * FROM pg.s.ids WHERE id = '{one}'")
    assert [len(engine.sql(f"SELECT * FROM pg.s.ids WHERE id = '{text}'")) for text in (one, one.upper(), "x")] == [1, 0, 0]


def test_sslmode_overrides_ssl(engine):
    create(engine, "overridden", engine.uris["pg"] + "?ssl=true&sslmode=prefer")
    assert ("s",) in engine.sql("SHOW DATABASES FROM overridden")


def test_addresses_and_nested_domains(engine):
    engine.remote["pg"]("CREATE DOMAIN amount AS numeric(9, 2); CREATE DOMAIN price AS amount; CREATE TABLE s.hosts (a inet, p price);"
                        "INSERT INTO s.hosts VALUES ('10.0.0.1', 9), ('10.0.0.0/8', 10)")
    assert engine.sql("SELECT * FROM pg.s.hosts ORDER BY p") == (("10.0.0.1", 9), ("10.0.0.0/8", 10))
    assert str(engine.sql("SELECT p FROM pg.s.hosts WHERE a = '10.0.0.1'")[0][0]) == "9.00"


def test_geometry_collections(engine):
    engine.remote["my"]("CREATE TABLE s.shapes (a MULTIPOINT, b MULTILINESTRING, c MULTIPOLYGON, d GEOMETRYCOLLECTION);"
                        "INSERT INTO s.shapes VALUES ()")
    assert engine.sql("SELECT * FROM my.s.shapes") == ((None,) * 4,)


@pytest.mark.parametrize("catalog", ["pg", "my"])
def test_a_time_with_a_fraction_equals_its_cast(engine, catalog):
    engine.remote[catalog]("CREATE TABLE s.times (k INT, h TIME(6)); INSERT INTO s.times VALUES (1, '10:00:00'), (2, '10:00:00.5')")
    assert engine.sql(f"SELECT k FROM {catalog}.s.times WHERE h = CAST('10:00:00.50' AS TIME)") == ((2,),)


def test_mysql_types(engine):
    engine.remote["my"]("""CREATE TABLE s.types (t BOOL, u BIGINT UNSIGNED, b BIT(9), f FLOAT, e ENUM('x'), v BLOB, z DATETIME, h TIME,
        l TEXT CHARSET latin1); INSERT INTO s.types VALUES (-128, ~0, 257, 1234567, 'x', x'00ff', 0, '-100:00:00', 'é')""")
    assert engine.sql("SELECT * FROM my.s.types WHERE z IS NULL AND l IN ('é', '日')") == (
        (-128, 2**64 - 1, 257, 1234567, "x", b"\0\xff", None, datetime.timedelta(hours=-100), "é"),)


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
