"""TIME in prepared statements."""
import struct

import pytest
from pymysql.constants import COMMAND

from engine_fixture import Engine


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        e.sql("CREATE DATABASE test")
        yield e


@pytest.mark.parametrize(("text", "cell"), [("-125:06:07", struct.pack("<BBIBBB", 8, 1, 5, 5, 6, 7)),
                                            ("0:00:01.5", struct.pack("<BBIBBBI", 12, 0, 0, 0, 0, 1, 500000))], ids=["days", "fraction"])
def test_binary_protocol(engine, text, cell):
    with engine.connect() as connection:
        def exchange(command, payload, packets):
            connection._execute_command(command, payload)
            return [connection._read_packet().get_all_data() for _ in range(packets)]
        handle = exchange(COMMAND.COM_STMT_PREPARE, f"SELECT CAST('{text}' AS TIME)", 3)[0][1:5]
        assert exchange(COMMAND.COM_STMT_EXECUTE, handle + b"\0\1\0\0\0", 5)[3] == b"\0\0" + cell
