"""information_schema.query_history: what it records, who sees it, and how it is stored."""

import base64
import datetime
import json
import pathlib
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call, rng, rounds
from quorum_fixture import Quorum

HISTORY = "information_schema.query_history"
HIDDEN = "`#roost#history`.`#roost#history`"
DAY_MS = 86400 * 1000


def configure(e, **keys):
    for key, value in keys.items():
        e.sql(f"ADMIN SET FRONTEND CONFIG ('roost_history_{key}' = '{value}')")


def make_table(e, layout="PROPERTIES ('replication_num' = '1')"):
    e.sql("CREATE DATABASE d")
    e.sql(f"CREATE TABLE d.t (k INT) {layout}")


def store(e):
    """Waits until all records so far have left the FEs' buffers."""
    e.sql(f"SELECT count(*) FROM {HISTORY}")
    files = list(e.folder.glob("meta*/history/*"))
    assert files
    configure(e, flush_seconds=0)
    e.wait("the flush", lambda: not any(f.exists() for f in files))
    configure(e, flush_seconds=300)


def count(e, where, **options):
    return e.sql(f"SELECT count(*) FROM {HISTORY} WHERE {where}", **options)[0][0]


def test_records_are_the_same_before_and_after_they_are_stored():
    with Faulty(be=1, s3=False, fe_conf="roost_audit_log = false") as e:
        make_table(e)
        e.sql("INSERT INTO d.t SELECT * FROM TABLE(generate_series(1, 200000))")
        e.sql("CREATE USER ann")
        e.sql("SELECT 'of the earlier account'", user="ann")
        e.sql("DROP USER ann")
        e.sql("/* password = 'plum' */ CREATE USER ann IDENTIFIED BY 'plum'")
        e.sql("GRANT ALL ON ALL TABLES IN ALL DATABASES TO ann")
        ann = {"user": "ann", "password": "plum"}
        text = "SELECT max(md5(k)) AS m FROM d.t WHERE md5(k) <> 'ä\t\\\\N\"\r\n\x01\x02{}'"
        for i in range(4):
            e.sql("/* board 7 */ " + text.format(i), **ann)
        board = f"SELECT * FROM {HISTORY} WHERE stmt_comment = '/* board 7 */' ORDER BY timestamp"

        def check():
            assert count(e, "stmt_comment = '/* board 7 */'", **ann) == 4
            assert count(e, "user <> 'ann' OR stmt LIKE 'SELECT ''of the%'", **ann) == 0
            # This fails only for others' rows.
            assert count(e, "assert_true(user = 'ann', stmt)", **ann) >= 4
            assert "plum" not in str(e.sql(f"SELECT * FROM {HISTORY}"))
            assert count(e, "kind = 'ddl' AND stmt LIKE 'GRANT%'") == 1
            rows = e.rows(board)
            tokyo = e.sql(board, init_command="SET time_zone = 'Asia/Tokyo'")
            assert tokyo[0][0] - rows[0]["TIMESTAMP"] == datetime.timedelta(hours=9)
            return rows

        rows = check()
        assert [r["STMT"] for r in rows] == [text.format(i).replace("\x01\x02", "??") for i in range(4)]
        assert {(r["DIGEST"], r["TABLES_READ"], r["KIND"], r["ATTEMPTS"]) for r in rows} == {(rows[0]["DIGEST"], "d.t", "query", 1)}
        assert min(rows[0]["CPU_MS"], rows[0]["SCAN_BYTES"]) > 0
        listings = ("SHOW DATABASES", "SHOW PROC '/statistic'", "SELECT label FROM information_schema.loads",
                    "SELECT table_name FROM information_schema.tables", "SELECT tablet_id FROM information_schema.be_tablets")
        before = [e.sql(s) for s in listings]
        store(e)
        assert check() == rows
        assert [e.sql(s) for s in listings] == before
        for who in ({}, ann):
            for statement in (f"SELECT * FROM {HIDDEN}", f"DELETE FROM {HIDDEN} WHERE PART > 0", f"TRUNCATE TABLE {HIDDEN}",
                              f"INSERT INTO {HIDDEN} (PART) VALUES (1)", f"CREATE VIEW d.v AS SELECT * FROM {HIDDEN}",
                              "DROP DATABASE `#roost#history` FORCE", "ALTER DATABASE `#roost#history` RENAME mine"):
                with pytest.raises(pymysql.MySQLError, match=r"denied|reserved"):
                    e.sql(statement, **who)
            assert e.stream_load("#roost#history", "#roost#history", "1\n", columns="PART", **who).get("Status") != "Success"
        e.sql(f"CREATE TABLE d.copy AS {board}")
        assert e.scalar("SELECT count(*) FROM d.copy") == 4
        configure(e, days=0)
        e.wait("the deletion", lambda: count(e, "true") == 0)


