"""Counts of files and requests on Iceberg tables of many large files. e2e/bench/terabytes_bench.py measures the times."""
import pytest
from upsert_table import CENTS, Upserts
from virtual_fixture import MANY_CORES, VirtualLake
from virtual_table import LAST_DAY, Report


@pytest.fixture(scope="module")
def lake():
    with VirtualLake(cn_conf=f"{MANY_CORES}\nroost_spot = true") as engine:
        yield engine


def test_a_report_downloads_only_the_files_and_manifests_of_its_period(lake):
    table = lake.table("periods", 1096, file_mb=256, manifest_files=100)
    requests = lake.run(table.report("trial", 0, days=31)).requests
    assert (requests.data.objects, requests.manifests.objects) == (31, 1)
    assert sum(request.size for request in requests.data) < 31 * table.size / 100


def test_an_append_costs_one_manifest_and_one_file(lake):
    table = lake.table("appended", 30, days=30, manifest_files=10)
    lake.warm(table, "income")
    assert not lake.run(table.report("income", 1)).requests
    table.append([LAST_DAY])
    lake.run(f"REFRESH EXTERNAL TABLE {table.name}")
    requests = lake.run(table.report("income", 2)).requests
    assert requests.data.objects == 1 and requests.manifests.objects <= 1


def test_the_delete_files_of_a_data_file_are_downloaded_in_parallel(lake):
    table = Upserts(lambda key, body: lake.store.put(f"lake/{key}", body), "corrected")
    table.key = "d/corrected"
    places = table.append([{CENTS: cents} for cents in range(100)], None)
    table.commit()
    for place in places[:40]:
        table.delete_places([place])
    table.commit()
    lake.store.delay = 0.5
    try:
        requests = lake.run(Report("SELECT count(*), sum(cents) FROM lake.d.corrected", ((60, sum(range(40, 100))),))).requests
    finally:
        lake.store.delay = 0
    assert requests.data.objects == 1 + 40
    assert requests.data.rounds <= 10
