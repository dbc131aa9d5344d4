"""Counts of tasks, requests and cached copies for reports on large files."""
import collections
import contextlib
import copy
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from virtual_fixture import MANY_CORES, VirtualLake
from virtual_table import LAST_DAY


@pytest.fixture(scope="module")
def lake():
    with VirtualLake(cn_conf=f"{MANY_CORES}\nroost_spot = true") as engine:
        yield engine


def test_unread_bytes_make_no_tasks(lake):
    table = lake.table("wide", 64, file_mb=512, days=300)
    for number in range(2):
        work = lake.run(table.report("trial", number))
        assert (work.tasks, work.requests.exchange_puts) == (1, [])
    lake.run(f"SET roost_split_bytes = {8 << 30}")
    try:
        assert lake.run(table.report("trial", 1)).tasks == 4 + 1
    finally:
        lake.run("SET roost_split_bytes = DEFAULT")


def test_a_first_scan_has_many_requests_in_flight(lake):
    table = lake.table("cold", 128, file_mb=256, days=300)
    lake.run("SET roost_bucket_hedging = false")
    lake.store.delay = 0.3
    try:
        requests = lake.run(table.report("trial", 0)).requests.data
    finally:
        lake.store.delay = 0
    assert requests.objects == 128 and requests.rounds <= 40


def test_several_threads_fold_summaries(lake):
    table = lake.table("folded", 100, columns=4, rows=32768, days=100)
    sql = f"SELECT account_code, count(*), sum(amount - 300), min(amount), max(amount) FROM {table.name} GROUP BY 1 ORDER BY 1"
    before = lake.metric("cn", "roost_summary_hits_total")
    scanned, folded = (lake.sql(sql, init_command=f"SET enable_query_cache = false, roost_scan_summaries = '{mode}'")
                       for mode in ("off", "force"))
    assert folded == scanned and sum(row[1] for row in folded) == 100 * 32768
    assert lake.metric("cn", "roost_summary_hits_total") - before == 100


def test_recent_months_stay_in_a_full_data_cache():
    with VirtualLake(cn_conf="mem_limit = 1G\ndatacache_disk_size = 4M") as small:
        table = small.table("journal", 48, columns=4, rows=20000, days=1461)

        def report(first_month, months):
            for least in 1, 2, 3:
                small.run(f"SELECT max(account_code), max(entity_code) FROM {table.name} WHERE amount > {least} "
                          f"AND posting_date >= DATE '2022-01-15' + INTERVAL {first_month} MONTH "
                          f"AND posting_date < DATE '2022-01-15' + INTERVAL {first_month + months} MONTH")
            return set(small.folder.glob("cn0/datacache/*.column"))

        recent = report(47, 1)
        older = [report(first, 2) for first in range(0, 46, 2)]
        assert recent and [len(recent - cached) for cached in older] == [0] * len(older)
        assert small.metric("cn", "roost_datacache_evictions_total") >= len(older)


def test_a_crowded_data_cache_takes_no_column_that_is_decoded_once():
    with VirtualLake(cn_conf="mem_limit = 1G\ndatacache_disk_size = 4M") as small:
        def new_columns(name, files):
            table, before = small.table(name, files, columns=4, rows=20000), set(small.folder.glob("cn0/datacache/*.column"))
            small.run(f"SELECT max(account_code), max(entity_code) FROM {table.name} WHERE amount > 1")
            return set(small.folder.glob("cn0/datacache/*.column")) - before

        assert new_columns("early", 1)
        new_columns("large", 48)
        assert not new_columns("late", 1)


@pytest.fixture(scope="module")
def four():
    with VirtualLake(cn=4, cn_conf="num_cores = 2\nmem_limit = 512M\nroost_slots = 3") as engine:
        yield engine


def test_a_long_scan_is_split(four):
    table = four.table("long", 16000, file_mb=256)
    sql = table.report("trial", 0, days=1096)[0]
    tasks = [int(row[3]) for row in four.sql("EXPLAIN " + sql) if row[3].isdigit()]
    assert 4 < max(tasks) <= 16


