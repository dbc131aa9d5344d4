"""The audit log: who did what, without passwords and keys."""

import json
import os
import time

import pymysql
import pytest
import requests
from faults_fixture import Faulty

pytestmark = pytest.mark.quick


def test_what_is_written(tmp_path):
    log = tmp_path / "audit/fe.audit.log"
    with Faulty(be=1, cn=0, s3=False, fe_conf=f"audit_log_dir = {log.parent}") as e:
        def lines():
            return [json.loads(line) for line in log.read_text().splitlines()]

        e.sql("CREATE USER ann IDENTIFIED BY 'plum 7'")
        e.sql("SET PASSWORD FOR ann = PASSWORD('plum 8')")
        for statement in ("CREATE USER bob IDENTIFIED BY 'plum 9' WHAT", "SELECT * FROM none",
                          "SELECT * FROM FILES('path' = 's3://b/x', 'aws.s3.access_key' = 'k', 'aws.s3.secret_key' = 'plum 5', 'no' = '')"):
            with pytest.raises(pymysql.MySQLError):
                e.sql(statement)
        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT) DUPLICATE KEY(k) DISTRIBUTED BY HASH(k)")
        e.sql("INSERT INTO d.t VALUES (1), (2), (3)")
        e.sql("GRANT SELECT ON d.t TO ann")
        assert len(e.sql("SELECT k AS `größe` FROM t WHERE k > 1", user="ann", password="plum 8", database="d")) == 2
        with pytest.raises(pymysql.MySQLError):
            e.connect(user="ann", password="plum 7")

        assert "plum" not in log.read_text()
        last = [line for line in lines() if line["User"] == "ann" and line["Stmt"].startswith("SELECT k")][-1]
        assert (last["State"], last["Db"], last["ReturnRows"], last["IsQuery"], last["ErrorCode"]) == ("EOF", "d", 2, True, 0)
        assert last["Stmt"] == "SELECT k AS `größe` FROM t WHERE k > 1"
        assert len(last["QueryId"]) == 32
        assert last["Client"].startswith("127.0.0.1:")
        insert = next(line for line in lines() if line["Stmt"].startswith("INSERT"))
        assert (insert["State"], insert["ReturnRows"]) == ("OK", 3)
        assert next(line["ErrorCode"] for line in lines() if line["Stmt"] == "SELECT * FROM none") in (1046, 1146)
        assert (lines()[-1]["Stmt"], lines()[-1]["ErrorCode"], lines()[-1]["User"]) == ("(login)", 1045, "ann")
        before = len(lines())
        e.kill("fe")
        e.back("fe")
        e.wait_alive()
        e.sql("SELECT 1")
        assert len(lines()) > before


def test_the_default_log_has_true_outcomes_and_expires():
    with Faulty(be=1, s3=False) as e:
        def logged(like):
            return e.sql(f"SELECT state, return_rows FROM information_schema.audit_log WHERE stmt LIKE '{like}'")

        e.sql("CREATE DATABASE d")
        e.sql("CREATE TABLE d.t (k INT NOT NULL)")
        for body, headers in ("x\n", {}), ("1\n", {"columns": "a, k = nothing(a)"}), ("1\n2\n", {}), ("3\n", {}):
            e.stream_load("d", "t", body, label="same", **headers)
        outcomes = ("ERR", 0), ("ERR", 0), ("OK", 2), ("ERR", 0)
        assert logged("STREAM LOAD%same%") == outcomes
        e.sql("INSERT INTO d.t VALUES (4)", init_command="BEGIN", autocommit=None)
        e.wait("the rollback is logged", lambda: logged("ROLLBACK%connection ended%"))
        with e.connect(init_command="BEGIN", autocommit=None) as link:
            link.query("INSERT INTO d.t VALUES (5)")
            with pytest.raises(pymysql.MySQLError, match="already exists"):
                link.query("CREATE TABLE d.t (k INT)")
            for statement in "SET roost_driver_transactions = false, autocommit = 0", "INSERT INTO d.t VALUES (6)":
                link.query(statement)
            with pytest.raises(pymysql.MySQLError, match="1196"):
                link.rollback()
        assert e.scalar("SELECT sum(k) FROM d.t WHERE k > 3") == 11
        assert logged("COMMIT%implicit%") == (("OK", 0),)
        assert logged("ROLLBACK") == (("ERR", 0),)
        e.sql("CREATE USER eva")
        e.sql("EXECUTE AS eva WITH NO REVERT")
        assert e.scalar("SELECT user FROM information_schema.audit_log WHERE stmt LIKE 'EXECUTE AS%'") == "root"
        for body in {"query": "CREATE USER rejected IDENTIFIED BY 'plum'"}, {"query": "SELECT rejected", "script": True, "database": "d"}:
            requests.post(f"http://127.0.0.1:{e.http_port}/api/v1/catalogs/default_catalog/sql", json=body, auth=("eva", ""), timeout=60)
        assert logged("%rejected%") == (("ERR", 0),) * 2

        e.sql("SELECT aes_decrypt(AES_ENCRYPT(concat('a', 'pear'), concat('plum', 1)), 'plum1'), 'fig'")
        log = e.folder / "meta/audit/fe.audit.log"
        e.wait("the batch is written", lambda: "'fig'" in log.read_text())
        assert "plum" not in log.read_text()
        assert logged("SELECT aes%pear%fig%")

        e.kill("fe")
        recent, old = log.rename(f"{log}.2"), log.with_suffix(".log.3")
        log.with_suffix(".log.1").touch()
        for path, days in (recent, 29), (old, 31):
            path.touch()
            os.utime(path, (time.time() - days * 86400,) * 2)
        e.back("fe")
        e.wait_alive()
        e.wait("the old file is deleted", lambda: not old.exists())
        assert logged("STREAM LOAD%same%") == outcomes


def test_leading_comments_usage_and_time_zone():
    with Faulty(be=1, s3=False) as e:
        with e.connect(client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS) as connection, connection.cursor() as cursor:
            cursor.execute(f"-- board 7\nSELECT 701; SELECT 702; /* {'x' * 70000} */ "
                           "SELECT sum(n) + 703 FROM TABLE(generate_series(1, 9)) g(n)")
        rows = e.sql("SELECT stmt, cpu_cost_ns, stmt_comment FROM information_schema.audit_log "
                     "WHERE stmt LIKE '% 70%' AND timestamp > now() - INTERVAL 1 HOUR",
                     init_command="SET time_zone = 'Asia/Tokyo'")
        assert rows[:2] == (("SELECT 701", None, "-- board 7"), ("SELECT 702", None, None))
        assert r'"Stmt":"SELECT 701\n-- board 7"' in (e.folder / "meta/audit/fe.audit.log").read_text()
        assert rows[2][0].endswith("g(n)") and rows[2][2].endswith("x... */")
        assert rows[2][1] >= 0
