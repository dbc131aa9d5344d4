"""Transactions across the loss of FEs and BEs."""

import signal
import time

import pytest

from ha_fixture import Replicated


@pytest.fixture(scope="module")
def e():
    with Replicated() as engine:
        engine.sql("CREATE DATABASE d")
        yield engine


def create(e, name, properties=""):
    e.sql(f"CREATE TABLE d.{name} (k INT NOT NULL, v INT, w INT) PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 1 "
          f"PROPERTIES ('replication_num' = '3'{properties})")


def test_prepared_transactions_survive_a_crash_of_everything(e):
    create(e, "prepared")
    e.sql("CREATE USER ann")
    e.sql("INSERT INTO d.prepared VALUES (1, 1, 1)")
    e.prepare("prepared", "whole", "2\t2\t2\n")
    e.prepare("prepared", "partial", "1\t7\n", partial_update="true", columns="k,v")
    e.prepare("prepared", "undone", "3\t3\t3\n")
    e.prepare("prepared", "expires", "4\t4\t4\n", prepared_timeout="1")
    e.restart(*e.processes)
    assert e.label_state("whole") == "PREPARED"
    assert e.transaction("begin", "prepared", "whole")["Status"] == "LABEL_ALREADY_EXISTS"
    assert "Access denied" in e.transaction("rollback", "prepared", "whole", user="ann:")["Message"]
    for label in ("whole", "partial"):
        answer = e.transaction("commit", "prepared", label)
        assert (answer["Status"], answer["NumberLoadedRows"]) == ("OK", 1), answer
    assert e.transaction("rollback", "prepared", "undone")["Status"] == "OK"
    e.wait("the timeout", lambda: e.label_state("expires") == "ABORTED")
    assert e.transaction("commit", "prepared", "undone")["Status"] == "TXN_NOT_EXISTS"
    assert e.sql("SELECT * FROM d.prepared ORDER BY k") == ((1, 7, 1), (2, 2, 2))


def test_open_transactions_outlive_the_leader(e):
    create(e, "opened")
    leader = e.wait_together()
    assert e.transaction("begin", "opened", "across")["Status"] == "OK"
    with e.connect(fe=(leader + 1) % 3) as connection, connection.cursor() as cursor:
        for statement in ("BEGIN", "INSERT INTO d.opened VALUES (1, 1, 1)", "INSERT INTO d.opened VALUES (2, 2, 2)"):
            cursor.execute(statement)
        e.kill(e.name(leader))
        assert e.transaction("load", "opened", "across", "3\t3\t3\n")["Status"] == "OK"
        assert e.transaction("commit", "opened", "across")["Status"] == "OK"
        cursor.execute("COMMIT")
    assert e.scalar("SELECT sum(k) FROM d.opened") == 6
    e.back(e.name(leader))
    e.wait_together()


def test_the_label_of_a_dead_worker_is_freed(e):
    create(e, "orphan")
    assert e.transaction("begin", "orphan", "orphan")["Status"] == "OK"
    e.restart("be0", "be1", "be2")
    e.wait("the abort", lambda: e.label_state("orphan") == "ABORTED")
    assert any(row["Label"] == "orphan" and "worker stopped" in str(row) for row in e.rows("SHOW LOAD FROM d"))


def test_a_stall_of_two_seconds_causes_no_election():
    with Replicated(be=0, fe_conf="roost_election_timeout_ms = 10000") as e:
        leader = e.wait_together()
        stalled = e.processes[e.name(leader)].popen
        stalled.send_signal(signal.SIGSTOP)
        time.sleep(2)
        stalled.send_signal(signal.SIGCONT)
        e.sql("CREATE DATABASE d")
        assert e.wait_together() == leader
