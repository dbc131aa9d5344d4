"""AUTO_INCREMENT: every row has a number of its own, however it comes, also after the FE was killed."""
import threading

import pymysql
import pytest
from faults_fixture import KINDS, Faulty, refused


@pytest.fixture(scope="module")
def engine():
    with Faulty(be=2, cn=1) as e:
        e.sql("CREATE DATABASE d")
        yield e


def numbers(engine, table):
    return [row[0] for row in engine.sql(f"SELECT id FROM d.{table} ORDER BY id")]


@pytest.mark.parametrize("kind", KINDS)
def test_rows_are_numbered(engine, kind):
    table = f"t_{kind}"
    engine.sql(f"CREATE TABLE d.{table} (id BIGINT NOT NULL AUTO_INCREMENT, k BIGINT, v VARCHAR(20)) {KINDS[kind]}")
    engine.sql(f"INSERT INTO d.{table} (k, v) VALUES (1, 'a'), (2, 'b'), (3, 'c')")
    engine.sql(f"INSERT INTO d.{table} (v, k) VALUES ('d', 4)")
    assert engine.sql(f"SELECT * FROM d.{table} ORDER BY k") == ((1, 1, "a"), (2, 2, "b"), (3, 3, "c"), (4, 4, "d"))
    engine.sql(f"INSERT INTO d.{table} (k) SELECT k FROM d.{table}")
    answer = engine.stream_load("d", table, "".join(f"{k},x\n" for k in range(1000)), column_separator=",", columns="k,v")
    assert answer["Status"] == "Success", answer
    engine.sql(f"INSERT INTO d.{table} VALUES (-7, 7, 'own')")
    found = numbers(engine, table)
    assert len(found) == len(set(found)) == 1009
    assert "AUTO_INCREMENT" in engine.sql(f"SHOW CREATE TABLE d.{table}")[0][1]
    assert engine.sql(f"DESC d.{table}")[0][4:] == (None, "auto_increment")


@pytest.mark.parametrize("kind", KINDS)
def test_explicit_values_advance_the_counter(engine, kind):
    table = f"own_{kind}"
    engine.sql(f"CREATE TABLE d.{table} (id BIGINT NOT NULL AUTO_INCREMENT, k BIGINT) {KINDS[kind]}")
    engine.sql(f"INSERT INTO d.{table} VALUES (500, 1), (3, 1)")
    engine.sql(f"INSERT INTO d.{table} (k) VALUES (2)")
    assert engine.stream_load("d", table, "900000\t3\n")["Status"] == "Success"
    engine.sql(f"INSERT INTO d.{table} (k) VALUES (4)")
    assert engine.sql(f"SELECT id FROM d.{table} WHERE k IN (2, 4) ORDER BY k") == ((501,), (900001,))


def test_numbers_are_given_once(engine):
    engine.sql("CREATE TABLE d.many (id BIGINT AUTO_INCREMENT, k BIGINT) PRIMARY KEY (id) DISTRIBUTED BY HASH(id) BUCKETS 2")

    def load(first):
        for k in range(first, first + 5):
            assert engine.stream_load("d", "many", f"{k}\n" * 10, columns="k")["Status"] == "Success"
            engine.sql(f"INSERT INTO d.many (k) VALUES ({k}), ({k})")

    threads = [threading.Thread(target=load, args=(n * 5,)) for n in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert engine.sql("SELECT count(*), count(DISTINCT id) FROM d.many") == ((240, 240),)
    engine.kill("fe")
    engine.back("fe")
    engine.wait_alive()
    engine.wait("loads go on", lambda: engine.stream_load("d", "many", "1\n2\n", columns="k")["Status"] == "Success")
    assert engine.sql("SELECT count(DISTINCT id) FROM d.many")[0][0] >= 242


def test_what_such_a_column_is(engine):
    refused(engine, "CREATE TABLE d.no (id INT AUTO_INCREMENT, k INT)", 1064)
    refused(engine, "CREATE TABLE d.no (id BIGINT AUTO_INCREMENT, k BIGINT AUTO_INCREMENT)", 1064)
    engine.sql("CREATE TABLE d.plain (k BIGINT)")
    refused(engine, "ALTER TABLE d.plain ADD COLUMN id BIGINT AUTO_INCREMENT", 1064)


@pytest.mark.parametrize(("name", "option", "statements"), [
    ("mixed", "AUTO_INCREMENT", ["INSERT INTO {t} VALUES (1, 1), (NULL, 2), ('2', 3), (DEFAULT, 4)"]),
    ("computed", "AUTO_INCREMENT", ["INSERT INTO {t} VALUES (NULL, 1), (1 + 1, 2), (0.1e1, 3), (DEFAULT, 4)"]),
    ("uncommitted", "AUTO_INCREMENT", ["BEGIN", "INSERT INTO {t} VALUES (1, 1), (2, 2)", "INSERT INTO {t} (k) VALUES (3), (4)", "COMMIT"]),
    ("altered", "", ["INSERT INTO {t} VALUES (1, 1), (2, 2)", "ALTER TABLE {t} MODIFY COLUMN id BIGINT NOT NULL AUTO_INCREMENT",
                     "INSERT INTO {t} (k) VALUES (3), (4)"])])
def test_generated_values_replace_no_row(engine, name, option, statements):
    engine.sql(f"CREATE TABLE d.{name} (id BIGINT NOT NULL {option}, k INT) PRIMARY KEY (id)")
    with engine.connect() as connection, connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement.format(t=f"d.{name}"))
    assert engine.sql(f"SELECT k FROM d.{name} ORDER BY k") == ((1,), (2,), (3,), (4,))


