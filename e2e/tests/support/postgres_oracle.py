"""An empty PostgreSQL server to compare results with."""

import contextlib
import os
import pathlib
import tempfile

from engine_fixture import free_ports
from remote_servers import postgres


@contextlib.contextmanager
def empty_postgres(engine):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, contextlib.ExitStack() as stack:
        os.chmod(folder, 0o777)
        psql = postgres(stack, pathlib.Path(folder), free_ports(1)[0])
        engine.wait("PostgreSQL responds", lambda: psql("SELECT 1"))
        yield psql
