"""Large scans are handed out in splits."""
import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor

import pyarrow as pa
import pyarrow.parquet as pq
from engine_fixture import Engine
from faults_fixture import KINDS, Faulty, call
from freezing import freeze
from virtual_fixture import MANY_CORES

SPLITS, ROWS = 12, 360000
SETTINGS = "SET roost_split_bytes = 1, enable_profile = true"


def splits_done(engine):
    """Of the running query."""
    for query in engine.rows("SHOW RUNNING QUERIES"):
        status, _, body = call(engine.http_port, "GET", f"/api/roost/profile?query_id={query['QueryId']}",
                               headers={"Authorization": "Basic cm9vdDo="})
        if status == 200 and json.loads(body).get("stages"):
            return json.loads(body)["stages"][0].get("done")
    return None


def test_a_new_node_takes_the_splits_of_a_slow_one():
    with Faulty(be=0, cn=1) as engine, ThreadPoolExecutor(1) as pool:
        engine.sql("CREATE DATABASE d")
        engine.sql(f"CREATE TABLE d.t (p INT NOT NULL, k BIGINT) PARTITION BY (p) {KINDS['bucket']}")
        engine.sql(f"INSERT INTO d.t SELECT range % {SPLITS}, range FROM range({ROWS})")
        sql = "SELECT count(*), sum(k) FROM d.t"
        assert engine.sql("EXPLAIN " + sql, init_command=SETTINGS)[0][3] == str(SPLITS)
        slow = engine.executor("cn0")
        freeze(slow)
        try:
            answer = pool.submit(engine.sql, sql, init_command=SETTINGS)
            engine.wait("the query runs", lambda: splits_done(engine) == 0)
            engine.start_worker("cn", "cn1")
            engine.wait("only the slow node's running splits are left", lambda: (splits_done(engine) or 0) >= SPLITS - 2)
        finally:
            os.kill(slow, signal.SIGCONT)
        assert answer.result() == ((ROWS, ROWS * (ROWS - 1) // 2),)


def test_many_small_lake_files_are_split_only_on_request(tmp_path):
    files, folder = 1100, tmp_path / "roost/many"
    folder.mkdir(parents=True)
    for n in range(files):
        pq.write_table(pa.table({"k": [n]}), folder / f"{n}.parquet")
    where = f"roost_bucket_path = {tmp_path}"
    with Engine(be=0, cn=1, fe_conf=f"{where}\naws_s3_path = roost\nroost_everywhere_rows = 100",
                worker_conf=where + "\nnum_cores = 2") as engine:
        sql = "SELECT count(*), sum(k) FROM FILES('path' = 's3://roost/many/*.parquet')"
        for bytes_of_split, tasks in ((0, "1"), (1 << 30, "4")):
            setting = f"SET roost_split_bytes = {bytes_of_split}"
            assert engine.sql("EXPLAIN " + sql, init_command=setting)[0][3] == tasks
            assert engine.sql(sql, init_command=setting) == ((files, files * (files - 1) // 2),)


def test_files_that_are_downloaded_whole_are_split_by_size(tmp_path):
    """All files of a task must fit the disk at once, however many threads read them."""
    files, folder = 6, tmp_path / "roost/text"
    folder.mkdir(parents=True)
    for n in range(files):
        (folder / f"{n}.csv").write_text("1\t2\t3\t4\t5\t6\t7\t8\n" * 300000)
        os.truncate(folder / f"{n}.csv", 1 << 30)
    where = f"roost_bucket_path = {tmp_path}"
    with Engine(be=0, cn=1, fe_conf=f"{where}\naws_s3_path = roost", worker_conf=f"{where}\n{MANY_CORES}") as engine:
        plan = engine.sql("EXPLAIN SELECT count(*) FROM FILES('path' = 's3://roost/text/*.csv', 'format' = 'csv')")
        assert plan[0][3] == str(files)
