"""Arrow Flight SQL through the ADBC driver, Arrow's JDBC driver, and pyarrow for single calls."""

import base64
import concurrent.futures
import datetime
import decimal
import signal
import socket
import subprocess
import time

import pyarrow
import pytest
import requests
from adbc_driver_flightsql import dbapi
from engine_fixture import BUILD, PATIENCE, Engine, free_ports
from issuer_fixture import Issuer
from pyarrow import flight
from query_tls import certificate
from quorum_fixture import Quorum

LARGE = "SELECT g, if(g % 3 = 0, NULL, repeat(md5(g), 8)) s FROM TABLE(generate_series(1, 300000)) t(g)"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    folder, (port,) = certificate(tmp_path_factory.mktemp("flight")), free_ports(1)
    with Engine(fe_conf=f"arrow_flight_port = {port}\nssl_keystore_location = {folder}\naudit_log_dir = {folder}/audit") as e:
        e.flight, e.ca = f"127.0.0.1:{port}", (folder / "ca.crt").read_text()
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.hidden AS SELECT 1 k")
        yield e


def connect(engine, user="root", password="", tls=False):
    options = {"adbc.flight.sql.client_option.tls_root_certs": engine.ca} if tls else {}
    return dbapi.connect(f"grpc{'+tls' * tls}://{engine.flight}", {"username": user, "password": password, **options}, autocommit=True)


def query(link, sql, *parameters):
    with link.cursor() as cursor:
        cursor.execute(sql, parameters or None)
        table = cursor.fetch_arrow_table()
    table.validate(full=True)
    return list(zip(*(column.to_pylist() for column in table.columns), strict=True))