def test_a_reader_cannot_fill_the_space_of_ddl():
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        for statement in ("CREATE USER ann", "GRANT SELECT ON TABLE d.t TO ann", "CREATE WAREHOUSE IF NOT EXISTS w"):
            e.sql(statement)
        own = ["SET PASSWORD FOR ann = PASSWORD('')", "SET DEFAULT ROLE NONE TO ann", "DROP TABLE IF EXISTS d.x", "DROP VIEW IF EXISTS d.x"]
        for statement in (*own, "DROP TASK IF EXISTS x", "DROP PIPE IF EXISTS d.x", "CREATE WAREHOUSE IF NOT EXISTS w"):
            e.sql(statement, user="ann")
        assert count(e, "kind = 'ddl'", user="ann") == 0
        for statement in (*own, "SET GLOBAL query_timeout = 99", "GRANT DROP ON TABLE d.t TO ann"):
            before = count(e, "kind = 'ddl'")
            e.sql(statement)
            assert count(e, "kind = 'ddl'") == before + 1, statement
        e.sql("DROP TABLE IF EXISTS d.t", user="ann")
        assert count(e, "kind = 'ddl'", user="ann") == 1
        assert count(e, "kind = 'ddl' AND stmt LIKE 'CREATE WAREHOUSE%'") == 1


def test_passwords_in_comments_are_masked():
    with Faulty(be=1, s3=False) as e:
        for comment in ("-- CREATE USER u IDENTIFIED\n-- BY 'plum';\n", "/* Ann's: ALTER USER u IDENTIFIED BY 'plum' */",
                        "/* a */ /* SET PASSWORD = PASSWORD('plum') */", "# 'aws.s3.secret_key' =\n# 'plum'\n", "/* Ann's board */"):
            e.sql(comment + "SELECT 1")
        for table in (HISTORY, "information_schema.audit_log"):
            text = str(e.sql(f"SELECT * FROM {table}"))
            assert "plum" not in text and "Ann's board" in text


def test_an_operator_sees_no_rejected_value():
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        for statement in ("CREATE TABLE d.p (k INT, s STRING, n INT) PRIMARY KEY (k)", "INSERT INTO d.p VALUES (1, reverse('mulp'), 0)",
                          "CREATE USER op", "GRANT OPERATE ON SYSTEM TO op", "GRANT INSERT ON ALL TABLES IN DATABASE d TO op"):
            e.sql(statement)
        for statement in ("INSERT INTO d.t SELECT s FROM d.p", "UPDATE d.p SET n = s WHERE k > 0", "SELECT assert_true(k = 0, s) FROM d.p"):
            with pytest.raises(pymysql.MySQLError, match="plum"):
                e.sql(statement, init_command="SET enable_profile = true")
        for table in ("query_history", "audit_log", "loads"):
            assert "plum" not in str(e.sql(f"SELECT * FROM information_schema.{table}", user="op"))
        with pytest.raises(pymysql.MySQLError):
            e.sql("SELECT missing FROM d.p", init_command="SET enable_profile = true")
        own, others = (str([e.sql(f"SELECT get_query_profile('{row[0]}')", user=user) for row in e.sql("SHOW PROFILELIST")])
                       for user in ("root", "op"))
        assert own.count("plum") == 3
        assert "missing" in others and "plum" not in others


@pytest.mark.parametrize("policy", [False, True])
def test_administrators_see_the_errors_of_others(policy):
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        e.sql("INSERT INTO d.t VALUES (7)")
        if policy:
            e.sql("CREATE ROW ACCESS POLICY d.own AS (k BIGINT) RETURNS BOOLEAN -> current_user() LIKE '%ann%'")
            e.sql("ALTER TABLE d.t ADD ROW ACCESS POLICY d.own ON (k)")
        for user, grant in (("ann", "SELECT ON TABLE d.t"), ("op", "OPERATE ON SYSTEM"), ("boss", "root"),
                            ("dba", "db_admin, cluster_admin")):
            for statement in (f"CREATE USER {user}", f"GRANT {grant} TO {user}", f"SET DEFAULT ROLE ALL TO {user}"):
                e.sql(statement)
        with pytest.raises(pymysql.MySQLError, match="plum7"):
            e.sql("SELECT assert_true(k = 0, concat('plum', k)) FROM d.t", user="ann", init_command="SET enable_profile = true")
        query = e.scalar("SHOW PROFILELIST", user="ann")
        for user in ("ann", "op", "boss", "dba", "root"):
            login = {"Authorization": "Basic " + base64.b64encode(f"{user}:".encode()).decode()}
            for text in (e.scalar(f"SELECT get_query_profile('{query}')", user=user),
                         call(e.http_port, "GET", f"/api/roost/profile?query_id={query}", headers=login)[2]):
                assert ("plum7" in text) == (user not in (("op", "dba") if policy else ("op",))), user