@pytest.mark.parametrize(("name", "rows", "headers"), [
    ("before", "2\t1\n\t2\n", {}), ("after", "\t1\n1\t2\n", {}), ("derived", "1\t1\n\t2\n", {"columns": "n, k, id = n * 2"}),
    ("conditional", "2\t1\n\t2\n", {"merge_condition": "k"})])
def test_a_load_with_colliding_values_fails_once(engine, name, rows, headers):
    table = f"load_{name}"
    engine.sql(f"CREATE TABLE d.{table} (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    assert "values overlap" in engine.stream_load("d", table, rows, label=table, **headers)["Message"]
    assert numbers(engine, table) == []
    assert engine.stream_load("d", table, rows, label=table, **headers)["Status"] == "Success"
    assert engine.sql(f"SELECT k FROM d.{table} ORDER BY k") == ((1,), (2,))


def test_a_load_may_mix_values_that_cannot_collide(engine):
    engine.sql("CREATE TABLE d.apart (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    assert engine.stream_load("d", "apart", "1\t1\n\t2\n3\t3\n900\t4\n")["Status"] == "Success"
    assert engine.stream_load("d", "apart", "1\t1\n\t2\n5000\t3\n")["Status"] == "Success"
    assert len(numbers(engine, "apart")) == 6


def test_a_merge_generates_values_above_its_explicit_ones(engine):
    engine.sql("CREATE TABLE d.merged (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    merge = """MERGE INTO d.merged t USING (SELECT generate_series AS k FROM TABLE(generate_series(1, 4))) s ON t.k = s.k
               WHEN NOT MATCHED AND s.k > 1 THEN INSERT VALUES (s.k - 1, s.k) WHEN NOT MATCHED THEN INSERT (k) VALUES (s.k)"""
    engine.sql(merge)
    assert numbers(engine, "merged")[:-1] == [1, 2, 3] and numbers(engine, "merged")[-1] < 9


@pytest.mark.parametrize(("name", "key", "write", "headers"), [
    ("merge", "PRIMARY", "MERGE INTO {t} t USING (SELECT 2 AS id) s ON s.id = t.id WHEN NOT MATCHED THEN INSERT (id, k) VALUES (2, 9)",
     None),
    ("update", "UNIQUE", "UPDATE {t} SET id = 2, k = 9", None),
    ("wide", "PRIMARY", "2\t9\t0\n900\t8\t0\n", {}),
    ("mixed", "PRIMARY", "2\t9\t0\n\t8\t0\n", {}),
    ("mixed_partial", "PRIMARY", "2\t9\n\t8\n", {"partial_update": "true", "columns": "id, k"}),
    ("partial", "PRIMARY", "2\t9\n", {"partial_update": "true", "columns": "id, k"}),
    ("conditional", "PRIMARY", "2\t9\t0\n", {"merge_condition": "k"})])
def test_a_generated_value_replaces_no_row_committed_meanwhile(engine, name, key, write, headers):
    table = f"raced_{name}"
    engine.sql(f"CREATE TABLE d.{table} (id BIGINT NOT NULL AUTO_INCREMENT, k INT, v INT) {key} KEY (id)")
    engine.sql(f"INSERT INTO d.{table} (k, v) VALUES (1, 0)")
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute(f"INSERT INTO d.{table} VALUES (NULL, 2, 0)")
        if headers is None:
            engine.sql(write.format(t=f"d.{table}"))
        else:
            assert engine.stream_load("d", table, write, **headers)["Status"] == "Success"
        with pytest.raises(pymysql.MySQLError, match="Another write has specified"):
            cursor.execute("COMMIT")
    assert engine.scalar(f"SELECT k FROM d.{table} WHERE id = 2") == 9


def test_other_writes_do_not_conflict_with_a_generated_value(engine):
    engine.sql("CREATE TABLE d.beside (id BIGINT NOT NULL AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    engine.sql("INSERT INTO d.beside (k) VALUES (1)")
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO d.beside (k) VALUES (2)")
        engine.sql("INSERT INTO d.beside (k) VALUES (3)")
        assert engine.stream_load("d", "beside", "4\n", columns="k")["Status"] == "Success"
        engine.sql("INSERT INTO d.beside VALUES (1, 1), (NULL, 5)")
        assert engine.stream_load("d", "beside", "1\t1\n\t6\n900\t7\n")["Status"] == "Success"
        engine.sql("INSERT INTO d.beside SELECT 1, 1 UNION ALL SELECT 1000 + 2 * generate_series, 0 FROM TABLE(generate_series(1, 5000))")
        for value in range(20000, 20020, 2):
            engine.sql(f"INSERT INTO d.beside VALUES (1, 1), ({value}, 0)")
        engine.sql("UPDATE d.beside SET k = k + 10 WHERE k > 0")
        cursor.execute("COMMIT")
    assert [k for (k,) in engine.sql("SELECT k FROM d.beside WHERE k > 0 ORDER BY id")] == [11, 2, 13, 14, 15, 16, 17]


def test_the_counter_advances_by_the_rows(engine):
    engine.sql("CREATE TABLE d.dense (id BIGINT AUTO_INCREMENT, k INT) PRIMARY KEY (id)")
    engine.sql("INSERT INTO d.dense (k) SELECT * FROM TABLE(generate_series(1, 500))")
    engine.sql("INSERT INTO d.dense VALUES " + ", ".join(f"({'DEFAULT' if k % 2 else 'NULL'}, {k})" for k in range(501, 541)))
    engine.sql("INSERT INTO d.dense VALUES (NULL, 543) UNION ALL SELECT 541, 541 UNION ALL SELECT 542, 542")
    engine.sql("INSERT INTO d.dense (k) VALUES ((544))")
    assert engine.sql("SELECT count(*), max(id), sum(id = k) FROM d.dense") == ((544, 544, 544),)


def test_a_column_becomes_auto_increment_only_without_open_writes(engine):
    engine.sql("CREATE TABLE d.late (id BIGINT NOT NULL, k INT) PRIMARY KEY (id)")
    alter = "ALTER TABLE d.late MODIFY COLUMN id BIGINT NOT NULL AUTO_INCREMENT"
    with engine.connect() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO d.late VALUES (1, 5)")
        refused(engine, alter, 1213)
        cursor.execute("COMMIT")
    engine.sql(alter)
    engine.sql("INSERT INTO d.late (k) VALUES (6)")
    assert engine.sql("SELECT * FROM d.late ORDER BY id") == ((1, 5), (2, 6))


def test_generated_values_continue_above_a_recovered_partition(engine):
    engine.sql("CREATE TABLE d.binned (id BIGINT NOT NULL, day DATE NOT NULL, k INT) PRIMARY KEY (id, day) PARTITION BY (day)")
    engine.sql("INSERT INTO d.binned VALUES (1, '2020-01-01', 5)")
    engine.sql("ALTER TABLE d.binned DROP PARTITION p20200101")
    engine.sql("ALTER TABLE d.binned MODIFY COLUMN id BIGINT NOT NULL AUTO_INCREMENT")
    engine.sql("RECOVER PARTITION p20200101 FROM d.binned")
    engine.sql("INSERT INTO d.binned (day, k) VALUES ('2020-01-01', 6)")
    assert engine.sql("SELECT id, k FROM d.binned ORDER BY id") == ((1, 5), (2, 6))
