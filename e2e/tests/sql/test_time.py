"""TIME in prepared statements, and during an upgrade."""
import pathlib
import struct

import pytest
from pymysql.constants import COMMAND

import sqllogic
from engine_fixture import Engine


@pytest.fixture(scope="module")
def engine():
    with Engine(fe_conf="roost_feature_level_hold = 15") as e:
        e.sql("CREATE DATABASE test")
        yield e


def test_functions_of_earlier_workers_give_the_same_values(engine):
    case = pathlib.Path(__file__).with_name("cases") / "expressions/time.test"
    with engine.connect(database="test", conv={}, autocommit=None) as connection, connection.cursor() as cursor:
        sqllogic.run(case.name, case.read_text(), cursor, "local")


@pytest.mark.parametrize(("text", "cell"), [("-125:06:07", struct.pack("<BBIBBB", 8, 1, 5, 5, 6, 7)),
                                            ("0:00:01.5", struct.pack("<BBIBBBI", 12, 0, 0, 0, 0, 1, 500000))], ids=["days", "fraction"])
def test_binary_protocol(engine, text, cell):
    with engine.connect() as connection:
        def exchange(command, payload, packets):
            connection._execute_command(command, payload)
            return [connection._read_packet().get_all_data() for _ in range(packets)]
        handle = exchange(COMMAND.COM_STMT_PREPARE, f"SELECT CAST('{text}' AS TIME)", 3)[0][1:5]
        assert exchange(COMMAND.COM_STMT_EXECUTE, handle + b"\0\1\0\0\0", 5)[3] == b"\0\0" + cell
