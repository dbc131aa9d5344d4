"""`roost sql`, in scripts and on a terminal."""
import json
import os
import re
import select
import signal
import subprocess
import termios
from decimal import Decimal

import pytest

from cli_fixture import command, roost
from engine_fixture import PATIENCE, Engine

pytestmark = pytest.mark.quick
ENDLESS = "SELECT count(*) FROM range(100000000000000) WHERE range % 7 = 3"
ALL = "SELECT * FROM shop.items ORDER BY id"


@pytest.fixture(scope="module")
def engine():
    with Engine(worker_conf="roost_slots = 1") as e:
        e.sql("CREATE DATABASE shop")
        e.sql("CREATE TABLE shop.items (id INT, name STRING, `unit price` DECIMAL(20, 2))")
        e.sql("INSERT INTO shop.items VALUES (1, '茶,\"\n\x1b', 123456789012345678.50), (2, '', NULL)")
        yield e


def test_formats(engine):
    assert roost(engine, "sql", "-e", ALL).splitlines()[1:6] == [
        "| id | name |            unit price |",
        "+----+------+-----------------------+",
        '|  1 | 茶,"+| 123456789012345678.50 |',
        "|    | \\x1b |                       |",
        "|  2 |      |                  NULL |"]
    assert roost(engine, "sql", "--format", "csv", "-e", ALL) == 'id,name,unit price\n1,"茶,""\n\x1b",123456789012345678.50\n2,"",\n'
    assert [json.loads(line, parse_float=Decimal) for line in roost(engine, "sql", "--format", "json", "-e", ALL).splitlines()] == [
        {"id": 1, "name": '茶,"\n\x1b', "unit price": Decimal("123456789012345678.50")}, {"id": 2, "name": "", "unit price": None}]
    assert roost(engine, "sql", "--format", "json", "-e", "SELECT unhex('ff00') b") == '{"b":"0xff00"}\n'
    assert roost(engine, "sql", "-e", "SELECT 1 AS a\\G") == "-- row 1 --\na: 1\n"
    assert roost(engine, "sql", "-e", "SELECT * FROM range(2500)").count("\n") == 2504


def test_scripts_and_exit_statuses(engine, tmp_path):
    script = tmp_path / "a.sql"
    script.write_text("\ufeff-- it's; a comment\r\nSELECT ';\\'' /* ; */ AS `a;`;;\n\nSELECT *\nFROM shop.missing;\nSELECT 2 b\n# end")
    assert roost(engine, "sql", "--format", "csv", script, status=1).startswith(f"a;\n;'\n{script}:4: ERROR ")
    assert "b\n2\n" in roost(engine, "sql", "--format", "csv", "--force", stdin=script.read_bytes(), status=1)
    assert roost(engine, "sql", "--format", "csv", "-e", "SET sql_dialect = 'trino'; SELECT '\\' a; SELECT 1 b") == "a\n\\\nb\n1\n"
    assert "not closed" in roost(engine, "sql", "-e", "SELECT 'a", status=1)
    assert "No such file" in roost(engine, "sql", tmp_path / "none.sql", status=1)
    assert "unknown format" in roost(engine, "sql", "--format", "xml", status=2)
    assert "Access denied" in roost(engine, "sql", "-u", "nobody", status=3)
    with open("/dev/full", "w") as full:
        assert subprocess.run(command(engine, "sql", "-e", ALL), stdout=full, timeout=PATIENCE).returncode == 1


class Terminal:
    def __init__(self, engine, home):
        self.engine, self.seen = engine, ""
        self.fd, child = os.openpty()
        self.process = subprocess.Popen(["setsid", "--ctty", *command(engine, "sql")], stdin=child, stdout=child, stderr=child,
                                        env=os.environ | {"HOME": str(home), "TERM": "xterm"})
        os.close(child)

    def __enter__(self):
        self.expect("roost> ")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.fd)

    def expect(self, pattern):
        while not (match := re.search(pattern, self.seen, re.S)):
            assert len(self.seen) < 10000 and select.select([self.fd], [], [], PATIENCE)[0], self.seen
            self.seen += os.read(self.fd, 4096).decode(errors="replace")
        self.seen = self.seen[match.end():]

    def type(self, keys, pattern=""):
        self.engine.wait("the line editor reads", lambda: not termios.tcgetattr(self.fd)[3] & termios.ICANON)
        os.write(self.fd, keys.encode())
        self.expect(pattern)


def test_completion_and_history(engine, tmp_path):
    with Terminal(engine, tmp_path) as t:
        t.type("USE shop\n", "shop> ")
        t.type("sel\t max(unit\t), min(`unit\t)\n", "-> ")
        t.type("FROM shop.it\t;\n", r"678\.50.*1 row.*shop> ")
        t.type("CREATE USER bob IDENTIFIED BY 'plum';\n", "OK.*shop> ")
        t.type("\x04")
        assert t.process.wait(PATIENCE) == 0
    history = tmp_path / ".roost_history"
    assert "plum" not in history.read_text() and history.stat().st_mode & 0o77 == 0
    with Terminal(engine, tmp_path) as t:
        t.type("\x1b[A\n", r"678\.50")


def test_scanned_rows(engine, tmp_path):
    engine.sql("CREATE DATABASE progress")
    engine.sql("CREATE TABLE progress.t AS SELECT range AS k FROM range(100000)")
    with Terminal(engine, tmp_path) as t:
        t.type("SELECT max(md5(repeat(concat(k, 'x'), 3000))) FROM progress.t a, range(1000) b WHERE (k + range) % 2 = 0;\n",
               r"tasks done, \d+% of 100000 rows scanned")
        os.write(t.fd, b"\x03")
        t.expect("ERROR 1317.*> ")


def test_queue_position_progress_and_cancellation(engine, tmp_path):
    engine.sql("CREATE USER ann")
    with Terminal(engine, tmp_path) as t:
        t.type("SET @kept = 41;\n", "OK.*> ")
        with subprocess.Popen(command(engine, "sql", "-e", ENDLESS)) as first:
            try:
                engine.wait("the first query runs", lambda: engine.sql("SHOW QUERY PROGRESS WHERE State = 'Running'"))
                t.type(ENDLESS + ";\n", r"Queued for \d+ s, position 1 of 1")
                assert engine.sql("SHOW QUERY PROGRESS", user="ann") == ()
            finally:
                first.send_signal(signal.SIGINT)
            assert first.wait(PATIENCE) == 130
        t.expect(r"Running for \d+ s, 0 of \d+ tasks done")
        os.write(t.fd, b"\x03")
        t.expect("ERROR 1317.*> ")
        assert engine.sql("SHOW RUNNING QUERIES") == ()
        t.type("SELECT 'abandoned\n", "-> ")
        t.type("\x03", "roost> ")
        t.type("SELECT @kept + 1;\n", " 42 .*> ")
        engine.sql(f"KILL {min(row[0] for row in engine.sql('SHOW PROCESSLIST'))}")
        t.type("SELECT 1;\n", "Reconnected.*> ")
        t.type("SELECT 40 + 3;\n", " 43 ")
