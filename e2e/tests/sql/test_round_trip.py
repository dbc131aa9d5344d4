"""The extreme values of every type survive every way in, in every table type and storage kind, before and after compaction."""

import struct
import subprocess

import pytest

from engine_fixture import Engine


def integers(bits):
    return [str(n) for n in (-2 ** (bits - 1), 2 ** (bits - 1) - 1, 2 ** (bits - 1) - 2)]


def decimals(precision, scale):
    most = f"{'9' * (precision - scale) or '0'}.{'9' * scale}".rstrip(".")
    return ["-" + most, most, f"0.{'1':0>{scale}}" if scale else "1"]


# Each value as the server must return it.
TYPES = {
    "BOOLEAN": ["0", "1", "1"], "TINYINT": integers(8), "SMALLINT": integers(16), "INT": integers(32), "BIGINT": integers(64),
    "LARGEINT": integers(128),
    **{f"DECIMAL({p}, {s})": decimals(p, s) for p, s in ((9, 2), (18, 18), (38, 0), (38, 10), (38, 38))},
    "FLOAT": ["-3.4028235e+38", "1.1754944e-38", "0.1"],
    "DOUBLE": ["-1.7976931348623157e+308", "4.94065645841247e-324", "0.30000000000000004"],
    "DATE": ["0000-01-01", "9999-12-31", "1969-12-31"],
    "DATETIME": ["0000-01-01 00:00:00", "9999-12-31 23:59:59.999999", "1969-12-31 23:59:59.000001"],
    "CHAR(4)": ["", "😀", "NULL"], "STRING": ["x" * 65533, "é\0'\"\\\n\t%", " \\x41 "],
    "VARBINARY": [b"", bytes(range(256)), "é\\x41".encode()],
    "JSON": ["null", '{"a": [9223372036854775807, "é\\n"]}', '""'],
    "ARRAY<LARGEINT>": ["[]", f"[{-2 ** 127},null]", f"[{2 ** 127 - 1}]"],
    "ARRAY<STRING>": ['[""]', '["NULL",null]', '["a,b","]"]'],
    "MAP<INT, DECIMAL(38, 0)>": ["{}", "{1:null}", f"{{-1:{'9' * 38}}}"],
    "STRUCT<a LARGEINT, b DATE>": ['{"a":null,"b":null}', f'{{"a":{2 ** 100 + 1},"b":"9999-12-31"}}', '{"a":0,"b":"0001-01-01"}'],
}
ROWS = [*zip(*TYPES.values(), strict=True), (None,) * len(TYPES)]


def literal(kind, value):
    if value is None:
        return "NULL"
    if isinstance(value, bytes):
        return f"x'{value.hex()}'"
    if kind.startswith("STRUCT"):
        return "named_struct(" + value[1:-1].replace(":", ",") + ")"
    if kind.startswith(("DATE", "CHAR", "STRING", "JSON")):
        return "'" + value.replace("\\", "\\\\").replace("'", "''").replace("\0", "\\0") + "'"
    return "map" * kind.startswith("MAP") + value


def parameter(kind, value):
    """Its type and bytes in COM_STMT_EXECUTE."""
    if value is None:
        return 6, b""
    if kind in ("TINYINT", "SMALLINT", "INT", "BIGINT"):
        return 8, struct.pack("<q", int(value))
    if kind == "DOUBLE":
        return 5, struct.pack("<d", float(value))
    data = value if isinstance(value, bytes) else value.encode()
    return 252 if kind == "VARBINARY" else 246 if kind.startswith("DECIMAL") else 253, b"\xfc" + struct.pack("<H", len(data)) + data


def insert_prepared(connection, key, row):
    pairs = list(zip(TYPES, row, strict=True))
    marks = ", ".join(literal(kind, value) if "<" in kind else "?" for kind, value in pairs)  # the protocol has no nested types
    bound = [parameter(kind, value) for kind, value in pairs if "<" not in kind]
    connection._execute_command(0x16, f"INSERT INTO t VALUES ({key}, {marks})")
    handle = connection._read_packet().get_all_data()[1:5]
    for _ in range(len(bound) + 1):
        connection._read_packet()
    nulls = sum((code == 6) << i for i, (code, _) in enumerate(bound)).to_bytes((len(bound) + 7) // 8, "little")
    types = b"".join(struct.pack("<H", code) for code, _ in bound)
    connection._execute_command(0x17, handle + b"\0\1\0\0\0" + nulls + b"\1" + types + b"".join(data for _, data in bound))
    connection._read_ok_packet()


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "roost").mkdir()
    where = f"roost_bucket_path = {buckets}"
    with Engine(be=1, cn=1, fe_conf=f"{where}\naws_s3_path = roost", worker_conf=where) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.mark.long("variants", cases="(?!DUPLICATE-local|PRIMARY-shared)")
@pytest.mark.parametrize("storage", ["", "PROPERTIES ('storage_volume' = 'builtin_storage_volume')"], ids=["local", "shared-data"])
@pytest.mark.parametrize("keys", ["DUPLICATE", "PRIMARY", "UNIQUE", "AGGREGATE"])
def test_round_trip(engine, keys, storage):
    with engine.connect(database="d", conv={}, autocommit=None) as connection, connection.cursor() as c:
        def check(ways):
            c.execute("SELECT * FROM t ORDER BY k")
            assert not [(key, kind, got) for (key, *row), expected in zip(c.fetchall(), ROWS * ways, strict=True)
                        for kind, got, value in zip(TYPES, row, expected, strict=True) if got != value]

        columns = ", ".join(f"c{i} {kind}{' REPLACE' * (keys == 'AGGREGATE')}" for i, kind in enumerate(TYPES))
        literals = [list(map(literal, TYPES, row)) for row in ROWS]
        c.execute("DROP TABLE IF EXISTS t FORCE")
        c.execute(f"CREATE TABLE t (k INT, {columns}) {keys} KEY (k) DISTRIBUTED BY HASH (k) BUCKETS 1 {storage}")
        c.execute("INSERT INTO t VALUES " + ", ".join(f"({key}, {', '.join(row)})" for key, row in enumerate(literals)))
        c.execute("INSERT INTO t SELECT k + 10, * EXCLUDE (k) FROM t")
        for key, row in enumerate(ROWS):
            insert_prepared(connection, 20 + key, row)
        check(3)
        c.execute("INSERT INTO t SELECT 30 + (k + 1) % 4, * EXCLUDE (k) FROM t WHERE k < 10")
        for key, row in enumerate(literals):
            c.execute(f"UPDATE t SET {', '.join(f'c{i} = {value}' for i, value in enumerate(row))} WHERE k = {30 + key}")
        check(4)
        c.execute("ALTER TABLE t COMPACT")
        check(4)


def test_each_row_gets_its_own_uuid(engine):
    engine.sql("CREATE TABLE d.u (k INT, s VARCHAR(36) DEFAULT (uuid()), n LARGEINT DEFAULT (uuid_numeric()))")
    engine.sql("INSERT INTO d.u (k) VALUES (1), (2)")
    engine.sql("INSERT INTO d.u VALUES (3, DEFAULT, DEFAULT)")
    subprocess.run(["curl", "-sSf", "--location-trusted", "-u", "root:", "-H", "columns: k", "-T", "-",
                    f"http://127.0.0.1:{engine.http_port}/api/d/u/_stream_load"], input=b"4\n5\n", check=True, timeout=60)
    assert engine.sql("SELECT count(DISTINCT s), count(DISTINCT n), min(length(s)) FROM d.u") == ((5, 5, 36),)
