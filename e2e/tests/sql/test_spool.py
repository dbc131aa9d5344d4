"""Results that wait on a worker's disk leave space for loads and the catalog."""

import subprocess

import pymysql
import pytest
from conftest import need_privileges
from engine_fixture import Engine


def test_a_result_cannot_fill_the_volume(tmp_path):
    need_privileges()
    rows = "SELECT md5(i) FROM TABLE(generate_series(1, {})) g(i)"
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "none", tmp_path], check=True)
    try:
        with Engine(under=tmp_path) as e:
            with pytest.raises(pymysql.MySQLError, match="volume has no space"):
                e.sql(rows.format(2_000_000))
            assert len(e.sql(rows.format(40_000))) == 40_000
    finally:
        subprocess.run(["umount", "--lazy", tmp_path], check=True)
