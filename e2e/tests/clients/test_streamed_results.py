"""Large results are sent while they are computed."""

import contextlib
import hashlib
import itertools
import os
import pathlib
import signal
import socket

import pyarrow
import pyarrow.flight
import pymysql
import pytest
from adbc_driver_flightsql import dbapi
from engine_fixture import free_ports
from faults_fixture import Faulty
from freezing import freeze

ROWS = 16000
ERRORS = pymysql.Error, dbapi.Error, pyarrow.ArrowException, OSError
TEXT = "concat(" + ", ".join(f"md5(concat(k, ' {c}'))" for c in range(16)) + ")"
both = pytest.mark.parametrize("protocol", ["mysql", "flight"])


def text(k):
    return "".join(hashlib.md5(f"{k} {c}".encode()).hexdigest() for c in range(16))


def pausing(seconds, last="k"):
    """8 MB, with a pause before the last block."""
    return f"SELECT {TEXT}, {last} FROM range({ROWS}) t(k) WHERE sleep(if(k = {ROWS - 1}, {seconds}, 0)) IS NOT NULL"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    port, = free_ports(1)
    conf = f"arrow_flight_port = {port}\nroost_everywhere_rows = 1\naudit_log_dir = {tmp_path_factory.mktemp('audit')}"
    with Faulty(be=2, s3=False, fe_conf=conf) as e:
        e.flight = f"grpc://127.0.0.1:{port}"
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t DISTRIBUTED BY HASH (g) BUCKETS 2 PROPERTIES ('replication_num' = '1') AS "
              f"SELECT k, greatest(k, {ROWS // 2}) g FROM range({ROWS}) t(k)")
        e.sql("ANALYZE TABLE d.t")
        yield e


@contextlib.contextmanager
def session(engine, protocol):
    """A function that runs a query and iterates over its rows as they arrive."""
    def run(sql):
        cursor.execute(sql)
        return iter(cursor.fetchone, None)

    if protocol == "mysql":
        link = engine.connect(cursorclass=pymysql.cursors.SSCursor)
    else:
        link = dbapi.connect(engine.flight, {"username": "root", "password": ""}, autocommit=True)
    with link, link.cursor() as cursor:
        try:
            yield run
        finally:
            if protocol == "mysql" and cursor._result:
                cursor._result.unbuffered_active = False  # or PyMySQL reads to the end
    engine.wait("all is freed", lambda: not tasks(engine) and not list(engine.folder.glob("be*/spill/**/*.rx")))


def tasks(engine):
    return engine.rows("SHOW PROC '/current_backend_instances'")


