"""Results that wait on the FE's disk leave space for the catalog."""

import subprocess

import pymysql
import pytest
from engine_fixture import Engine


def test_a_result_cannot_fill_the_volume():
    rows = "SELECT md5(i) FROM TABLE(generate_series(1, {})) g(i)"
    with Engine() as e:
        spool = e.folder / "meta/spool"
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=6m", "none", spool], check=True)
        try:
            with pytest.raises(pymysql.MySQLError, match="meta volume has no space"):
                e.sql(rows.format(300_000))
            assert len(e.sql(rows.format(20_000))) == 20_000
        finally:
            subprocess.run(["umount", "--lazy", spool], check=True)
