"""SHOW PROC and the tables of information_schema that administration tools read."""

import concurrent.futures
import json

import pymysql
import pytest
from engine_fixture import Engine
from faults_fixture import Faulty

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def engine():
    with Engine() as e:
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT NOT NULL) PARTITION BY (k) DISTRIBUTED BY HASH(k) BUCKETS 3",
                    "INSERT INTO d.t WITH LABEL first VALUES (1), (2)", "ANALYZE TABLE d.t", "CREATE USER ann"):
            e.sql(sql)
        yield e


def test_proc_paths(engine):
    def proc(path):
        return engine.rows(f"SHOW PROC '{path}'")

    db, = (row for row in proc("/dbs") if row["DbName"] == "d")
    table, = proc(f"/dbs/{db['DbId']}")
    assert [db["TableNum"], table["PartitionColumnName"], table["PartitionNum"], table["ReplicaCount"]] == ["1", "k", "2", "3"]
    assert proc(f"/dbs/d/{table['TableId']}/partitions/") == engine.rows("SHOW PARTITIONS FROM d.t")
    assert proc("/jobs/d")[0]["Finished"] == "1" and proc("/jobs/d/load")[0]["Label"] == "first"
    assert proc("/catalog")[0]["Catalog"] == "default_catalog" and not proc("/routine_loads")
    with engine.connect() as link:
        link.query("BEGIN")
        link.query("INSERT INTO d.t VALUES (1)")
        assert int(proc("/transactions/d")[0]["Number"]) == len(proc("/transactions/d/running")) > 0
    for path in "/dbs/none", "/dbs/d/none", "/dbs/d/t/none", "/jobs/d/none", "dbs", "/none/d":
        with pytest.raises(pymysql.Error, match="doesn't exist"):
            proc(path)


def test_system_tables(engine):
    def select(sql, **options):
        return engine.sql(f"SELECT {sql}", database="information_schema", **options)

    assert select("DISTINCT `catalog`, `table` FROM analyze_status") == (("default_catalog", "t"),)
    assert select("variable_value, default_value, is_changed FROM verbose_session_variables WHERE variable_name = 'query_timeout'",
                  init_command="SET query_timeout = 777") == (("777", "300", 1),)
    assert select("DISTINCT data_version = visible_version, is_in_memory, max_cs FROM partitions_meta") == ((1, 0, None),)
    assert select("DISTINCT be_id FROM be_metrics WHERE value > 0") == ((int(engine.nodes("be")[0]["BackendId"]),),)
    with engine.connect() as link, concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(link.query, "SELECT sleep(200) FROM d.t")
        try:
            engine.wait("it runs", lambda: select("1 FROM warehouse_queries WHERE state = 'RUNNING' AND `query` LIKE '%sleep%'"))
            assert select("warehouse_name FROM warehouse_metrics WHERE queue_running_length > 0") == (("default_warehouse",),)
            for table in "analyze_status", "be_metrics", "warehouse_queries", "warehouse_metrics":
                assert not select(f"* FROM {table}", user="ann")
        finally:
            engine.sql(f"KILL QUERY {link.thread_id()}")


def test_proc_paths_below_tables_and_groups(engine):
    def proc(path):
        return engine.rows(f"SHOW PROC '{path}'")

    index, = proc("/dbs/d/t/index_schema")
    assert proc(f"/dbs/d/t/index_schema/{index['IndexId']}") == engine.rows("SHOW COLUMNS FROM d.t")
    assert proc(f"/dbs/d/t/partitions/{proc('/dbs/d/t/partitions')[0]['PartitionId']}/t") == engine.rows("SHOW TABLET FROM d.t")
    assert ("first", "VISIBLE") in [(row["Label"], row["TransactionStatus"]) for row in proc("/transactions/d/finished")]
    engine.sql("CREATE DATABASE grouped")
    for name in "ab":
        engine.sql(f"CREATE TABLE grouped.{name} (k INT) DISTRIBUTED BY HASH(k) BUCKETS 2 PROPERTIES ('colocate_with' = 'g')")
    group, = proc("/colocation_group")
    assert set(group["TableIds"].split(", ")) == {row["TableId"] for row in proc("/dbs/grouped")}
    assert [group["BucketsNum"], group["DistCols"], group["IsStable"]] == ["2", "int", "true"]
    assert proc("/tasks")[-1] == {"TaskType": "Total", "FailedNum": "0", "TotalNum": "0"}
    engine.sql("DROP DATABASE grouped FORCE")
    with pytest.raises(pymysql.Error, match="denied"):
        engine.sql("SHOW PROC '/current_backend_instances'", user="ann")


def test_tables_of_nodes_and_jobs():
    def select(sql, **options):
        return e.sql(f"SELECT {sql}", database="information_schema", **options)

    with Faulty(s3=False) as e, e.connect() as link:
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t (k INT) DISTRIBUTED BY HASH(k) BUCKETS 1", "CREATE USER ann",
                    "INSERT INTO d.t WITH LABEL first VALUES (1), (2)",
                    "CREATE MATERIALIZED VIEW d.v REFRESH DEFERRED MANUAL AS SELECT k FROM d.t",
                    "REFRESH MATERIALIZED VIEW d.v WITH SYNC MODE"):
            e.sql(sql)
        link.query("BEGIN")
        link.query("INSERT INTO d.t VALUES (1)")
        assert ("t", "PREPARE") in select("table_names, state FROM running_transactions WHERE timeout_ms > 0")
        assert select("num_row FROM be_txns JOIN loads ON txn_id = id WHERE label = 'first'") == ((2,),)
        assert select("table_name, refresh_state FROM materialized_view_refresh_jobs") == (("v", "SUCCESS"),)
        assert select("value FROM fe_metrics WHERE name = 'node_info' AND labels = 'type=be_node_num,state=total'") == ((1,),)
        assert (e.processes["fe"].popen.pid, "roost-fe") in select("thread_id, thread_name FROM fe_threads WHERE cpu_time_ms >= 0")
        assert (e.processes["be0"].popen.pid, "roost-be") in select("tid, name FROM be_threads WHERE bound_cpus > 0")
        assert select("log FROM be_logs WHERE level = 'INFO'")[0][0] in e.processes["be0"].tail(1000)
        assert select("candidates_num, base_compaction_concurrency FROM be_compactions") == ((0, 0),)
        for table in ("be_compactions", "be_logs", "be_threads", "be_txns", "fe_metrics", "fe_threads", "materialized_view_refresh_jobs",
                      "running_transactions"):
            assert not select(f"* FROM {table}", user="ann")
        e.kill("be0")
        tablet = e.rows("SHOW TABLET FROM d.t")[0]["TabletId"]
        e.wait("the tablet is unhealthy", lambda: int(tablet) in json.loads(e.rows("SHOW PROC '/statistic/d'")[0]["UnhealthyTablets"]))