def field(number, data):
    size = [len(data)] if len(data) < 128 else [len(data) % 128 + 128, len(data) // 128]
    return bytes([number * 8 + 2, *size]) + data


class Raw:
    def __init__(self, engine, user="root", token=None):
        self.client = flight.connect(f"grpc://{engine.flight}", generic_options=[("grpc.http2.bdp_probe", 0)])
        self.token = token or self.client.authenticate_basic_token(user, "")
        self.options = flight.FlightCallOptions(headers=[self.token])

    def run(self, sql):
        command = field(1, b"type.googleapis.com/arrow.flight.protocol.sql.CommandStatementQuery") + field(2, field(1, sql.encode()))
        return self.client.get_flight_info(flight.FlightDescriptor.for_command(command), self.options)

    def get(self, info):
        return self.client.do_get(info.endpoints[0].ticket, self.options)


def held_results(engine):
    return list(engine.folder.glob("be0/spill/exchange/*/*"))


@pytest.mark.parametrize("tls", [False, True])
def test_values_survive_a_round_trip(engine, tls):
    row = (1, True, -3, decimal.Decimal(10**30), 1.5, 0.1, decimal.Decimal("-12.34"), datetime.date(1960, 2, 29),
           datetime.datetime(1969, 1, 2, 3, 4, 5, 6), "é'\\?", b"\0\xff")
    rows = [row, (2, *[None] * 10)]
    with connect(engine, tls=tls) as link, link.cursor() as cursor:
        link.adbc_current_db_schema = "d"
        cursor.execute(f"CREATE TABLE t{tls} (k INT, b BOOLEAN, t TINYINT, l LARGEINT, f FLOAT, d DOUBLE, n DECIMAL(9, 2), "
                       "day DATE, at DATETIME, s STRING, v VARBINARY)")
        cursor.executemany(f"INSERT INTO t{tls} VALUES ({', '.join('?' * 11)})", rows)
        assert cursor.rowcount == 2
        assert query(link, f"SELECT * FROM t{tls} ORDER BY k") == rows == list(engine.sql(f"SELECT * FROM d.t{tls} ORDER BY k"))
        assert query(link, f"SELECT sum(t), NULL, [1, 2], cast(min(n) AS DECIMAL(60, 30)) FROM t{tls} WHERE s = ?", row[9]) == [
            (-3, None, "[1,2]", row[6])]
        assert query(link, f"SELECT * FROM t{tls} WHERE k = ?", 3) == []
        assert query(link, f"SELECT sec_to_time(t * 144000) FROM t{tls} ORDER BY k") == [(datetime.timedelta(hours=-120),), (None,)]
        assert cursor.adbc_execute_schema(f"SELECT sec_to_time(k) FROM t{tls}").types == [pyarrow.duration("us")]
        assert query(link, "SELECT 1, 'a', NULL, 1.50") == [(1, "a", None, decimal.Decimal("1.5"))]


def test_rows_of_parameters_share_a_commit_and_stop_at_an_invalid_one(engine):
    def transactions():
        page = requests.get(f"http://127.0.0.1:{engine.http_port}/metrics", timeout=PATIENCE).text
        return float(page.partition("\nstarrocks_fe_txn_begin ")[2].split()[0])

    rows = [(k, f"'{k}" * 200) for k in range(2000)]
    with connect(engine) as link, link.cursor() as cursor:
        cursor.execute("CREATE TABLE d.batch (k SMALLINT, s STRING)")
        before = transactions()
        cursor.executemany("INSERT INTO d.batch VALUES (?, ?)", rows)
        assert cursor.rowcount == len(rows) and transactions() - before < 20
        with pytest.raises(dbapi.Error, match="Row 3 failed"):
            cursor.executemany("INSERT INTO d.batch (k) VALUES (?)", [(2000,), (2001,), (99999,), (2003,)])
        cursor.executemany("INSERT INTO d.batch (k) VALUES (? + (SELECT max(k) FROM d.batch))", [(1,), (1,)])
        assert query(link, "SELECT * FROM d.batch ORDER BY k") == rows + [(k, None) for k in range(2000, 2004)]


@pytest.mark.parametrize("hinted", [False, True])
def test_a_filter_ratio_does_not_hide_an_invalid_row_of_parameters(engine, hinted):
    table, ratio = f"d.filtered{hinted:d}", "insert_max_filter_ratio = 0.5"
    hint = f"/*+ SET_VAR({ratio}) */" if hinted else ""
    with connect(engine) as link, link.cursor() as cursor:
        cursor.execute(f"CREATE TABLE {table} (k TINYINT)")
        if not hinted:
            cursor.execute(f"SET {ratio}")
        with pytest.raises(dbapi.Error, match="Row 2 failed"):
            cursor.executemany(f"INSERT {hint} INTO {table} VALUES (?)", [(1,), (999,), (3,)])
        assert query(link, f"SELECT k FROM {table}") == [(1,)]


def test_types_without_an_exact_arrow_type(engine):
    most = f"cast('{2**127 - 1}' AS LARGEINT)"
    with connect(engine) as link, link.cursor() as cursor:
        assert query(link, f"SELECT cast({most} AS DECIMAL(39, 0)), to_json(map{{1: ['a']}}) FROM d.hidden") == [
            (2**127 - 1, '{"1": ["a"]}')]
        cursor.execute(f"SELECT {most} FROM d.hidden")
        assert cursor.fetchall() == [(2**127 - 1,)]


def test_a_follower_serves_a_user_with_a_jwt():
    port, = free_ports(1)
    with Issuer() as issuer, Quorum(fes=1, fe_conf=issuer.conf) as e:
        e.fe_conf += f"\narrow_flight_port = {port}"
        e.flight = f"127.0.0.1:{port}"
        e.add_fe(1)
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t AS SELECT 1 k", "CREATE USER ann IDENTIFIED WITH authentication_jwt",
                    "CREATE ROLE writers", "GRANT SELECT, INSERT ON d.t TO ROLE writers", "GRANT writers TO EXTERNAL GROUP finance"):
            e.sql(sql)
        token = issuer.keys[0].token("ann", groups=["finance"])
        with connect(e, "ann", token) as link:
            query(link, "INSERT INTO d.t VALUES (2)")
            assert query(link, "SELECT current_user(), sum(k) FROM d.t") == [("'ann'@'%'", 3)]
        raw = Raw(e, token=(b"authorization", f"Bearer {token}".encode()))
        assert len(raw.get(raw.run("SELECT k FROM d.t")).read_all()) == 2
        with connect(e, "ann", issuer.keys[0].token("ann")) as link, pytest.raises(dbapi.Error, match="denied"):
            query(link, "SELECT k FROM d.t")
        for user, password in ("root", token), ("ann", issuer.keys[0].token("ann", exp=1)):
            with pytest.raises(dbapi.Error, match="UNAUTHENTICATED"):
                connect(e, user, password)
        e.wait("both FEs report", lambda: len(e.sql("SELECT DISTINCT fe_id FROM information_schema.fe_metrics")) == 2)