def signal_executors(engine, name, how):
    for children in pathlib.Path(f"/proc/{engine.processes[name].popen.pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            for pid in children.read_text().split():
                if how == signal.SIGSTOP:
                    freeze(int(pid))
                else:
                    os.kill(int(pid), how)


def smaller_tablet(engine):
    """Its node's name, and its row of SHOW TABLET."""
    tablet = min(engine.rows("SHOW TABLET FROM d.t"), key=lambda row: int(row["RowCount"]))
    return "be0" if int(tablet["BackendId"]) == int(engine.nodes("be")[0]["BackendId"]) else "be1", tablet


@pytest.mark.long("variants", cases="mysql-16000")
@pytest.mark.parametrize("protocol, count, then", [("mysql", ROWS // 2 + 6, signal.SIGCONT), ("flight", ROWS, signal.SIGCONT),
                                                   ("mysql", ROWS, signal.SIGKILL)])
def test_rows_of_one_node_arrive_before_another_has_run(engine, protocol, count, then):
    """With fewer rows, the second node's output is small enough to come in its response."""
    late, _ = smaller_tablet(engine)
    query = f"SELECT {TEXT}, k, k again FROM d.t WHERE k < {count}"
    with session(engine, protocol) as run:
        signal_executors(engine, late, signal.SIGSTOP)
        try:
            rows = run(query)
            first = next(rows)
        finally:
            signal_executors(engine, late, then)
        # The client reads nothing more, yet the query leaves the queue.
        engine.wait("its slots are free", lambda: not engine.sql("SHOW RUNNING QUERIES"))
        expected = [(text(k), k, k) for k in range(count)]
        assert sorted([first, *rows]) == sorted(expected)
        assert list(run("SELECT count(*) FROM d.t")) == [(ROWS,)]
    audit = "SELECT return_rows FROM information_schema.audit_log WHERE stmt LIKE 'SELECT concat(%'"
    assert (count,) in engine.sql(audit)


@pytest.mark.parametrize("output", ["unread", "read"])
def test_a_slow_client_keeps_only_unread_outputs(engine, output):
    """A worker drops files that get no request for an hour, and cannot finish draining while it has any."""
    late, tablet = smaller_tablet(engine)
    early = "be1" if late == "be0" else "be0"
    sent = f"SELECT value FROM information_schema.be_metrics WHERE be_id = {tablet['BackendId']} AND name LIKE '%exchange%sent%'"
    before = engine.scalar(sent)
    with engine.connect(cursorclass=pymysql.cursors.SSCursor) as link, link.cursor() as cursor:
        link._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        cursor.execute("SET net_write_timeout = 3600")
        signal_executors(engine, late, signal.SIGSTOP)
        try:
            cursor.execute(f"SELECT k, {', '.join([TEXT] * 6)} FROM d.t")
        finally:
            signal_executors(engine, late, signal.SIGCONT)
        engine.wait("it is computed", lambda: not engine.sql("SHOW RUNNING QUERIES"))
        keys = (row[0] for row in iter(cursor.fetchone, None))
        got = list(itertools.islice(keys, ROWS // 2 if output == "unread" else ROWS - int(tablet["RowCount"]) + 1))
        if output == "unread":
            assert engine.scalar(sent) > before
        else:
            engine.wait("its files are dropped", lambda: not list(engine.folder.glob(f"{early}/spill/**/*.rx")))
        assert sorted([*got, *keys]) == list(range(ROWS))


def test_calls_that_time_out_behind_a_stream_free_the_connection(engine):
    """A connection has at most 64 calls."""
    def field(number, value):
        return bytes([number << 3 | 2, len(value) & 127 | 128, len(value) >> 7]) + value

    def query(sql, timeout=None):
        command = field(1, b"type.googleapis.com/arrow.flight.protocol.sql.CommandStatementQuery") + field(2, field(1, sql.encode()))
        options = pyarrow.flight.FlightCallOptions(headers=[token], timeout=timeout)
        return client.get_flight_info(pyarrow.flight.FlightDescriptor.for_command(command), options).endpoints[0].ticket

    with pyarrow.flight.connect(engine.flight) as client:
        token = client.authenticate_basic_token("root", "")
        ticket = query(pausing(3000))
        for _ in range(80):
            with pytest.raises(pyarrow.flight.FlightError):
                query("SELECT 1", 0.05)
        rows = client.do_get(ticket, pyarrow.flight.FlightCallOptions(headers=[token]))
        assert rows.read_chunk().data[0][0].as_py() == text(0)
        rows.cancel()
    engine.wait("the query ends", lambda: not tasks(engine))


@both
def test_a_running_task_is_read_in_order(engine, protocol):
    with session(engine, protocol) as run:
        assert list(run(pausing(2))) == [(text(k), k) for k in range(ROWS)]


@both
def test_a_client_that_leaves_ends_the_query(engine, protocol):
    with session(engine, protocol) as run:
        list(run("SET query_timeout = 3600"))
        assert next(run(pausing(3000))) == (text(0), 0) and tasks(engine)


@pytest.mark.long("variants")
@both
@pytest.mark.parametrize("fault, message", [("kill", "interrupted"), ("crash", "failed after rows were sent")])
def test_a_failure_after_the_first_row_is_an_error(engine, protocol, fault, message):
    with session(engine, protocol) as run:
        (connection,), = run("SELECT connection_id()")
        rows = run(pausing(3000))
        got = list(itertools.islice(rows, 10))
        if fault == "kill":
            engine.sql(f"KILL QUERY {connection}")
        else:
            for name in "be0", "be1":
                signal_executors(engine, name, signal.SIGKILL)
        with pytest.raises(ERRORS, match=message):
            got.extend(rows)
        assert [k for _, k in got] == list(range(len(got)))
        assert list(run("SELECT count(*) FROM d.t")) == [(ROWS,)]


@pytest.mark.long("variants")
def test_a_late_overflow_is_an_error(engine):
    with pytest.raises(ERRORS, match="Overflow"):
        engine.sql(pausing(1, f"k + {2**63 - ROWS + 1}"))


@pytest.mark.long("variants")
def test_a_late_overflow_is_an_error_with_a_generic_plan_too(engine):
    query = f"SELECT {TEXT}, k + {2**63 - ROWS + 1} FROM d.t WHERE k < {{}} AND sleep(if(k = {ROWS - 1}, 1, 0)) IS NOT NULL"
    for end in (1, 2, 3):
        assert len(engine.sql(query.format(end))) == end
    with pytest.raises(ERRORS, match="Overflow"):
        engine.sql(query.format(ROWS))


def test_decimals_that_cannot_overflow_are_streamed(engine):
    amount = "CAST(k AS DECIMAL(18, 4))"
    late, _ = smaller_tablet(engine)
    with session(engine, "mysql") as run:
        signal_executors(engine, late, signal.SIGSTOP)
        try:
            rows = run(f"SELECT {TEXT}, if(k < 0, {amount}, round({amount} * CAST(2 AS DECIMAL(12, 6)), 2)) FROM d.t")
            first = next(rows)
        finally:
            signal_executors(engine, late, signal.SIGCONT)
        assert sorted(value for _, value in [first, *rows]) == list(range(0, 2 * ROWS, 2))


def test_streaming_can_be_disabled(engine):
    with session(engine, "mysql") as run:
        run("SET roost_stream_results = false, query_timeout = 2")
        with pytest.raises(pymysql.Error, match="query_timeout"):
            run(pausing(3000))
