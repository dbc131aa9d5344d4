"""sql_dialect = 'trino' gives Trino's rows. Its answers to testdata/trino.sql are recorded by `python test_trino.py`."""
import contextlib
import datetime
import decimal
import json
import pathlib
import re
import subprocess

import pymysql
import pytest

from engine_fixture import BUILD, REPO, Engine

CASES = pathlib.Path(__file__).parents[1] / "testdata" / "trino.sql"
TRINO = {"init_command": "SET sql_dialect = 'trino'"}


def ask_trino(queries):
    jars = subprocess.check_output([REPO / "e2e/tools/drivers", "trino"], text=True).strip() + "/trino"
    said = subprocess.check_output(["java", "-Dfile.encoding=UTF-8", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/classes:{jars}/*", "Judge"],
                                   input=queries, text=True)
    return "".join(line + "\n" for line in said.splitlines() if line.startswith(("[", "null")))  # the JVM warns there too


def like(got, want):
    """Our value in the form of Trino's, where the two are equal."""
    if isinstance(want, list | dict) and isinstance(got, str):
        got = json.loads(re.sub(r"([{,])(-?[\d.]+):", r'\1"\2":', got))
    if isinstance(want, list) and isinstance(got, list | tuple | dict) and len(got) == len(want):
        return list(map(like, got.values() if isinstance(got, dict) else got, want))
    with contextlib.suppress(TypeError, ValueError, AttributeError):
        if isinstance(got, datetime.datetime) and ":" in want and got == datetime.datetime.fromisoformat(want.removesuffix(" UTC")):
            return want
        if isinstance(got, float | decimal.Decimal) and float(got) == pytest.approx(want, rel=1e-12):
            return want
    return got.hex() if isinstance(got, bytes) else str(got) if isinstance(got, datetime.date) else got


@pytest.fixture(scope="module")
def engine():
    with Engine(be=2) as e:
        e.sql("CREATE DATABASE d")
        yield e


@pytest.mark.parametrize("line", range(len(CASES.read_text().splitlines())))
def test_the_rows_are_trinos(engine, line):
    want = json.loads(CASES.with_suffix(".jsonl").read_text().splitlines()[line])
    assert like(engine.sql(CASES.read_text().splitlines()[line], **TRINO), want) == want


def test_statements_around_queries_and_parameters_of_drivers(engine):
    odd = "a\\' OR 1 -- ;\n\\"
    with engine.connect(database="d", client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS) as connection, connection.cursor() as c:
        c.execute("SET sql_dialect = 'trino'; SELECT 7 / 2, ';\\' s")
        assert c.nextset() and c.fetchall() == ((3, ";\\"),) and [d[0] for d in c.description] == ["_col0", "s"]
        c.execute('CREATE TABLE "t" PROPERTIES ("replication_num" = "1") AS SELECT x, \'\' s FROM UNNEST(sequence(1, 3)) u(x)')
        c.execute('INSERT INTO "t" ("x", s) VALUES (9 / 2, %s)', [odd])
        c.execute('UPDATE t SET "x" = x / 2 * 2, s = s || \'\' WHERE "x" / 2 = 1')
        c.execute("CREATE VIEW v AS SELECT x / 2 AS half, count(*) n, max(s) s FROM D.T GROUP BY x / 2")
        c.execute("SET @odd = %s, sql_dialect = 'starrocks', roost_plan_seed = 1", [odd])
        c.execute("SELECT *, s = @odd AND s = %s FROM v ORDER BY 1", [odd])
        assert c.fetchall() == ((0, 1, "", 0), (1, 2, "", 0), (2, 1, odd, 1))


@pytest.mark.parametrize(("query", "words"), [
    ("SELECT 1,\n  wilson_interval_lower(1, 2, 3)", "line 2, column 2.*function wilson_interval_lower of 3"),
    ("SELECT " + "(" * 900 + "1" + ")" * 900, "so deep"), ("SELECT " + "array_distinct(" * 40 + "x" + ")" * 40, "so long"),
    ("SELECT 'open", "column 7")], ids=range(4))
def test_refusals(engine, query, words):
    with pytest.raises(pymysql.MySQLError, match=words):
        engine.sql(query, **TRINO)


def test_check_dialect(tmp_path):
    (tmp_path / "models").mkdir()
    (tmp_path / "models/a.SQL").write_text("\ufeff-- ü\r\nSELECT a FROM t;\r\nSELECT 'ü', arbitrary(b) FROM t;\r\n")
    (tmp_path / "models/b.sql").write_text("SELECT f(1),\n CAST(a AS ipaddress) FROM t;\nSELECT * FROM {{ ref('a') }}")
    (tmp_path / "models/notes.txt").write_text("no SQL")
    (tmp_path / "wide.sql").write_text("SELECT 1", "utf-16")

    def check(path):
        return subprocess.run([BUILD / "roost-fe", "check-dialect", path], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert check("models").stdout.splitlines() == [
        "models/a.SQL:2:1: runs as it is", "models/a.SQL:3:13: translated: arbitrary",
        "models/b.sql:1:8: missing: the function f of 1 argument", "models/b.sql:2:12: missing: the type ipaddress",
        "models/b.sql:3:15: missing: a template (take dbt's target/compiled)", "1 run as they are, 1 are translated, 2 do not run"]
    assert [check(path).returncode for path in ("models/a.SQL", "models", "absent")] == [0, 1, 2]
    assert "UTF-16" in check("wide.sql").stderr


if __name__ == "__main__":
    CASES.with_suffix(".jsonl").write_text(ask_trino(CASES.read_text()))