def test_metadata_and_queries_follow_privileges(engine):
    for sql in "CREATE USER ann IDENTIFIED BY 'p:w'", "CREATE TABLE d.shown (k INT)", "GRANT SELECT ON d.shown TO ann":
        engine.sql(sql)
    with pytest.raises(dbapi.Error, match="Access denied"):
        connect(engine, "ann", "wrong")
    with connect(engine, "ann", "p:w") as link:
        assert link.adbc_get_info()["vendor_name"] == "Roost"
        assert "VIEW" in link.adbc_get_table_types()
        catalog, = link.adbc_get_objects(db_schema_filter="d").read_all().to_pylist()
        assert [t["table_name"] for t in catalog["catalog_db_schemas"][0]["db_schema_tables"]] == ["shown"]
        assert link.adbc_get_table_schema("shown") == pyarrow.schema({"k": pyarrow.int32()})
        with pytest.raises(dbapi.Error, match="hidden"):
            query(link, "SELECT * FROM d.hidden")
        assert ("SELECT * FROM d.hidden",) in engine.sql("SELECT stmt FROM information_schema.audit_log WHERE user = 'ann'")
        engine.sql("DROP USER ann")
        with pytest.raises(dbapi.Error, match="UNAUTHENTICATED"):
            query(link, "SELECT 1")


def test_a_token_outlives_its_connection_but_not_the_password(engine):
    engine.sql("CREATE USER bob")
    first = Raw(engine, "bob")
    first.run("SET @kept = 7")
    first.client.close()
    second = Raw(engine, token=first.token)
    assert second.get(second.run("SELECT @kept k")).read_all().to_pylist() == [{"k": 7}]
    engine.sql("ALTER USER bob IDENTIFIED BY 'new'")
    for token in first.token, (b"authorization", b"Bearer flight-"), (b"other", b"header"):
        with pytest.raises(flight.FlightUnauthenticatedError):
            Raw(engine, token=token).run("SELECT 1")


def test_a_web_session_opens_no_flight_session(engine):
    token = requests.post(f"http://127.0.0.1:{engine.http_port}/api/roost/session", auth=("root", ""), timeout=PATIENCE).json()["token"]
    for header in f"Bearer {token}".encode(), b"Basic " + base64.b64encode(f":{token}".encode()):
        with pytest.raises(flight.FlightUnauthenticatedError):
            Raw(engine, token=(b"authorization", header)).run("SELECT 1")


def test_a_transaction_needs_the_token(engine):
    engine.sql("CREATE TABLE d.entries (k INT)")
    header = b"Basic " + base64.b64encode(b"root:")
    raw = Raw(engine, token=(b"authorization", header))
    raw.run("BEGIN")
    with pytest.raises(pyarrow.ArrowInvalid, match="bearer token"):
        raw.run("INSERT INTO d.entries VALUES (1)")
    with dbapi.connect(f"grpc://{engine.flight}", {"adbc.flight.sql.authorization_header": header.decode()}, autocommit=True) as link:
        for sql in "BEGIN", "INSERT INTO d.entries VALUES (2)", "COMMIT":
            query(link, sql)
    assert engine.sql("SELECT k FROM d.entries") == ((2,),)


def test_an_earlier_kill_query_has_no_effect(engine):
    with connect(engine) as link:
        engine.sql(f"KILL QUERY {query(link, 'SELECT connection_id()')[0][0]}")
        assert "VIEW" in link.adbc_get_table_types()


