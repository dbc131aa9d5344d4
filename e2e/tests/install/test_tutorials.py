"""Runs the manual's examples on `roost local`. In a console block, `…` stands for any output."""
import os
import random
import re
import subprocess

import pytest
from conftest import PATIENCE, REPO


def blocks(page, language):
    found = re.findall(rf"```{language}\n(.*?)```", (REPO / page).read_text(), re.S)
    assert found, page
    return found


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    """Runs commands with the default ports replaced by free ones."""
    home = tmp_path_factory.mktemp("tutorial")

    def run(command, check=True, stdin=""):
        command = command.replace("9030", str(port)).replace("8030", str(port - 1000))
        script = f'roost() {{ "$ROOST" "$1" --port {port} "${{@:2}}"; }}\n{command}'
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=home, env=os.environ | {"ROOST": str(REPO / "build/roost")},
                              input=stdin, capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0 or not check, f"{command}\n{done.stdout}{done.stderr}"
        return done

    for _ in range(50):
        port = random.SystemRandom().randrange(12000, 20000)
        if "in use" not in run("roost local data", check=False).stderr:
            break
    yield run
    run("roost local --stop data")


@pytest.mark.parametrize("page", ["tutorial-kubernetes", "tables", "materialized-views"])
def test_sql_examples(shell, page):
    shell("roost local data && roost sql", stdin=f"CREATE DATABASE `{page}`; USE `{page}`;\n" + "".join(blocks(f"docs/{page}.md", "sql")))


def test_the_references_cover_the_running_engine(shell):
    metrics = shell("roost local data && curl -sSf 127.0.0.1:8030/metrics 127.0.0.1:$((8030 + 10))/metrics").stdout
    variables = shell("roost sql --format csv -e 'SHOW VARIABLES'").stdout
    for page, names in (("metrics", re.findall(r"# TYPE (\w+)", metrics)), ("variables", re.findall(r"\n(\w+),", variables))):
        text = (REPO / f"docs/reference/{page}.md").read_text()
        assert names and [name for name in names if f"`{name}`" not in text] == []


@pytest.mark.parametrize("page", ["README.md", "docs/loading.md", "docs/tutorial.md"])
def test_console_examples(shell, page):
    shell("roost local data")
    for step in re.split(r"^\$ ", "".join(blocks(page, "console")), flags=re.M)[1:]:
        command, expected = re.split(r"(?<!\\)\n", step, maxsplit=1)
        output = shell(command).stdout
        assert re.fullmatch(".*".join(map(re.escape, expected.strip().split("…"))), output.strip(), re.S), f"{command}\n{output}"
