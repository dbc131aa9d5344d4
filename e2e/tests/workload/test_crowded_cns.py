"""Which CNs a query gets behind a long queue."""
import concurrent.futures
import contextlib
import os
import signal

import pytest
from freezing import freeze
from virtual_fixture import VirtualLake
from virtual_table import LAST_DAY

REPORT = f"SELECT {{}}(amount) FROM lake.d.facts WHERE posting_date > DATE '{LAST_DAY}' - INTERVAL 2 DAY AND amount > {{}}"


@pytest.fixture(name="lake", scope="module")
def large_table():
    """The table has 1.5 GiB, and the report reads two of its files."""
    with VirtualLake(cn=2, cn_conf="roost_slots = 1\nmem_limit = 8G") as e:
        e.sql("SET GLOBAL roost_backend_lending = false")
        e.table("facts", 24, columns=4, rows=600000, file_mb=64, days=24)
        yield e


def slots_behind_a_queue(lake, sql):
    with concurrent.futures.ThreadPoolExecutor(8) as pool, contextlib.ExitStack() as resume:
        for executor in [lake.executor(name) for name in lake.nodes_named("cn")]:
            freeze(executor)
            resume.callback(os.kill, executor, signal.SIGCONT)
        answers, slots = [], []
        for statement in [REPORT.format("count", 0)] * 7 + [sql]:
            answers.append(pool.submit(lake.sql, statement))
            lake.wait("it is in the queue", lambda: len(lake.sql("SHOW RUNNING QUERIES")) == len(answers))
            slots.append(lake.load_document()["required_slots"])
    assert all(answer.result() for answer in answers)
    return slots[-1] - slots[-2]


def test_a_short_report_on_a_large_table_asks_for_one_cn(lake):
    assert slots_behind_a_queue(lake, REPORT.format("sum", 1)) == 2, "its cost is unknown"
    assert slots_behind_a_queue(lake, REPORT.format("sum", 2)) == 1
    lake.cn_conf = "roost_slots = 1"
    lake.start_worker("cn", "cn2")
    lake.wait("the new CN", lambda: lake.alive("cn") == 3)
    assert slots_behind_a_queue(lake, REPORT.format("sum", 3)) > 1, "the new CN cannot cache the table"