def test_a_session_goes_on_while_it_reads_a_result(engine):
    raw = Raw(engine)
    info = raw.run(LARGE)
    with pytest.raises(KeyError, match="Unknown ticket"):
        Raw(engine).get(info)
    stream = raw.get(info)
    assert raw.get(raw.run("SELECT k FROM d.hidden")).read_all().to_pylist() == [{"k": 1}]
    table = stream.read_all()
    table.validate(full=True)
    assert sorted(table["g"].to_pylist()) == list(range(1, 300001)) and table["s"].null_count == 100000


@pytest.mark.parametrize("how", ["disconnects", "cancels", "stalls"])
def test_an_abandoned_result_is_freed(engine, how):
    raw = Raw(engine)
    raw.run("SET net_write_timeout = 3600")  # or it would expire unfetched
    info = raw.run(LARGE)
    engine.wait("it is computed", lambda: held_results(engine))
    if how == "disconnects":
        raw.client.close()
        del raw
    elif how == "cancels":
        list(raw.client.do_action(("CancelFlightInfo", field(1, info.serialize())), raw.options))
    else:
        raw.run("SET net_write_timeout = 1")
        stream = raw.get(info)
    engine.wait("the result is freed", lambda: not held_results(engine))
    if how == "stalls":
        with pytest.raises(flight.FlightTimedOutError, match="net_write_timeout"):
            stream.read_all()


def test_a_running_query_is_cancelled(engine):
    def running():
        return any("sleep(" in (row["Info"] or "") for row in engine.rows("SHOW PROCESSLIST"))

    with connect(engine) as link, link.cursor() as cursor, concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(cursor.execute, "SELECT sleep(280) FROM d.hidden")
        engine.wait("it runs", running)
        cursor.adbc_cancel()
        assert "CANCELLED" in str(result.exception(PATIENCE))
        engine.wait("it ends", lambda: not running())
        assert query(link, "SELECT k FROM d.hidden") == [(1,)]


def test_bad_requests(engine):
    with socket.create_connection(engine.flight.split(":"), PATIENCE) as other:
        other.sendall(b"GET / HTTP/1.1\r\nHost: roost\r\n\r\n")
        assert other.makefile("rb").read() == b""
    with connect(engine) as link:
        for message, *request in (("several", "SELECT 1; SELECT 2"), ("1054.*né", "SELECT `né` FROM d.hidden"), ("one row", "SELECT ?"),
                                  ("not supported", "SELECT ?", [1]), ("1 parameters", "SELECT ?", 1, 2)):
            with pytest.raises(dbapi.Error, match=message):
                query(link, *request)


def test_jdbc(engine):
    folder = BUILD / "drivers/java"
    done = subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/java.nio=ALL-UNNAMED", "-cp",
                           f"{folder}/classes:{folder}/flight-sql-jdbc-driver-18.3.0.jar", "Flight",
                           f"jdbc:arrow-flight-sql://{engine.flight}/?useEncryption=false&database=d"],
                          capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    said = dict(line.split(": ", 1) for line in done.stdout.splitlines())
    assert "Unknown column 'nothing'" in said.pop("error")
    assert said == {"product": "Roost ` false", "catalogs": "default_catalog", "schemas": "d, information_schema", "created": "0",
                    "inserted": "2", "tables": "jdbc", "columns": "id 4, amount 3", "keys": "id", "rows": "1|1.50|2|NULL",
                    "system": "jdbc|1", "explain": "true", "bound": "1.50"}


def test_a_stopping_fe_lets_a_client_read_its_result():
    port, = free_ports(1)
    with Engine(fe_conf=f"arrow_flight_port = {port}\nmin_graceful_exit_time_second = 0") as e:
        e.flight = f"127.0.0.1:{port}"
        raw = Raw(e)
        with socket.create_connection(("127.0.0.1", port), PATIENCE) as idle, idle.makefile("rb") as frames:
            idle.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes.fromhex("000000 04 00 00000000"))
            assert frames.read(4)[3] == 4  # SETTINGS
            stream = raw.get(raw.run(LARGE))
            e.processes["fe"].popen.send_signal(signal.SIGUSR1)  # SIGTERM allows only two seconds
            e.wait("the port is closed", lambda: not accepts(port))
            assert len(stream.read_all()) == 300000
            assert frames.read().endswith(bytes.fromhex("000008 07 00 00000000 00000000 00000000"))  # GOAWAY
        assert e.processes["fe"].popen.wait(PATIENCE) == 0


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_a_column_of_untyped_nulls(engine):
    with connect(engine) as link:
        assert query(link, "SELECT NULL, g FROM TABLE(generate_series(1, 2)) t(g) ORDER BY g") == [(None, 1), (None, 2)]


