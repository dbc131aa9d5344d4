"""A catalog of many tables with many partitions: it is there after a restart, and what it costs is printed."""

import os
import threading
import time

import pymysql

import pytest
from engine_fixture import Engine

pytestmark = pytest.mark.long("limits")
TABLES = 10000 if os.environ.get("ROOST_SOAK") else 200
PARTITIONS = 100
WRITERS = 4


def resident_mib(process):
    with open(f"/proc/{process.popen.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) / 1024


def make_tables(engine, first):
    days = ", ".join(f"PARTITION p{i} VALUES LESS THAN ('{2000 + i // 12}-{i % 12 + 1:02}-01')" for i in range(PARTITIONS))
    connection = engine.connect()
    with connection.cursor() as cursor:
        for i in range(first, TABLES, WRITERS):
            cursor.execute(f"CREATE TABLE d{i % 10}.t{i} (day DATE NOT NULL, k BIGINT NOT NULL, v VARCHAR(100)) "
                           f"PARTITION BY RANGE(day) ({days}) DISTRIBUTED BY HASH(k) BUCKETS 1")
    connection.close()


def test_many_tables_and_partitions():
    with Engine(be=1) as engine:
        idle = resident_mib(engine.processes["fe"])
        for i in range(10):
            engine.sql(f"CREATE DATABASE d{i}")
        writers = [threading.Thread(target=make_tables, args=(engine, i)) for i in range(WRITERS)]
        for writer in writers:
            writer.start()
        for writer in writers:
            writer.join()
        made = resident_mib(engine.processes["fe"])
        engine.processes.pop("fe").stop()
        began = time.monotonic()
        engine.start("fe", *engine.fe_command)
        while True:
            try:
                assert engine.sql("SELECT count(*) FROM information_schema.tables WHERE table_schema LIKE 'd_'") == ((TABLES,),)
                break
            except (OSError, pymysql.MySQLError):
                time.sleep(0.02)
        took = time.monotonic() - began
        print(f"{TABLES} tables of {PARTITIONS} partitions: {made:.0f} MiB, {resident_mib(engine.processes['fe']):.0f} MiB after a "
              f"restart, which took {took:.2f} s; idle {idle:.0f} MiB")
        assert len(engine.sql(f"SHOW PARTITIONS FROM d{(TABLES - 1) % 10}.t{TABLES - 1}")) == PARTITIONS
