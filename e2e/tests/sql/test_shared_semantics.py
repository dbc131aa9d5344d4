"""Generated expressions, answered as MariaDB answers them wherever StarRocks' documentation says that it does the same.

ROOST_SEED picks another sample; ROOST_SOAK=1 runs 100,000.
"""
import contextlib
import datetime
import math
import os
import pathlib
import random
import shutil
import subprocess
import time

import pymysql
import pytest

from engine_fixture import Engine

SEED = int(os.environ.get("ROOST_SEED", "1"))
EXPRESSIONS = 100000 if os.environ.get("ROOST_SOAK") == "1" else 2000
BATCH = 25
COLUMNS = {"i": "INT", "j": "BIGINT", "c": "DECIMAL(10,2)", "s": "VARCHAR(20)", "u": "VARCHAR(20)", "d": "DATE", "m": "DATETIME"}
ROWS = [
    (0, 7, "0.00", "", "a", "2024-01-31", "2024-01-31 10:11:12"), (1, -3, "12.50", "abc", "b", "2024-02-29", "1999-12-31 23:59:59"),
    (-5, 100, "-0.25", "Abc abc", "abc", "2023-12-31", "2024-02-29 00:00:00"), (12, 0, "999.99", " padded ", "d", "2000-01-01", None),
    (None, 2, "3.14", "a,b,,c", ",", None, "2021-06-15 12:30:00"), (2147483647, 1, None, None, "x", "2021-03-28", "2000-02-29 06:07:08"),
    (-2147483648, None, "-12.50", "12", None, "1970-01-01", "1970-01-01 00:00:00"),
]
# What gives such a value: N a whole number, C a decimal, S a text, D a moment, B a truth. {X} is an expression of kind X, {n}
# a small number.
FORMS = {
    "N": ["i", "j", "{n}", "({N} + {n})", "({N} - {n})", "({n} * {n})", "({N} % {p})", "({N} DIV {p})", "-{n}", "ABS({n} - 5)",
          "SIGN({C})", "LENGTH({S})", "CHAR_LENGTH({S})", "LOCATE('b', {S})", "INSTR({S}, 'c')", "ASCII({S})", "STRCMP({S}, {S})",
          "FIND_IN_SET('b', {S})", "YEAR({D})", "MONTH({D})", "DAY({D})", "HOUR({D})", "MINUTE({D})", "SECOND({D})", "QUARTER({D})",
          "DAYOFWEEK({D})", "DAYOFYEAR({D})", "WEEKDAY({D})", "DATEDIFF({D}, {D})", "TO_DAYS({D})", "WEEK({D}, {w})",
          "YEARWEEK({D}, {w})", "TIMESTAMPDIFF({unit}, {D}, {D})", "IF({B}, {N}, {N})", "IFNULL({N}, {n})", "NULLIF({N}, {n})",
          "COALESCE({N}, {N}, {n})", "CASE WHEN {B} THEN {N} ELSE {N} END", "CASE {N} WHEN {n} THEN {N} END", "GREATEST({N}, {n})",
          "LEAST({N}, {N})", "FLOOR({C})", "CEIL({C})"],
    "C": ["c", "{n}.25", "({C} + {C})", "({C} - {n})", "(c * {n})", "ABS({C})", "ROUND({C}, 1)", "ROUND({C})", "TRUNCATE({C}, 1)",
          "IF({B}, {C}, {C})", "IFNULL({C}, 0.5)", "GREATEST({C}, {C})"],
    "S": ["s", "u", "'b'", "'Abc'", "CONCAT({S}, {S})", "UPPER({S})", "LOWER({S})", "LEFT({S}, {n})", "RIGHT({S}, {n})",
          "SUBSTRING({S}, {p})", "SUBSTRING({S}, -{p}, {n})", "REPLACE({S}, 'b', 'xy')", "REVERSE({S})", "LPAD({S}, {n}, '-')",
          "RPAD({S}, {n}, 'ab')", "TRIM({S})", "LTRIM({S})", "RTRIM({S})", "REPEAT({S}, {w})", "SPACE(ABS({w}))",
          "CONCAT_WS('-', {S}, {S})",
          "SUBSTRING_INDEX({S}, ',', NULLIF({w}, 0))", "DATE_FORMAT({D}, '%Y/%m/%d %H:%i:%s')", "DATE_FORMAT({D}, '%j %W %b')", "HEX({n})",
          "BIN({n})", "IF({B}, {S}, {S})", "IFNULL({S}, '-')", "MONTHNAME({D})", "DAYNAME({D})", "CAST({N} AS CHAR)", "MD5({S})"],
    "D": ["d", "m", "DATE_ADD({D}, INTERVAL {n} {unit})", "DATE_SUB({D}, INTERVAL {n} {unit})", "LAST_DAY({D})", "DATE({D})",
          "CAST('2024-03-05 06:07:08' AS DATETIME)", "STR_TO_DATE('21,5,2013', '%d,%m,%Y')", "FROM_DAYS(TO_DAYS({D}))"],
    "B": ["({N} = {N})", "({N} < {C})", "({C} >= {C})", "({S} = {S})", "({S} < {S})", "({D} <= {D})", "({S} LIKE '%b%')", "({S} IS NULL)",
          "({B} AND {B})", "({B} OR {B})", "(NOT {B})", "({N} BETWEEN {n} AND {N})", "({N} IN ({n}, {N}))", "({S} IN ('b', {S}))",
          "({N} <=> {N})", "({S} NOT LIKE 'a_c')", "({C} <> {N})"],
}