def test_wide_rows_fit_the_default_message_size(engine):
    columns = ", ".join(f"CAST(g AS DECIMAL(4, 0)) c{i}" for i in range(300))
    with connect(engine) as link, link.cursor() as cursor:
        cursor.execute(f"SELECT {columns} FROM TABLE(generate_series(1, 2100)) t(g)")
        batches = list(cursor.fetch_record_batch())
    assert sum(map(len, batches)) == 2100 and max(batch.nbytes for batch in batches) < 4 << 20


def test_an_unfetched_result_expires(engine):
    with connect(engine) as link, link.cursor() as cursor:
        def late_read():
            (ticket,), _ = cursor.adbc_execute_partitions("SELECT 1")
            time.sleep(2)
            try:
                cursor.adbc_read_partition(ticket)
            except dbapi.Error as error:
                return str(error)
            return None

        cursor.execute("USE d")
        assert (link.adbc_current_catalog, link.adbc_current_db_schema) == ("default_catalog", "d")
        cursor.execute("SET net_write_timeout = 1")
        assert "Unknown ticket" in engine.wait("a result expires", late_read)


def test_a_decimal_beyond_its_precision_is_an_error(engine):
    with connect(engine) as link, pytest.raises((dbapi.Error, OSError, pyarrow.ArrowException), match="'square' is out of range"):
        query(link, f"SELECT {10**45} * {10**45} AS square")


@pytest.mark.parametrize(("formula", "amount", "kind"), [
    ("a * (round(p, 2) / 36500) * (1 + p / 100)", "9999.9999", pyarrow.decimal128(38, 28)),
    ("a * (round(p, 2) / 100) * (1 + p / 100) * p", "99999.9999", pyarrow.decimal128(38, 28)),
    ("sum(a * (round(p, 2) / 100) * (1 + p / 100))", "-9999999999999.9999", pyarrow.decimal128(38, 18)),
    ("a * (round(p, 2) / 300) * (1 + p / 100)", "9999999999999.9999", pyarrow.decimal128(38, 24)),
    ("a * (round(p, 2) / 300) * (1 + p / 700)", "9999999999999.9999", pyarrow.decimal256(76, 28)),
    ("CAST(a * (round(p, 2) / 100) * (1 + p / 100) AS DECIMAL(76, 28))", "1", pyarrow.decimal256(76, 28))])
def test_a_product_of_percentages_has_128_bits_if_they_hold_it(engine, formula, amount, kind):
    sql = (f"SELECT {formula} FROM (SELECT CAST(CASE g WHEN 5000 THEN {amount} WHEN 1 THEN NULL ELSE g % 2 END AS DECIMAL(18, 4)) a, "
           "CAST(10.000001 AS DECIMAL(9, 6)) p FROM TABLE(generate_series(1, 5000)) t(g)) s ORDER BY 1")
    with connect(engine) as link, link.cursor() as cursor:
        cursor.execute(sql)
        assert cursor.fetch_arrow_table().schema.types == [kind]
        assert query(link, sql) == list(engine.sql(sql))
        assert cursor.adbc_execute_schema(sql).types == [kind if "CAST" in formula else pyarrow.decimal128(38, 28)]


def test_a_product_that_the_fe_computes_is_described_as_it_is_sent(engine):
    sql = ("SELECT a * (round(p, 2) / 100) * (1 + p / 100) FROM (SELECT CAST(ordinal_position AS DECIMAL(18, 4)) a, "
           "CAST(3 AS DECIMAL(9, 6)) p FROM information_schema.columns WHERE table_name = 'hidden') s")
    with connect(engine) as link, link.cursor() as cursor:
        cursor.execute(sql)
        assert cursor.fetch_arrow_table().schema.types == cursor.adbc_execute_schema(sql).types == [pyarrow.decimal128(38, 28)]
