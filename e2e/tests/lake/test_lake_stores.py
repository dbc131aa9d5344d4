"""Object stores without conditional writes, and what other engines expect of the tables that Roost reads and writes."""
import datetime
import urllib.parse

import pyarrow as pa
import pytest
from pyiceberg.table import StaticTable

from engine_fixture import Engine
from lake_fixture import Lake, parquet, properties
from store_proxy import StoreProxy

pytestmark = pytest.mark.long("faults")


@pytest.fixture(scope="module")
def lake():
    with Lake(be=1) as e:
        e.sql("CREATE DATABASE folder.d")
        yield e


@pytest.mark.parametrize("habit", ["rejects", "ignores"])
def test_a_store_without_conditional_writes(lake, habit):
    def rule(request):
        if request.method == "PUT" and request.headers["If-None-Match"]:
            request.answer = (501, "NotImplemented") if habit == "rejects" else (200, "") if ".roost-probe" in request.path else None

    with StoreProxy(urllib.parse.urlsplit(lake.endpoint).port) as proxy:
        proxy.rule = rule
        keys = lake.keys | {"aws.s3.endpoint": proxy.url, "aws.s3.multipart.part_size": "8388608"}
        lake.catalog(habit, keys | {"type": "iceberg", "iceberg.catalog.type": "hadoop", "warehouse": f"s3://lake/{habit}"})
        lake.sql(f"CREATE DATABASE {habit}.d")
        lake.refused(f"CREATE TABLE {habit}.d.t (k INT)", f"{habit} conditional writes")
        lake.sql(f"INSERT INTO FILES('path' = 's3://lake/{habit}/d/out/', 'format' = 'parquet', {properties(keys)}) SELECT 7 AS k")
        assert lake.sql(f"SELECT k FROM {habit}.d.out") == ((7,),)
        proxy.shutdown()


def test_commits_share_a_probe(lake):
    probes = set()

    def rule(request):
        if ".roost-probe" in request.path:
            probes.add(request.path)

    with StoreProxy(urllib.parse.urlsplit(lake.endpoint).port) as proxy:
        proxy.rule = rule
        lake.catalog("obeys", lake.keys | {"aws.s3.endpoint": proxy.url, "type": "iceberg", "iceberg.catalog.type": "hadoop",
                                           "warehouse": "s3://lake/obeys"})
        lake.sql("CREATE DATABASE obeys.d")
        lake.sql("CREATE TABLE obeys.d.t (k INT)")
        for k in range(3):
            lake.sql(f"INSERT INTO obeys.d.t VALUES ({k})")
        assert 1 <= len(probes) <= 2
        proxy.shutdown()


def test_the_built_in_volume_is_probed(lake):
    def rule(request):
        request.answer = (200, "") if request.method == "PUT" and ".roost-probe" in request.path else None

    with StoreProxy(urllib.parse.urlsplit(lake.endpoint).port) as proxy:
        proxy.rule = rule
        conf = (f"aws_s3_endpoint = {proxy.url}\naws_s3_path = lake/volume\naws_s3_region = us-east-1\n"
                f"aws_s3_access_key = {lake.keys['aws.s3.access_key']}\naws_s3_secret_key = {lake.keys['aws.s3.secret_key']}\n")
        with Engine(be=0, fe_conf=conf) as e:
            e.wait("the leader warns", lambda: "ignores conditional writes" in (e.folder / "fe.log").read_text())
        proxy.shutdown()


def test_the_version_hint_follows_each_commit(lake):
    lake.sql("CREATE TABLE folder.d.hinted (code CHAR(2), more ARRAY<CHAR(3)>)")
    for n in (1, 2):
        lake.sql("INSERT INTO folder.d.hinted VALUES ('NO', ['NOK'])")
        table = StaticTable.from_metadata("s3://lake/folder/d/hinted", lake.file_io)
        assert table.scan().to_arrow().to_pylist() == [{"code": "NO", "more": ["NOK"]}] * n


def test_required_nested_fields(lake):
    number = pa.field("n", pa.int32(), nullable=False)
    lake.judges["glue"].create_table("d.strict", pa.schema({"s": pa.list_(pa.struct([number])), "l": pa.list_(number),
                                                           "m": pa.map_(pa.string(), number)}))
    for column, bad in ("s", "[named_struct('n', 1), named_struct('n', NULL)]"), ("l", "[1, NULL]"), ("m", "map{'a': NULL}"):
        lake.refused(f"INSERT INTO glue.d.strict ({column}) VALUES ({bad})", f"'{column}' has a required")
    lake.sql("INSERT INTO glue.d.strict VALUES ([NULL], [], NULL), ([named_struct('n', 1)], [2], map{'a': 3})")
    assert lake.sql("SELECT count(*) FROM glue.d.strict") == ((2,),)


def test_a_folder_merges_its_schemas_and_checks_the_rest(lake):
    late = {"net": [2.5], "at": [datetime.datetime(2025, 1, 2, 3, 4)], "added": ["x"]}
    lake.put("folder/d/grown/1.parquet", parquet(pa.table({"net": [1], "at": [datetime.date(2025, 1, 1)]})))
    lake.put("folder/d/grown/2.parquet", parquet(pa.table(late)))
    assert lake.sql("SELECT * FROM folder.d.grown ORDER BY 1") == ((1, datetime.datetime(2025, 1, 1), None), (2.5, late["at"][0], "x"))
    for i in range(9):
        lake.put(f"folder/d/odd/{i}.parquet", parquet(pa.table({"net": [0.5 if i == 1 else i]})))
    lake.refused("SELECT sum(net) FROM folder.d.odd", "column net is BIGINT, but DOUBLE")


def test_a_folder_rounds_no_integer_to_a_double(lake):
    for i, value in enumerate([2**53 + 1, 0.5]):
        lake.put(f"folder/d/huge/{i}.parquet", parquet(pa.table({"id": [value]})))
    lake.refused("SELECT id FROM folder.d.huge", str(2**53 + 1))