def test_a_queue_leaves_each_file_to_its_owners(four):
    files, users = 96, 12
    table = four.table("journal", files, file_mb=256, days=360)

    def report(user):
        for i in range(3):
            sql, rows = table.report("trial", user * 5 + i, days=30 * (9 + (i + user) % 4))
            assert four.sql(sql) == rows

    four.store.delay = 0.02
    with ThreadPoolExecutor(users) as pool:
        list(pool.map(report, range(users)))
    assert files <= four.metric("cn", "roost_datacache_objects") <= 1.5 * files


def test_files_have_owners_even_if_each_report_reads_few(four):
    four.store.delay = 0
    table = four.table("daily", 1096, columns=4, file_mb=200)
    before = set(four.folder.glob("cn*/datacache/*.column"))
    for days in list(itertools.combinations([f"'2025-06-0{day}'" for day in range(1, 10)], 4))[::5]:
        four.sql(f"SELECT sum(amount) FROM {table.name} WHERE posting_date IN ({', '.join(days)})")
    copies = collections.Counter(path.name for path in set(four.folder.glob("cn*/datacache/*.column")) - before)
    assert copies and max(copies.values()) <= 2


def test_small_appends_do_not_make_a_table_seem_large(four):
    table = four.table("appended", 30, columns=4, rows=40000, file_mb=30, days=30)
    small = copy.copy(table)
    small.write_template(0)
    small.append([LAST_DAY] * 60)
    plan = four.sql(f"EXPLAIN SELECT sum(amount) FROM {table.name} WHERE posting_date < '{LAST_DAY}'")
    assert max(int(row[3]) for row in plan if row[3].isdigit()) == 1


def report(engine, table, number):
    sql, rows = table.report("trial", number)
    assert engine.sql(sql, init_command="SET query_queue_pending_timeout_second = 60, query_timeout = 60") == rows


def warm_journal(engine):
    """Returns a table with owners. CNs that join afterwards are new."""
    engine.sql("SET GLOBAL enable_query_cache = false, GLOBAL roost_backend_lending = false")
    table = engine.table("journal", 24, columns=4, file_mb=256, days=300)
    for number in range(8):
        report(engine, table, number)
    return table


@contextlib.contextmanager
def stalled_downloads(engine, table_name):
    reply, resumed = engine.store.reply, threading.Event()

    def stalled_reply(method, key, *rest):
        if key.endswith(".parquet") and table_name in key:
            resumed.wait()
        return reply(method, key, *rest)

    engine.store.reply = stalled_reply
    try:
        yield
    finally:
        resumed.set()


def test_the_previous_owner_serves_reports_while_a_new_cn_downloads():
    with VirtualLake(cn_conf="mem_limit = 512M\nroost_slots = 2") as engine, ThreadPoolExecutor(2) as pool:
        table = warm_journal(engine)
        engine.start_worker("cn", "cn1")
        engine.wait("the queue has the new CN", lambda: engine.queue_slots() == 2 + 2)
        with stalled_downloads(engine, "journal"):
            cold = [pool.submit(report, engine, table, number) for number in (8, 9)]
            engine.wait("both run on the new CN", lambda: engine.metric("cn1", "roost_tasks_running ") == 2)
            for number in range(10, 16):
                report(engine, table, number)
            assert not any(one.done() for one in cold)
        for one in cold:
            one.result()
        assert engine.run(table.report("trial", 16)).tasks == 2 + 1


@pytest.mark.long("limits")
def test_long_queries_do_not_keep_a_new_cn_idle():
    with VirtualLake(cn_conf="mem_limit = 512M\nroost_slots = 6") as engine, ThreadPoolExecutor(11) as pool:
        warm_journal(engine)
        # Their reports are too large for a short-query slot.
        slow, large = (engine.table(name, 60, columns=4, rows=200000, file_mb=256, days=300) for name in ("slow", "large"))
        with stalled_downloads(engine, "slow"):
            long = [pool.submit(report, engine, slow, number) for number in range(6)]
            engine.wait("the previous owner is full", lambda: engine.metric("cn0", "roost_tasks_running ") == 6)
            engine.start_worker("cn", "cn1")
            long += [pool.submit(report, engine, slow, number) for number in range(6, 11)]
            engine.wait("the new CN runs all that wait", lambda: engine.metric("cn1", "roost_tasks_running ") == 5)
            report(engine, large, 0)
            assert not any(one.done() for one in long)
        for one in long:
            one.result()
