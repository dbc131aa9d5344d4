"""Values on the wire: character sets, the text of doubles, and the packets that older drivers wait for."""

import random
import subprocess

import numpy
import pytest
from engine_fixture import Engine
from pymysql import converters
from pymysql.constants import CLIENT, COMMAND


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def test_latin1_is_converted_both_ways(engine):
    engine.sql("CREATE TABLE d.names (name VARCHAR(20), raw VARBINARY)")
    with engine.connect(charset="latin1") as link, link.cursor() as cursor:
        cursor.execute(b"INSERT INTO d.names VALUES ('caf\xe9 \x80', _binary'\xe9')")
        assert engine.sql("SELECT * FROM d.names") == (("café €", b"\xe9"),)
        engine.sql("INSERT INTO d.names VALUES ('日本', NULL)")
        cursor.execute("SELECT name AS `né`, raw, name = 'café €' FROM d.names ORDER BY name")
        assert cursor.fetchall() == (("café €", b"\xe9", 1), ("??", None, 0))
        assert cursor.description[0][0] == "né"
        engine.sql("CREATE DATABASE `année`")
        link.select_db("année")


def test_doubles_have_the_fewest_digits(engine):
    chance = random.Random(1)
    values = [round(chance.uniform(-1, 1) * 10 ** chance.randint(-5, 16), chance.choice((0, 2, 30))) or 1.0 for _ in range(3000)]
    engine.sql("CREATE TABLE d.reals (i INT, v FLOAT(53))")
    engine.sql("INSERT INTO d.reals VALUES " + ", ".join(f"({i}, '{v!r}')" for i, v in enumerate(values)))
    shortest = [next(text for digits in (15, 16, 17) if float(text := f"{v:.{digits}g}") == v) for v in values]
    assert [text for text, in engine.sql("SELECT v FROM d.reals ORDER BY i", conv=converters.encoders)] == shortest


def test_columns_end_with_a_packet(engine):
    """Connector/J before 9 waits for one when it asks for a cursor, whatever was negotiated."""
    with engine.connect() as link:
        assert not link.server_capabilities & CLIENT.DEPRECATE_EOF


def test_floats_have_the_fewest_digits(engine):
    chance = random.Random(2)
    values = [round(chance.uniform(-1, 1) * 10 ** chance.randint(-4, 8), chance.choice((0, 2, 30))) or 0.0 for _ in range(1000)]
    values = [float(numpy.float32(v)) for v in values + [2.0**n for n in range(-20, 55)] + [10.0**n for n in range(-5, 16)]]
    engine.sql("CREATE TABLE d.floats (i INT, f FLOAT, d DOUBLE)")
    engine.sql("INSERT INTO d.floats VALUES " + ", ".join(f"({i}, '{v!r}', '{v!r}')" for i, v in enumerate(values)))

    def shortest(v, kind, least):
        return next(text for digits in range(least, 18) if kind(text := f"{v:.{digits}g}") == v)

    assert list(engine.sql("SELECT f, d FROM d.floats ORDER BY i", conv=converters.encoders)) == [
        (shortest(v, numpy.float32, 6), shortest(v, float, 15)) for v in values]


@pytest.mark.parametrize("announced, sent, accepted", [("latin1", "utf8", True), ("latin1", "latin1", False), ("gbk", "gbk", False)])
def test_the_character_set_of_the_handshake(engine, announced, sent, accepted):
    done = subprocess.run(["mysql", "-h127.0.0.1", f"-P{engine.query_port}", "-uroot", "-N", f"--default-character-set={announced}"],
                          input="SELECT 1; SELECT hex('é')".encode(sent), capture_output=True)
    assert done.stdout.split() == ([b"1", b"C3A9"] if accepted else [b"1"])
    assert accepted or b"ERROR 1300" in done.stderr


def test_generated_keys(engine):
    engine.sql("CREATE TABLE d.counted (id BIGINT NOT NULL AUTO_INCREMENT, name STRING, note STRING) PRIMARY KEY(id)")
    with engine.connect(database="d") as link, link.cursor() as cursor:
        def last():
            cursor.execute("SELECT id, name FROM counted WHERE id = last_insert_id()")
            return cursor.fetchall()

        for name, values in ("a", "(name) VALUES ('a'), ('b')"), ("d", "VALUES (-1, 'c', ''), (NULL, 'd', '')"):
            cursor.execute(f"INSERT INTO counted {values}")
            first = cursor.lastrowid
            assert last() == ((first, name),)
        cursor.execute("INSERT INTO counted VALUES (-2, 'e', '')")
        cursor.execute("SELECT last_insert_id()")
        assert cursor.fetchall() == ((first,),)
        assert engine.sql("SELECT last_insert_id()") == ((0,),)
        cursor.execute("INSERT INTO counted (name) SELECT name FROM counted")
        first = cursor.lastrowid
        cursor.execute("SELECT id FROM counted WHERE id >= last_insert_id() ORDER BY 1")
        assert [row[0] for row in cursor] == list(range(first, first + 5))


def test_a_cursor_survives_an_earlier_kill_query(engine):
    with engine.connect() as link:
        def send(command, payload):
            link._execute_command(command, payload)
            first = link._read_packet().get_all_data()
            while not link._read_packet().is_eof_packet():
                pass
            return first

        statement = send(COMMAND.COM_STMT_PREPARE, "SELECT 'kept'")[1:5]
        send(COMMAND.COM_STMT_EXECUTE, statement + b"\1\1\0\0\0")  # with a read-only cursor
        engine.sql(f"KILL QUERY {link.thread_id()}")
        assert send(COMMAND.COM_STMT_FETCH, statement + b"\1\0\0\0").endswith(b"kept")
