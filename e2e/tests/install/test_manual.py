"""Runs the SQL reference and the guides, each from top to bottom in one session. docs/development/testing.md describes the notation."""
import re
import subprocess

import pymysql
import pytest
from pymysql.converters import encoders

from engine_fixture import BUILD, PATIENCE, REPO, Engine

pytestmark = pytest.mark.quick
REFERENCE = [f"reference/{name}" for name in ("types", "select", "dml", "ddl", "session", "administration")]
GUIDES = ["dialects", "monthly-loads", "decimals", "transactions", "loading", "query-tuning", "materialized-views", "tasks", "backup",
          "tables", "workload", "security", "cache", "cli"]
BLOCK = re.compile(r"^(<!-- not run: [^\n]*\n)?```(sql|console)\n(.*?)^```", re.S | re.M)
STATEMENT = re.compile(r"(.*?);( *--[^\n]*\n|\n(?:-- →[^\n]*\n)*)", re.S)


def read(page):
    return (REPO / f"docs/{page}.md").read_text()


def matches(expected, found):
    return re.fullmatch(".*".join(map(re.escape, expected.strip().split("…"))), found.strip(), re.S)


def run_sql(cursor, block):
    assert not STATEMENT.sub("", block), block
    for statement, comments in STATEMENT.findall(block):
        expected = "\n".join(re.findall(r"-- → (.*)", comments))
        try:
            cursor.execute(statement)
        except pymysql.MySQLError as error:
            if expected != f"error {error.args[0]}":
                yield f"{statement}\n{error}"
            continue
        found = "\n".join(" | ".join("NULL" if value is None else str(value) for value in row) for row in cursor.fetchall())
        if expected and not matches(expected, found):
            yield f"{statement}\n{found}"


def run_console(engine, home, block):
    for step in re.split(r"^\$ ", block, flags=re.M)[1:]:
        command, expected = re.split(r"(?<!\\)\n", step, maxsplit=1)
        script = f'roost() {{ "{BUILD}/roost" "$1" --port {engine.query_port} "${{@:2}}"; }}\n{command}'
        done = subprocess.run(["bash", "-c", script], cwd=home, input="", capture_output=True, text=True, timeout=PATIENCE)
        fails = expected.startswith("roost load:")
        if bool(done.returncode) != fails or not matches(expected, done.stderr if fails else done.stdout):
            yield f"{command}\n{done.stdout}{done.stderr}"


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("manual")


@pytest.fixture(scope="module")
def engine(home):
    (home / "data/buckets/tables").mkdir(parents=True)
    conf = f"roost_bucket_path = {home}/data/buckets\n"
    with Engine(fe_conf=conf + "aws_s3_path = tables", worker_conf=conf) as e:
        e.wait("the current feature level", lambda: e.rows("SHOW PROC '/feature_level'")[0]["State"] == "CURRENT")
        yield e


@pytest.mark.parametrize("page", REFERENCE + GUIDES)
def test_examples(engine, home, page):
    ports = {"9030": engine.query_port, "8030": engine.http_port, "9050": engine.addresses["be0"].split(":")[1]}
    text = re.sub(rf"\b({'|'.join(ports)})\b", lambda port: str(ports[port[0]]), read(page))
    blocks = [(language, block) for skipped, language, block in BLOCK.findall(text) if not skipped]
    assert blocks
    database, problems = re.sub(r"\W", "_", f"page_{page}"), []
    engine.sql(f"CREATE DATABASE {database}")
    connection = engine.connect(database=database, conv=encoders, autocommit=True)  # results stay text
    with connection, connection.cursor() as cursor:
        for language, block in blocks:
            problems += run_sql(cursor, block) if language == "sql" else run_console(engine, home, block)
    if problems:
        pytest.fail("\n\n".join(problems), pytrace=False)


def test_the_reference_covers_every_statement_and_type():
    grammar = REPO / "engine/parser/grammar"
    kinds = set(re.findall(r"X\([A-Z_]+, ([a-z_]+)\)", (grammar / "statement.h").read_text())) - {"name"}
    assert set(" ".join(re.findall(r"<!-- statements: (.*) -->", "".join(map(read, REFERENCE)))).split()) == kinds
    types = set(re.findall(r'^\t\{ "(\w+)"', (grammar / "types.c").read_text(), re.M))
    assert types and types <= set(re.findall(r"\w+", read("reference/types")))