def expression(pick: random.Random, kind: str, deep: int) -> str:
    forms = FORMS[kind]
    form = pick.choice(forms if deep else [f for f in forms if not any("{" + k + "}" in f for k in FORMS)] or ["(1 = 1)"])
    for key in (*FORMS, "n", "p", "w", "unit"):
        while "{" + key + "}" in form:
            part = {"n": str(pick.randrange(12)), "p": str(pick.randrange(1, 9)), "w": str(pick.randrange(4)),
                    "unit": pick.choice(["DAY", "MONTH", "YEAR", "HOUR", "WEEK", "SECOND"])}.get(key)
            form = form.replace("{" + key + "}", part or expression(pick, key, deep - 1), 1)
    return form


@contextlib.contextmanager
def mariadb(folder):
    server = next((p for p in map(pathlib.Path, ("/usr/sbin/mariadbd", shutil.which("mariadbd") or "")) if p.is_file()), None)
    assert server, "mariadb-server-core is not installed (tools/packages.check)"
    data, socket = folder / "data", folder / "socket"
    subprocess.run(["mariadb-install-db", "--no-defaults", f"--datadir={data}", "--auth-root-authentication-method=normal",
    "--skip-test-db",
                    "--user=root"], check=True, stdout=subprocess.DEVNULL)
    with open(folder / "log", "wb") as log:
        process = subprocess.Popen([server, "--no-defaults", f"--datadir={data}", f"--socket={socket}", "--skip-networking", "--user=root",
                                    "--innodb-buffer-pool-size=32M", "--character-set-server=utf8mb4",
                                    "--collation-server=utf8mb4_nopad_bin"], stdout=log, stderr=subprocess.STDOUT)
    try:
        until = time.monotonic() + 120
        while True:
            try:
                connection = pymysql.connect(unix_socket=str(socket), user="root", charset="utf8mb4", autocommit=True)
                break
            except pymysql.MySQLError:
                assert process.poll() is None and time.monotonic() < until, (folder / "log").read_text()
                time.sleep(0.1)
        with connection, connection.cursor() as cursor:
            cursor.execute("SET NAMES utf8mb4 COLLATE utf8mb4_nopad_bin, sql_mode = ''")
            yield cursor
    finally:
        process.terminate()
        process.wait(60)


@pytest.fixture(scope="module")
def both(tmp_path_factory):
    with mariadb(tmp_path_factory.mktemp("mariadb")) as theirs, Engine(be=1) as engine:
        theirs.execute("CREATE DATABASE g")
        theirs.execute("USE g")
        engine.sql("CREATE DATABASE g")
        columns = ", ".join(f"{name} {kind}" for name, kind in COLUMNS.items())
        rows = ", ".join(f"({k}, {', '.join('NULL' if v is None else repr(v) for v in row)})" for k, row in enumerate(ROWS))
        theirs.execute(f"CREATE TABLE g (k INT, {columns})")
        engine.sql(f"CREATE TABLE g (k INT, {columns}) DISTRIBUTED BY HASH(k) BUCKETS 1", database="g")
        for run in (theirs.execute, lambda sql: engine.sql(sql, database="g")):
            run(f"INSERT INTO g VALUES {rows}")
        with engine.connect(database="g") as connection, connection.cursor() as ours:
            yield theirs, ours


def plain(value):
    if isinstance(value, datetime.date) and not isinstance(value, datetime.datetime):
        return datetime.datetime.combine(value, datetime.time())
    return value.decode() if isinstance(value, bytes) else value


def same(a, b):
    a, b = plain(a), plain(b)
    if a is None or b is None or isinstance(a, str | datetime.datetime):
        return a == b
    return not isinstance(b, str | datetime.datetime) and math.isclose(float(a), float(b), rel_tol=1e-9, abs_tol=1e-9)


def answers(cursor, items):
    cursor.execute(f"SELECT {', '.join(items)} FROM g ORDER BY k")
    return cursor.fetchall()


def test_expressions_mean_what_they_mean_in_mariadb(both):
    theirs, ours = both
    pick, wrong = random.Random(SEED), []
    for _ in range(EXPRESSIONS // BATCH):
        items = [expression(pick, pick.choice("NNCSSDB"), pick.randrange(1, 4)) for _ in range(BATCH)]
        want, got = answers(theirs, items), answers(ours, items)
        wrong += [(item, ROWS[k], f"want {w[i]!r}, got {g[i]!r}") for i, item in enumerate(items)
                  for k, (w, g) in enumerate(zip(want, got, strict=True)) if not same(w[i], g[i])][:3]
    assert not wrong, "\n".join(map(str, (len(wrong), *wrong[:40])))


@pytest.mark.parametrize("shape", ["PRIMARY KEY (k)", "PARTITION BY date_trunc('year', d)"])
def test_changes_leave_the_same_rows(both, shape):
    pick = random.Random(SEED)
    for _ in range(EXPRESSIONS // 200):
        changes = [f"{head} WHERE {expression(pick, 'B', 2)}"
                   for head in (f"UPDATE h SET j = {expression(pick, 'N', 2)}", "UPDATE h SET d = DATE(m)", "DELETE FROM h")]
        for cursor, own in zip(both, ("", shape), strict=True):
            for statement in ("DROP TABLE IF EXISTS h", f"CREATE TABLE h {own} AS SELECT * FROM g", *changes, "SELECT * FROM h ORDER BY k"):
                cursor.execute(statement)
        assert both[0].fetchall() == both[1].fetchall(), changes