def test_a_transaction_sees_records_that_are_stored_after_its_snapshot():
    with Faulty(be=1, s3=False) as e, e.connect() as connection, connection.cursor() as cursor:
        make_table(e)
        for n in (1, 2):  # the first flush also creates the table
            e.sql("/* before */ SELECT 1")
            cursor.execute("BEGIN")
            cursor.execute("SELECT * FROM d.t")
            store(e)
            cursor.execute(f"SELECT count(*) FROM {HISTORY} WHERE stmt_comment = '/* before */'")
            assert cursor.fetchone() == (n,)


def test_the_web_ui_shows_waits_for_planning():
    with Faulty(be=1, s3=False) as e, ThreadPoolExecutor(140) as pool, socket.create_server(("127.0.0.1", 0)) as silent:
        # More than the largest planning limit, and each waits for the file's schema.
        for i in range(140):
            pool.submit(e.sql, f"SELECT c{i} FROM FILES('path' = 's3://roost/{i}.parquet', 'format' = 'parquet', "
                               "'aws.s3.access_key' = 'a', 'aws.s3.secret_key' = 'b', 'aws.s3.enable_path_style_access' = 'true', "
                               f"'aws.s3.region' = 'us-east-1', 'aws.s3.endpoint' = 'http://127.0.0.1:{silent.getsockname()[1]}')")

        def longest_ms():
            return json.loads(call(e.http_port, "GET", "/api/roost/ui")[2])["waits"].get("planning", {}).get("longest_ms")

        try:
            e.wait("a wait for planning", longest_ms)
        finally:
            e.kill("fe")


def test_a_long_comment_is_cut_between_characters():
    with Faulty(be=1, s3=False) as e:
        for pad in range(3):
            e.sql(f"/*{' ' * pad}{'€' * 900} */ SELECT 'ä'")
        assert count(e, "stmt_comment LIKE '%€... */'") == 3


def test_damaged_records_do_not_block_the_others():
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        e.kill("fe", signal.SIGTERM)
        for f in e.folder.glob("meta/history/*"):
            rows = f.read_bytes()
            f.write_bytes(bytes(4096) + rows[:rows.index(2) + 1] + b"\xff\x02" + rows + rows[:50])
        e.back("fe")
        e.wait_alive()
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1
        store(e)
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1


def test_all_frontends_with_waits_and_failover():
    with Quorum(be=1) as e, ThreadPoolExecutor() as pool:
        make_table(e)
        e.sql("INSERT INTO d.t VALUES (1)")
        leader = e.leader()
        follower = (leader + 1) % 3
        e.sql("SET GLOBAL query_queue_concurrency_limit = 1")
        pool.submit(e.sql, "SELECT sleep(3) FROM d.t")
        e.wait("the first query", lambda: e.sql("SHOW RUNNING QUERIES"))
        list(pool.map(lambda fe: e.sql(f"/* late */ SELECT k + {fe} FROM d.t", fe=fe), range(3)))
        late = "stmt_comment = '/* late */' AND wait_reason = 'concurrency_limit' AND wait_ms > 0"
        assert [count(e, late, fe=fe) for fe in range(3)] == [3] * 3
        buffered = {f: f.read_bytes() for f in e.folder.glob(f"meta{leader or ''}/history/*")}
        store(e)
        e.kill_fe(leader)
        e.wait("the failover", lambda: count(e, late, fe=follower) == 3)
        # As if it had crashed between a commit and the deletion of the batch, in the middle of a row.
        for f, rows in buffered.items():
            f.write_bytes(rows + rows[:50])
        e.run_fe(leader)
        assert e.wait("the restart", lambda: count(e, late, fe=leader)) == 3
        e.wait("the flush", lambda: not any(f.exists() for f in buffered))
        assert count(e, late) == 3


def test_it_follows_the_backends():
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        store(e)
        e.sql("DROP TABLE d.t FORCE")
        e.start_worker("be", "be1")
        e.wait("a second replica", lambda: [int(n["TabletNum"]) for n in e.nodes("be")] == [1, 1])
        e.sql(f'ALTER SYSTEM DECOMMISSION BACKEND "{e.addresses["be0"]}"')
        e.wait("the first BE leaves", lambda: len(e.nodes("be")) == 1)
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1
        e.sql(f'ALTER SYSTEM DECOMMISSION BACKEND "{e.addresses["be1"]}"')
        e.wait("the last BE leaves", lambda: not e.nodes("be"))
        assert count(e, "stmt LIKE 'ALTER SYSTEM DECOMMISSION%'") == 2


