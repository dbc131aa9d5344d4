"""PostgreSQL, MariaDB and MySQL on loopback, none of them in UTC. Each function returns the server's own client."""
import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from engine_fixture import PATIENCE, REPO

Client = Callable[[str], str]


def run(*argv: object, **options: Any) -> str:
    done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def start(stack: ExitStack, stop: int, *argv: object, **options: Any) -> None:
    process = subprocess.Popen(list(map(str, argv)), **options)
    stack.callback(process.wait, PATIENCE)
    stack.callback(process.send_signal, stop)


def postgres(stack: ExitStack, folder: Path, port: int) -> Client:
    server, client = run(REPO / "e2e/tools/unpacked", "postgresql", "postgresql-client").split()
    programs = next(Path(server).glob("usr/lib/postgresql/*/bin")).relative_to(server)
    # It refuses to run as root.
    user = {"user": "nobody", "cwd": folder} if os.getuid() == 0 else {}
    shutil.copytree(f"{server}/usr", folder / "usr", symlinks=True, ignore=shutil.ignore_patterns("bitcode", "locale", "man"))
    run(folder / programs / "initdb", "-NU", "admin", "-E", "UTF8", "--no-locale", "--auth-host=scram-sha-256", folder / "pg", **user)
    start(stack, signal.SIGINT, folder / programs / "postgres", "-FD", folder / "pg", "-h127.0.0.1", f"-p{port}", "-k", folder,
          "--jit=off", "--timezone=Asia/Tokyo", "--datestyle=German", "--wal-level=logical", **user)
    return lambda sql: run(f"{client}/{programs}/psql", "-XAtq", "-F\t", "-h", folder, f"-p{port}", "-Uadmin", "postgres",
                           "-v", "ON_ERROR_STOP=1", input=sql)


def mariadb(stack: ExitStack, folder: Path, port: int) -> Client:
    options = "--no-defaults", f"--datadir={folder}/my", "--user=root", "--innodb-log-file-size=4M"
    run("mariadb-install-db", *options, "--auth-root-authentication-method=normal", "--skip-test-db")
    start(stack, signal.SIGTERM, "/usr/sbin/mariadbd", *options, f"--socket={folder}/socket", "--bind-address=127.0.0.1", f"--port={port}",
          "--character-set-server=utf8mb4", "--default-time-zone=+03:00")
    return lambda sql: run("mysql", f"-S{folder}/socket", "-uroot", "-Nr", "--default-character-set=utf8mb4", input=sql)


def mysql(stack: ExitStack, folder: Path, port: int) -> Client:
    """Debian has no MySQL, so this needs micromamba."""
    home = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "roost/mysql-9.6.0"
    if not (home / "bin/mysql").exists():
        assert shutil.which("micromamba"), "the MySQL server comes from conda-forge; install micromamba (docs/development/testing.md)"
        run("micromamba", "create", "-qy", "-p", home, "--override-channels", "-c", "conda-forge",
            "mysql-server=9.6.0", "mysql-client=9.6.0")
    options = "--no-defaults", f"--datadir={folder}/mysql", "--user=root", "--innodb-redo-log-capacity=8M"
    run(home / "bin/mysqld", *options, "--initialize-insecure")
    start(stack, signal.SIGKILL, home / "bin/mysqld", *options, f"--socket={folder}/mysql.socket", "--bind-address=127.0.0.1",
          f"--port={port}", "--default-time-zone=-09:00", "--performance-schema=off", "--mysqlx=off", "--skip-log-bin")
    return lambda sql: run(home / "bin/mysql", f"-S{folder}/mysql.socket", "-uroot", "-Nr", "--default-character-set=utf8mb4", input=sql)
