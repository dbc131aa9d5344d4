"""Stream Load: rows that change some columns only, or only when they are newer; small ones that share a transaction; large ones
that are read in slices."""
import bz2
import gzip
import json
import threading

import pytest
from faults_fixture import KINDS, Faulty

ROWS = 600_000


@pytest.fixture(scope="module")
def engine():
    # So small that a slice is 16 MB.
    with Faulty(be=2, cn=1, worker_conf="mem_limit = 256M") as e:
        e.sql("CREATE DATABASE d")
        yield e


def rows(engine, table):
    return engine.sql(f"SELECT * FROM {table} ORDER BY k", database="d")


def load(engine, table, body, **headers):
    answer = engine.stream_load("d", table, body, column_separator=",", **headers)
    assert answer["Status"] == "Success", answer["Message"]
    return answer


@pytest.mark.parametrize("kind", KINDS)
def test_columns_that_are_not_loaded_stay(engine, kind):
    engine.sql(f"CREATE TABLE part_{kind} (k BIGINT NOT NULL, a VARCHAR(20), b INT DEFAULT '7', c BIGINT) PRIMARY KEY (k) {KINDS[kind]}",
               database="d")
    table = f"part_{kind}"
    load(engine, table, "1,one,1,10\n2,two,2,20\n3,three,3,30\n")
    load(engine, table, "1,uno\n4,quattro\n1,eins\n", partial_update="true", columns="k,a")
    assert rows(engine, table) == ((1, "eins", 1, 10), (2, "two", 2, 20), (3, "three", 3, 30), (4, "quattro", 7, None))
    load(engine, table, "x,2,hello\n", partial_update="true", columns="w,k,v,b=length(v)")
    assert rows(engine, table)[1] == (2, "two", 5, 20)
    load(engine, table, "3,0,1\n2,9,0\n", partial_update="true", columns="k,c,__op")
    assert rows(engine, table) == ((1, "eins", 1, 10), (2, "two", 5, 9), (4, "quattro", 7, None))


@pytest.mark.parametrize("kind", KINDS)
def test_older_rows_change_nothing(engine, kind):
    table = f"newer_{kind}"
    engine.sql(f"CREATE TABLE {table} (k BIGINT NOT NULL, at INT, v VARCHAR(20)) PRIMARY KEY (k) {KINDS[kind]}", database="d")
    load(engine, table, "1,5,five\n2,5,five\n")
    load(engine, table, "1,4,older\n2,6,newer\n3,1,new\n", merge_condition="at")
    assert rows(engine, table) == ((1, 5, "five"), (2, 6, "newer"), (3, 1, "new"))
    load(engine, table, "1,1,none\n", merge_condition="at")
    assert rows(engine, table)[0] == (1, 5, "five")
    load(engine, table, "1,9\n2,1\n", merge_condition="at", partial_update="true", columns="k,at")
    assert rows(engine, table) == ((1, 9, "five"), (2, 6, "newer"), (3, 1, "new"))


