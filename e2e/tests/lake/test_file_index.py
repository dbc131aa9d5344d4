"""The FE's index of an Iceberg table's files, by the manifests that it downloads."""
import concurrent.futures
import os

import pytest
from virtual_fixture import VirtualLake


@pytest.fixture(scope="module")
def lake():
    with VirtualLake() as engine:
        yield engine


def test_any_column_prunes_without_another_download(lake):
    table = lake.table("wide", 300, columns=200, manifest_files=100)
    assert lake.run(f"EXPLAIN SELECT amount FROM {table.name}").requests.manifests.objects == 3
    for name, _, _ in table.columns[4:100:8]:
        assert not lake.run(f"EXPLAIN SELECT amount FROM {table.name} WHERE {name} IS NULL").requests.manifests
        assert "files=300/300" not in str(lake.sql(f"EXPLAIN SELECT amount FROM {table.name} WHERE {name} IS NULL"))


def test_many_manifests_are_downloaded_at_once(lake):
    table = lake.table("streamed", 200, manifest_files=1)
    lake.store.in_rounds = True
    manifests = lake.run(f"EXPLAIN SELECT amount FROM {table.name}").requests.manifests
    lake.store.in_rounds = False
    assert manifests.objects == 200 and manifests.rounds <= 6


def test_concurrent_queries_share_the_threads_that_download(lake):
    table, queries, tasks = lake.table("awaited", 200, manifest_files=1), 8, f"/proc/{lake.processes['fe'].popen.pid}/task"
    idle = most = len(os.listdir(tasks))
    lake.store.delay = 0.5
    with concurrent.futures.ThreadPoolExecutor(queries) as pool:
        running = [pool.submit(lake.sql, f"EXPLAIN SELECT amount + {i} FROM {table.name}") for i in range(queries)]
        while concurrent.futures.wait(running, timeout=0.05).not_done:
            most = max(most, len(os.listdir(tasks)))
    lake.store.delay = 0
    assert all(query.result() for query in running)
    assert most - idle <= 128 + 32 * queries


def test_a_limit_needs_few_manifests(lake):
    table = lake.table("previewed", 2000, manifest_files=20)
    assert 1 <= lake.run(f"SELECT amount FROM {table.name} LIMIT 10").requests.manifests.objects <= 4