def test_without_backends_it_asks_for_no_compute_node():
    with Faulty(be=0, cn=0) as e:
        make_table(e, "PROPERTIES ('storage_volume' = 'builtin_storage_volume')")
        e.kill("fe", signal.SIGTERM)
        e.back("fe")
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1
        files = list(e.folder.glob("meta/history/*"))
        configure(e, flush_seconds=0)
        e.start_worker("cn", "cn0")
        e.wait("the flush", lambda: not any(f.exists() for f in files))
        assert set(re.findall(r"'(?:arrivals|required_slots)': (\d+)", str(e.load_document()))) == {"0"}
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1


def test_the_documented_query_and_the_limits():
    manual = (pathlib.Path(__file__).parents[3] / "docs/history.md").read_text()
    chance, cpu = rng("history"), {}
    with Faulty(be=1, s3=False) as e:
        make_table(e)
        names = ["BATCH", "PART", "ACCOUNT_ID", *(row[0] for row in e.sql(f"DESC {HISTORY}"))]
        names.remove("CACHE_MISS")  # The view derives this column from the stored CACHE_HIT.
        e.kill("fe", signal.SIGTERM)
        spool = e.folder / "meta/history"
        row = dict(zip(names, next(spool.iterdir()).read_text().split("\x02")[0].split("\x01"), strict=True))

        def write(days_ago, ddl, n):
            ms = int(time.time() * 1000) - days_ago * DAY_MS
            row.update(BATCH=f"{ms}{ddl}{chance.randbytes(4).hex()}", PART=str(ms // DAY_MS * 2 + ddl), DB=f"{days_ago},{ddl}")
            with (spool / row["BATCH"]).open("w") as f:
                for _ in range(n):
                    shape, used = str(chance.randrange(50)), chance.randrange(10**6)
                    cpu[shape] = cpu.get(shape, 0) + used
                    row.update(DIGEST=shape, CPU_MS=str(used), STMT=chance.randbytes(32).hex())
                    f.write("\x01".join(row.values()) + "\x02")

        for days_ago, ddl in ((44, 1), (30, 1), (30, 0)):
            write(days_ago, ddl, 1)
        for _ in range(rounds(2, 50)):
            write(2, 0, 20000)
        e.back("fe")
        e.wait_alive()
        store(e)
        top = e.sql(re.findall(r"```sql\n(.*?);", manual, re.S)[0])
        assert [(r[0], r[2]) for r in top] == sorted(cpu.items(), key=lambda item: -item[1])[:10]

        def days():
            return {db for db, in e.sql(f"SELECT DISTINCT db FROM {HISTORY} WHERE db LIKE '%,%'")}

        assert len(days()) == 4
        configure(e, days=40)
        e.wait("the age limit", lambda: days() == {"30,1", "30,0", "2,0"})
        configure(e, mb=1)
        e.wait("the size limit", lambda: days() == {"30,1"})
        assert count(e, "stmt = 'CREATE DATABASE d'") == 1


def test_cluster_restore():
    with Faulty(be=1) as e, Faulty(be=1, s3=False) as empty:
        make_table(e, "DISTRIBUTED BY HASH(k) BUCKETS 1")
        e.sql("INSERT INTO d.t VALUES (7)")
        for cluster in (e, empty):
            configure(cluster, flush_seconds=0)
            cluster.sql(f"CREATE REPOSITORY r ON LOCATION 's3://roost/saved' PROPERTIES ('aws.s3.access_key' = '{S3_USER}', "
                        f"'aws.s3.secret_key' = '{S3_PASSWORD}', 'aws.s3.endpoint' = '{e.conf('fe')['aws_s3_endpoint']}', "
                        "'aws.s3.enable_path_style_access' = 'true')")
        time.sleep(2)  # two chances to create the table
        assert int(empty.nodes("be")[0]["TabletNum"]) == 0
        store(e)
        e.sql("BACKUP CLUSTER SNAPSHOT everything TO r")
        empty.sql("RESTORE CLUSTER SNAPSHOT everything FROM r")
        assert empty.scalar("SELECT k FROM d.t") == 7
        store(empty)
        assert (count(empty, "stmt LIKE 'RESTORE%'"), count(empty, "stmt LIKE 'INSERT%'")) == (1, 0)