def test_what_an_update_needs(engine):
    engine.sql("CREATE TABLE dup (k BIGINT, v INT) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
    engine.sql("CREATE TABLE prim (k BIGINT NOT NULL, v INT) PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
    for table, headers, says in (("dup", {"partial_update": "true", "columns": "k"}, "PRIMARY KEY"),
                                 ("dup", {"merge_condition": "v"}, "PRIMARY KEY"),
                                 ("prim", {"partial_update": "true"}, "columns"),
                                 ("prim", {"partial_update": "true", "columns": "v"}, "key column k"),
                                 ("prim", {"merge_condition": "w"}, "merge_condition")):
        answer = engine.stream_load("d", table, "1\n" if len(headers) == 2 else "1,2\n", column_separator=",", **headers)
        assert answer["Status"] == "Fail", headers
        assert says in answer["Message"], answer


def test_sums_are_taken_back(engine):
    engine.sql("CREATE TABLE sums (k BIGINT, n BIGINT SUM, m INT MAX) AGGREGATE KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
    load(engine, "sums", "1,10,5\n2,20,6\n")
    load(engine, "sums", "1,10,1\n2,5,7\n", negative="true")
    assert rows(engine, "sums") == ((1, 0, 5), (2, 15, 7))
    load(engine, "sums", "2,1,1\n", negative="true", columns="k,x,m,n=CAST(x AS INT)")
    assert rows(engine, "sums")[1] == (2, 14, 7)
    load(engine, "dup", "1,2\n", negative="false")
    assert "negative" in engine.stream_load("d", "dup", "1,2\n", column_separator=",", negative="true")["Message"]


def test_only_the_named_partitions_take_rows(engine):
    engine.sql("""CREATE TABLE parts (k BIGINT, d DATE) PARTITION BY RANGE (d) (PARTITION p1 VALUES LESS THAN ('2024-02-01'),
        PARTITION p2 VALUES LESS THAN ('2024-03-01')) DISTRIBUTED BY HASH(k) BUCKETS 2""", database="d")
    load(engine, "parts", "1,2024-01-05\n", partitions="p1")
    load(engine, "parts", "2,2024-02-05\n", partitions="p1, p2")
    for partitions, says in (("p2", "out of partition"), ("p3", "no partition p3")):
        answer = engine.stream_load("d", "parts", "3,2024-01-05\n", column_separator=",", partitions=partitions)
        assert answer["Status"] == "Fail"
        assert says in answer["Message"], answer
    assert [r[0] for r in rows(engine, "parts")] == [1, 2]


def test_updates_at_once_lose_nothing(engine):
    """Each of them reads the row that another changes."""
    engine.sql("CREATE TABLE race (k BIGINT NOT NULL, a INT, b INT, c INT) PRIMARY KEY (k) DISTRIBUTED BY HASH(k) BUCKETS 1", database="d")
    load(engine, "race", "".join(f"{k},0,0,0\n" for k in range(50)))

    def update(column):
        for value in range(1, 5):
            load(engine, "race", "".join(f"{k},{value}\n" for k in range(50)), partial_update="true", columns=f"k,{column}")

    threads = [threading.Thread(target=update, args=(column,)) for column in "abc"]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert engine.sql("SELECT DISTINCT a, b, c FROM race", database="d") == ((4, 4, 4),)


def test_small_loads_share_a_transaction(engine):
    engine.sql("CREATE TABLE small (k BIGINT, v VARCHAR(20)) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
    answers = []

    def one(k):
        answers.append(load(engine, "small", f"{k},v{k}\n", enable_merge_commit="true", merge_commit_interval_ms="2000"))

    threads = [threading.Thread(target=one, args=(k,)) for k in range(40)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert rows(engine, "small") == tuple((k, f"v{k}") for k in range(40))
    assert len({a["TxnId"] for a in answers}) < 20


@pytest.mark.long("limits")
def test_a_large_file_is_read_in_slices(engine):
    """The same rows whatever the file is like; quotes hold line ends where a slice could end."""
    lines = [f'{k},"a ""quoted""\n text, {k}",{k % 97}' for k in range(ROWS)]
    text = "\n".join(lines)
    objects = ",\n".join(json.dumps({"k": k, "v": f'a "quoted"\n text, {k}', "n": k % 97}) for k in range(ROWS))
    assert min(len(text), len(objects)) > 1.2 * 2**24
    quoted = {"column_separator": ",", "enclose": '"'}
    files = {"plain": (text.encode(), quoted), "gzip": (gzip.compress(text.encode(), 1), {**quoted, "compression": "gzip"}),
             "bzip2": (bz2.compress(text.encode(), 1), {**quoted, "compression": "bzip2"}),
             "list": (f"[{objects}]".encode(), {"format": "json", "strip_outer_array": "true"})}
    for name, (body, headers) in files.items():
        engine.sql("DROP TABLE IF EXISTS large", database="d")
        engine.sql("CREATE TABLE large (k BIGINT, v VARCHAR(100), n INT) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
        answer = engine.stream_load("d", "large", body, **headers)
        assert (answer["Status"], answer["NumberLoadedRows"]) == ("Success", ROWS), (name, answer)
        assert engine.sql("SELECT count(DISTINCT k), sum(n), sum(v = concat('a \"quoted\"\\n text, ', k)) FROM large", database="d") == (
            (ROWS, sum(k % 97 for k in range(ROWS)), ROWS),), name


def test_a_bad_row_of_a_late_slice_is_named(engine):
    engine.sql("CREATE TABLE late (k BIGINT NOT NULL, v VARCHAR(200)) DISTRIBUTED BY HASH(k) BUCKETS 2", database="d")
    body = "".join(f"{k},{'v' * 90}\n" for k in range(ROWS)) + "x,bad\n"
    answer = engine.stream_load("d", "late", body, column_separator=",")
    assert answer["Status"] == "Fail"
    assert f"row {ROWS + 1}" in answer["Message"], answer
    assert engine.sql("SELECT count(*) FROM late", database="d") == ((0,),)
