"""What earlier releases stored (testdata/formats/, one folder a format version) is opened today: nothing is lost."""

import json

import pymysql
import pytest

from formats_fixture import CSV, Kept, in_own_network
from format_samples import FORMATS, lost


@pytest.mark.long("variants", cases="(?!1-log|(20|21)-snapshot)")
@pytest.mark.parametrize("catalog", ["log", "snapshot"])
@pytest.mark.parametrize("folder", FORMATS, ids=lambda folder: folder.name)
def test_engine_data(folder, catalog):
    then = json.loads((folder / "engine.json").read_text())[catalog]

    def open_it():
        with Kept(folder / "engine.tar.xz", catalog) as e:
            now = e.dump()
            assert not lost(then, now)
            if int(folder.name) >= 6:
                e.sql("RECOVER TABLE shop.dropped")
                assert e.scalar("SELECT count(*) FROM shop.dropped") == len(CSV.splitlines())
            if int(folder.name) >= 7:
                group = e.rows("SHOW RESOURCE GROUPS")[-1]
                assert [group[key] for key in ("name", "cpu_weight", "mem_limit", "concurrency_limit")] == ["etl", "3", "25.0%", "7"]
                assert "db in (etl)" in group["classifiers"]
                assert [row["Name"] for row in e.rows("SHOW WAREHOUSES")] == ["default_warehouse", "etl"]
            if int(folder.name) >= 8:
                assert e.sql("SHOW GRANTS FOR near@'127.%'")[0][2] == "GRANT ALTER ON RESOURCE GROUP etl TO USER 'near'@'127.%'"
                assert e.sql("SHOW AUTHENTICATION FOR signed")[0][2] == "AUTHENTICATION_CERTIFICATE"
            if int(folder.name) >= 9:
                assert [row[0] for row in e.sql("SHOW CATALOGS")] == ["default_catalog", "lake"]
                assert "enable_metastore_cache" in e.sql("SHOW CREATE CATALOG lake")[0][1]
                assert "USAGE ON CATALOG lake" in str(e.sql("SHOW GRANTS FOR signed"))
            if int(folder.name) >= 10:
                e.sql("INSERT INTO request.made VALUES (2)")
                e.sql("REFRESH MATERIALIZED VIEW request.counted")
                assert e.sql("SELECT n FROM request.counted") == ((2,),)
                assert e.sql("SELECT state FROM information_schema.task_runs WHERE task_name = 'kept'") == (("SUCCESS",),)
            if int(folder.name) >= 11:
                e.sql("RESTORE SNAPSHOT again.kept FROM saved")
                e.sql("INSERT INTO again.derived VALUES (3, '20240301')")
                assert e.sql("SELECT k, m, twice FROM again.derived ORDER BY k") == ((1, 1, 2), (3, 3, 6))
            if int(folder.name) >= 12:
                assert e.sql("SELECT k FROM second.encoded WHERE s = 'row number 7' AND k = 63") == ((63,),)
                assert e.sql("SELECT u FROM second.staged TEMPORARY PARTITION (tp)") == (("staged",),)
                assert ("other",) in e.sql("SHOW STORAGE VOLUMES")
                assert "feed" in str(e.sql("SHOW PIPES FROM request"))
            if int(folder.name) >= 13:
                sketches = e.sql("SELECT bitmap_count(b), hll_cardinality(h), percentile_approx_raw(p, 0.5) FROM shop.seen")[0]
                assert sketches == (200, pytest.approx(200, abs=4), pytest.approx(100.5, abs=1))
                assert e.scalar("SELECT shop.gross(100)") == 119
                assert e.sql("SHOW RECOVERY POINTS ON saved")
            if int(folder.name) >= 14:
                assert e.sql("SELECT get_json_int(j, 'n'), get_json_string(j, 'o.s'), get_json_int(j, 'rare7'), s.a[1], s.m['x'] "
                             "FROM second.documents WHERE get_json_double(j, 'o.p') = 1.75") == ((7, "v1", 1, 7, "y"),)
            if int(folder.name) >= 15:
                assert [e.sql(f"SELECT v FROM second.bucketed WHERE k = {k}") for k in (4, 5, 10)] == [((2,),), ((1,),), ()]
                assert e.sql("SELECT count(*), sum(k) FROM second.marked") == ((7, 41),)
            if int(folder.name) >= 16:
                assert e.sql("SELECT k, amount * 4 FROM second.sorted WHERE code = 'c7' AND g = 1") == ((7, 5),)
                assert e.sql("SELECT sort_key FROM information_schema.tables_config WHERE table_name IN ('halves', 'sorted') "
                             "ORDER BY table_name") == (("",), ("`g`",))
            if int(folder.name) >= 17:
                assert e.scalar("SELECT count(*) FROM information_schema.task_runs WHERE task_name = 'ticking'") > 1
                assert "archived" in str(e.sql("SHOW PIPES FROM second"))
            if int(folder.name) >= 18:
                e.sql("RESTORE SNAPSHOT again.guarded FROM saved")
                e.sql("GRANT SELECT ON again.guarded TO ann")
                for db in "shop", "again":
                    assert e.sql(f"SELECT * FROM {db}.guarded", user="ann", password="plum 7") == ((1, "s"),)
                e.sql(e.folder_catalog("folder"))
                assert "`shop`.`odd` ON (`k`)" in e.sql("SHOW CREATE TABLE folder.d.guarded")[0][1]
                assert "teams" in str(e.sql("SHOW CREATE SECURITY INTEGRATION corp"))
                assert "groupOfNames" in str(e.sql("SHOW CREATE GROUP PROVIDER teams"))
                assert "corp" in str(e.sql("SHOW AUTHENTICATION FOR joiner"))
                assert "leaver" in str(e.sql("SHOW LOCKED USERS"))
                assert e.sql("SELECT * FROM shop.guarded_copy", user="ann", password="plum 7") == ((1, "s"),)
                assert e.sql("SELECT stmt FROM information_schema.query_history WHERE stmt LIKE 'SELECT % record_' ORDER BY 1") == (
                    ("SELECT 'buffered record'",), ("SELECT 'stored record'",))
            if int(folder.name) >= 19:
                e.sql("CREATE TABLE shop.vacant AS SELECT * FROM shop.guarded")
                e.sql("GRANT SELECT ON shop.vacant TO ann")
                assert e.sql("SELECT * FROM shop.vacant", user="ann", password="plum 7") == ((1, "s"),)
                for table, why in ("heir", "inherited"), ("by_list", "Unknown column"):
                    with pytest.raises(pymysql.MySQLError, match=why):
                        e.sql(f"SELECT * FROM shop.{table}", user="ann", password="plum 7")
            if int(folder.name) >= 20:
                e.sql("EXECUTE AS viewer WITH NO REVERT", user="bi", password="")
                assert "EXTERNAL GROUP 'finance'" in str(e.sql("SHOW GRANTS FOR bi"))
                assert "roost_nested_groups" in str(e.sql("SHOW CREATE GROUP PROVIDER teams"))
                assert [e.admits_holder(sub) for sub in ("second", "first")] == [False, True]
            if int(folder.name) >= 21:
                assert e.sql("SELECT * FROM shop.guarded__dbt_tmp", user="ann", password="plum 7") == ((1, "s"),)
                assert e.stream_load("labelled", "once", "1\n", password=e.password, label="moved")["Status"] == "Label Already Exists"
                assert e.scalar("SELECT @@roost_driver_transactions") == 1
            for table in ("shop.kept", "shop.lake"):  # a new column and a delete on top
                e.sql(f"INSERT INTO {table} (k, g) VALUES (-1, 'new')")
                e.sql(f"ALTER TABLE {table} ADD COLUMN later BIGINT AS k + 1")
                e.sql(f"DELETE FROM {table} WHERE later = 0")
                assert e.scalar(f"SELECT count(*) FROM {table} WHERE later = k + 1") == len(then["rows"][table])
                rows = e.sql(f"SELECT * FROM {table}")
                e.sql(f"UPDATE {table} SET g = g WHERE k = (SELECT min(k) FROM {table})")  # in a file of that format
                assert sorted(map(repr, e.sql(f"SELECT * FROM {table}"))) == sorted(map(repr, rows))
            # It goes on: labels are taken, and old tables take rows, which a restart finds beside the old ones.
            alike = [table for table in then["rows"] if "all types" in then["definitions"][table]]
            for table in alike:
                db, name = table.split(".")
                label = "before_emptied" if name == "emptied" else f"stream_{name}"
                assert e.stream_load(db, name, CSV, password=e.password, label=label)["Status"] == "Label Already Exists"
                assert e.stream_load(db, name, CSV, password=e.password, label=f"today_{name}")["Status"] == "Success"
            e.kill("fe")
            e.back("fe")
            e.wait_alive()
            assert {table: len(rows) + 2 for table, rows in then["rows"].items() if table in alike} == {
                table: e.scalar(f"SELECT count(*) FROM {table}") for table in alike}

    in_own_network(open_it)
