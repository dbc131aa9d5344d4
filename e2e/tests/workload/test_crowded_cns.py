"""Which CNs a query gets behind a long queue."""
import concurrent.futures
import contextlib
import os
import signal

import pytest
from lake_fixture import Lake

REPORT = "SELECT {}(k) FROM glue.d.facts WHERE p < 2 AND k % 7 = {}"


@pytest.fixture(name="lake", scope="module")
def large_table():
    """The FE estimates the table's size from the two files that the report reads, at over 1 GiB."""
    with Lake(be=0, cn=2, worker_conf="roost_slots = 1\nmem_limit = 8G") as e:
        e.sql("CREATE TABLE glue.d.facts PARTITION BY (p) AS SELECT range k, md5(CAST(range AS STRING)) filler, "
              "if(range < 150, range, range % 2) p FROM range(1200000)")
        yield e


def slots_behind_a_queue(lake, sql):
    with concurrent.futures.ThreadPoolExecutor(8) as pool, contextlib.ExitStack() as resume:
        for executor in [lake.executor(name) for name in lake.processes if name.startswith("cn")]:
            os.kill(executor, signal.SIGSTOP)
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
    lake.worker_conf = "roost_slots = 1"
    lake.start_worker("cn", "cn2")
    lake.wait("the new CN", lambda: lake.alive("cn") == 3)
    assert slots_behind_a_queue(lake, REPORT.format("sum", 3)) > 1, "the new CN cannot cache the table"
