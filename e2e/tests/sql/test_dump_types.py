"""Every type and column option survives mysqldump, and a strict INSERT stores a nested value whole or not at all."""

import subprocess

import pymysql
import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.long("variants")
SCALARS = {
    "BOOLEAN": ["true", "false"], "TINYINT": ["-128", "127"], "SMALLINT": ["-32768"], "INT": ["2147483647"],
    "BIGINT": ["-9223372036854775807"], "LARGEINT": ["170141183460469231731687303715884105727"], "FLOAT": ["0.1", "3.4e38"],
    "DOUBLE": ["0.30000000000000004e0", "1e-300"], "DECIMAL(38, 9)": ["12345678901234567890123456789.123456789"],
    "DATE": ["'0001-01-01'", "'9999-12-31'"], "DATETIME": ["'2025-03-30 02:30:00.000001'"], "CHAR(3)": ["'a'"],
    "STRING": ["''", "'NULL'", "' a=b:c, {d} [e] '", r"'q\"\'\\n\n\té'"], "VARBINARY": ["x'00ff5c27'"],
    "JSON": ["parse_json('{\"a\": [1, \"=\"]}')", r"json_object('q', 'a\"b\'c\\d')"],
}
SHAPES = {"{t}": "{v}", "ARRAY<{t}>": "[{v}, NULL]", "MAP<STRING, {t}>": "map{{'k:=': {v}}}", "MAP<{t}, INT>": "map{{{v}: 1}}",
          "STRUCT<a {t}, b ARRAY<MAP<INT, {t}>>>": "named_struct('a', {v}, 'b', [map{{1: {v}}}])"}
OPTIONS = """CREATE TABLE options (id BIGINT NOT NULL AUTO_INCREMENT, n INT DEFAULT '7' COMMENT 'it''s',
    at DATETIME DEFAULT CURRENT_TIMESTAMP,
    u VARCHAR(36) DEFAULT (uuid()), twice BIGINT AS n * 2) PRIMARY KEY (id)"""


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1, cn=0) as e:
        e.sql("CREATE DATABASE source")
        yield e


def client(engine, program, db, given=None):
    command = [program, "--no-defaults", "-h", "127.0.0.1", "-P", str(engine.query_port), "-u", "root", db]
    done = subprocess.run(command, input=given, capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr[-400:]
    return done.stdout


def test_every_type_and_option_is_restored(engine):
    tables = ["options"]
    for i, (scalar, values) in enumerate(SCALARS.items()):
        shapes = {t: v for t, v in SHAPES.items() if not (t.startswith("MAP<{t}") and scalar in ("JSON", "VARBINARY"))}
        engine.sql(f"CREATE TABLE source.t{i} (k INT, {', '.join(f'c{n} ' + t.format(t=scalar) for n, t in enumerate(shapes))})")
        rows = [", ".join([str(k), *(v.format(v=f"CAST({value} AS {scalar})") for v in shapes.values())]) for k, value in enumerate(values)]
        engine.sql(f"INSERT INTO source.t{i} VALUES ({'), ('.join(rows)}), (9{', NULL' * len(shapes)})")
        tables.append(f"t{i}")
    engine.sql(OPTIONS, database="source")
    engine.sql("INSERT INTO source.options (n) VALUES (1), (NULL), (3)")
    engine.sql("CREATE DATABASE copy")
    client(engine, "mysql", "copy", client(engine, "mysqldump", "source"))
    for table in tables:
        for query in f"SHOW CREATE TABLE {table}", f"SELECT * FROM {table} ORDER BY 1":
            assert engine.sql(query, database="copy") == engine.sql(query, database="source")
    engine.sql("INSERT INTO copy.options (n) VALUES (4)")
    assert engine.sql("SELECT count(*), sum(twice) FROM copy.options") == ((4, 16),)


@pytest.mark.parametrize("value", ["'no array'", "'[1, x]'", "['1', 'x']", "[1, 300]"])
def test_a_strict_insert_loses_no_leaf(engine, value):
    engine.sql("CREATE TABLE IF NOT EXISTS source.strict (k INT, v ARRAY<TINYINT>)")
    for statement in f"VALUES (1, {value})", f"VALUES (1, [1]), (2, {value})", f"SELECT 1, {value}":
        with pytest.raises(pymysql.MySQLError, match="Incorrect value for column v"):
            engine.sql(f"INSERT INTO source.strict {statement}")


def test_insert_max_filter_ratio(engine):
    engine.sql("CREATE TABLE source.ratio (id BIGINT AUTO_INCREMENT, n TINYINT)")
    insert = "INSERT INTO source.ratio (n) SELECT generate_series FROM TABLE(generate_series(125, 128))"
    with pytest.raises(pymysql.MySQLError, match="filtered too many rows"):
        engine.sql(insert, init_command="SET insert_max_filter_ratio = 0.2")
    engine.sql(insert, init_command="SET insert_max_filter_ratio = 0.25")
    assert engine.sql("SELECT count(DISTINCT id), sum(n) FROM source.ratio") == ((3, 378),)
