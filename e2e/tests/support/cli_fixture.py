"""Runs `roost load` and `roost sql` against an engine."""
import os
import subprocess

from engine_fixture import BUILD, PATIENCE


def command(engine, name, *args):
    return [str(part) for part in (BUILD / "roost", name, "--port", engine.query_port, *args)]


def roost(engine, name, *args, stdin=b"", status=0, **env):
    """Returns standard output followed by standard error."""
    done = subprocess.run(command(engine, name, *args), input=stdin, capture_output=True, timeout=PATIENCE, env=os.environ | env)
    output = (done.stdout + done.stderr).decode()
    assert done.returncode == status, output
    return output
