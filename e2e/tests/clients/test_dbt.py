"""A dbt project with StarRocks' own adapter: seeds, views, tables, incremental models, tests, documentation."""

import contextlib
import functools
import json
import os
import shutil
import subprocess
from decimal import Decimal

import pymysql
import pytest
from engine_fixture import BUILD, REPO, Engine
from lake_fixture import Lake

pytestmark = pytest.mark.long("clients")
PROJECT = REPO / "e2e/tests/testdata/dbt"


@pytest.fixture(scope="module")
def engine():
    with Engine(be=1) as e:
        yield e


def run_dbt(engine, folder, *args):
    done = subprocess.run([BUILD / "venv-dbt/bin/dbt", "--no-use-colors", *args], cwd=folder, capture_output=True, text=True,
                          env={**os.environ, "ROOST_PORT": str(engine.query_port), "DBT_SEND_ANONYMOUS_USAGE_STATS": "false"})
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture(scope="module")
def dbt(engine, tmp_path_factory):
    folder = tmp_path_factory.mktemp("dbt") / "project"
    shutil.copytree(PROJECT, folder)
    shutil.copytree(REPO / "docs/dbt", folder / "history/macros")

    run = functools.partial(run_dbt, engine, folder)
    run("seed")
    run("run")
    return run


def test_models(engine, dbt):
    assert ("stg", "VIEW") in engine.sql("SHOW FULL TABLES FROM shop")
    assert engine.sql("SELECT * FROM shop.totals ORDER BY customer") == (("ann", 2, Decimal("15.75")), ("bob", 1, Decimal("20.00")))
    dbt("test")


def test_again_with_new_rows(engine, dbt):
    engine.sql("INSERT INTO shop.orders (id, customer, amount, day) VALUES (4, 'eve', 1, '2024-01-04')")
    dbt("run")
    assert engine.sql("SELECT id FROM shop.inc ORDER BY id") == ((1,), (2,), (3,), (4,)), "only what is new is added"
    assert engine.sql("SELECT count(*) FROM shop.totals") == ((3,),)


def test_all_anew(engine, dbt):
    dbt("run", "--full-refresh")
    assert engine.sql("SELECT count(*) FROM shop.inc") == ((4,),)
    dbt("docs", "generate")


def test_snapshots_and_incremental_models_three_times(engine, dbt):
    engine.sql("CREATE TABLE shop.accounts (id INT NOT NULL, balance INT, changed DATETIME) PRIMARY KEY (id)")
    engine.sql("CREATE ROLE clerks")
    versions, current = [], {}
    for day, balances in enumerate(({1: 10, 2: 20}, {1: 11, 3: 30}, {1: 12, 2: 21}), 1):
        engine.sql("INSERT INTO shop.accounts VALUES " + ", ".join(f"({k}, {v}, '2026-01-0{day}')" for k, v in balances.items()))
        versions += balances.items()
        current |= balances
        reader = ("other", "reader", "rEADER")[day - 1]
        engine.sql(f"CREATE USER {reader}")
        dbt("build", "--project-dir", "history", "--profiles-dir", ".", "--vars", f"reader: {reader}")
        for table, condition, rows in (("by_time", "TRUE", versions), ("by_time", "dbt_valid_to IS NULL", current.items()),
                                       ("appended", "TRUE", versions), ("upserted", "TRUE", current.items()),
                                       ("merged", "TRUE", current.items()),
                                       ("replaced", "TRUE", [*current.items()] * 2), ("overwritten", "TRUE", current.items())):
            assert sorted(engine.sql(f"SELECT id, balance FROM shop.{table} WHERE {condition}")) == sorted(rows), (day, table)
        for table in ("portable", "copied", "replaced"):
            assert [row[0] for row in engine.sql(f"SHOW GRANTS ON shop.{table}")] == ["clerks", reader], table
    assert engine.sql("SELECT DISTINCT modes FROM shop.overwritten") == (("ONLY_FULL_GROUP_BY,STANDARD_SQL",),)
    for table in ("portable", "copied"):
        assert engine.sql(f"SELECT * FROM shop.{table}") == (("1.true", Decimal("1595.28"), 1, 1, 4, "", "1-2", "5", 1),)
        assert engine.rows(f"SHOW FULL COLUMNS FROM shop.{table}")[1]["Comment"] == "The clerk's sum"


def test_settings_of_packages(engine, dbt, tmp_path):
    shutil.copytree(REPO / "docs/dbt", tmp_path / "macros")
    (tmp_path / "dbt_project.yml").write_text(
        "{name: package, version: '1.0', profile: shop, models: {+materialized: table, +persist_docs: {columns: true}}}")
    models = tmp_path / "models"
    models.mkdir()
    settings = {"bigquery": "{'field': 'day', 'data_type': 'date'}", "spark": "'day'",
                "by_expression": """["date_trunc('month', day)"], partition_type='Expr'""",
                "by_range": """['day'], partition_by_init=["PARTITION p VALUES LESS THAN ('2030-01-01')"]"""}
    for name, setting in settings.items():
        (models / f"{name}.sql").write_text("{{ config(partition_by=" + setting + ") }} select date '2026-05-01' as day")
    names = [f"field_{i}" for i in range(205)]
    (models / "described.sql").write_text("select " + ", ".join(f"0 as {name}" for name in names))
    (models / "schema.yml").write_text(json.dumps(
        {"version": 2, "models": [{"name": "described", "columns": [{"name": name, "description": name} for name in names]}]}))
    dbt("run", "--project-dir", tmp_path, "--profiles-dir", ".")
    assert [row["Comment"] for row in engine.rows("SHOW FULL COLUMNS FROM shop.described")] == names
    for name in settings:
        assert engine.sql(f"SELECT count(*) FROM shop.{name}") == ((1,),)
        assert ("PARTITION BY" in engine.sql(f"SHOW CREATE TABLE shop.{name}")[0][1]) == name.startswith("by_")


def test_a_model_that_overwrites_partitions_needs_them(engine, dbt, tmp_path):
    shutil.copytree(REPO / "docs/dbt", tmp_path / "macros")
    (tmp_path / "dbt_project.yml").write_text("{name: package, version: '1.0', profile: shop, models: {+materialized: incremental}}")
    (tmp_path / "models").mkdir()
    for strategy in ("insert_overwrite", "dynamic_overwrite", "append"):
        (tmp_path / f"models/by_{strategy}.sql").write_text(
            "{{ config(partition_by='day', incremental_strategy='" + strategy + "') }} "
            "select date '2026-05-0{{ 2 if is_incremental() else 1 }}' as day")
    with pytest.raises(AssertionError, match=r"(?s)would replace the whole table.*PASS=1 WARN=0 ERROR=2"):
        dbt("run", "--project-dir", tmp_path, "--profiles-dir", ".")
    assert engine.sql("SELECT count(*) FROM shop.by_append") == ((1,),)


def test_policies_outlast_runs(engine, dbt, tmp_path):
    shutil.copytree(REPO / "docs/dbt", tmp_path / "macros")
    (tmp_path / "dbt_project.yml").write_text("{name: payroll, version: '1.0', profile: shop}")
    (tmp_path / "models").mkdir()
    attach = "ALTER TABLE {} ADD ROW ACCESS POLICY shop.domestic, MODIFY COLUMN salary SET MASKING POLICY shop.no_pay"
    hook = f"post_hook='{attach.format('{{ this }}')}'"
    models = {"rebuilt": "materialized='table'", "extended": "materialized='incremental'", "hooked": f"materialized='table', {hook}",
              "extended_hooked": f"materialized='incremental', {hook}", "changed": "materialized=var('kind', 'table')"}
    for name, config in models.items():
        (tmp_path / f"models/{name}.sql").write_text(
            "{{ config(" + config + ") }} select 1 as id, 'DE' as entity, 100 as salary union all select 2, 'FR', 200")
    for statement in ("CREATE ROW ACCESS POLICY domestic AS (entity STRING) RETURNS BOOLEAN -> is_role_in_session('root') OR entity = 'DE'",
                      "CREATE MASKING POLICY no_pay AS (v INT) RETURNS INT -> if(is_role_in_session('root'), v, NULL)",
                      "CREATE USER mia DEFAULT ROLE db_admin"):
        engine.sql(statement, database="shop")

    def run(*options):
        dbt("run", "--project-dir", tmp_path, "--profiles-dir", ".", *options)

    def seen(name):
        return set(engine.sql(f"SELECT entity, salary FROM shop.{name}", user="mia"))

    run()
    for name in "rebuilt", "extended", "changed":
        engine.sql(attach.format(f"shop.{name}"))
    for options in (), ("--full-refresh",):
        run(*options)
        assert [seen(name) for name in models] == [{("DE", None)}] * len(models)
    assert seen("extended__dbt_backup") == {("DE", None)}
    engine.sql("ALTER TABLE shop.extended MODIFY COLUMN salary UNSET MASKING POLICY")
    run("--full-refresh", "--vars", "kind: view")
    assert seen("extended") == {("DE", 100)}
    with pytest.raises(pymysql.MySQLError, match="1142"):
        seen("changed")


def test_incremental_models_on_iceberg(tmp_path):
    shutil.copytree(REPO / "docs/dbt", tmp_path / "macros")
    (tmp_path / "dbt_project.yml").write_text(
        "{name: lake, version: '1.0', profile: lake, models: {+materialized: incremental, +incremental_strategy: merge}}")
    (tmp_path / "models").mkdir()
    models = {"synced": "unique_key='id', on_schema_change='sync_all_columns', incremental_predicates=['DBT_INTERNAL_DEST.day > 0']",
              "appended": "unique_key=['id', 'book'], on_schema_change='append_new_columns', merge_exclude_columns=['day']"}
    for name, config in models.items():
        (tmp_path / f"models/{name}.sql").write_text("{{ config(" + config + ") }} select {{ var('columns') }} from source "
                                                     "{% if is_incremental() %} where day > (select max(day) from {{ this }}) {% endif %}")
    with Lake(be=1) as lake:
        target = {"type": "starrocks", "host": "127.0.0.1", "port": lake.query_port, "catalog": "glue", "schema": "d", "username": "root"}
        (tmp_path / "profiles.yml").write_text(json.dumps({"lake": {"target": "dev", "outputs": {"dev": target | {"password": ""}}}}))

        def run(rows, columns, *options):
            lake.sql(f"INSERT INTO glue.d.source VALUES {rows}")
            run_dbt(lake, tmp_path, "run", "--vars", json.dumps({"columns": f"id, book, day, {columns}"}), *options)
            tables = [lake.judges["glue"].load_table(f"d.{name}") for name in models]
            return [(len(t.snapshots()), sorted(tuple(row.values()) for row in t.scan().to_arrow().to_pylist())) for t in tables]

        lake.sql("CREATE TABLE glue.d.source (id INT, book STRING, day INT, cents INT)")
        assert run("(1, 'a', 1, 10), (2, 'a', 1, 20)", "cents, 'x' as old") == [(1, [(1, "a", 1, 10, "x"), (2, "a", 1, 20, "x")])] * 2
        euros = "cast(cents / 100 as decimal(9, 2)) as euros"
        assert run("(2, 'a', 2, 21), (3, 'a', 2, 30)", f"cast(cents as bigint) as cents, {euros}") == [
            (2, [(1, "a", 1, 10, None), (2, "a", 2, 21, Decimal("0.21")), (3, "a", 2, 30, Decimal("0.30"))]),
            (2, [(1, "a", 1, 10, "x", None), (2, "a", 1, 21, "x", Decimal("0.21")), (3, "a", 2, 30, None, Decimal("0.30"))])]
        assert [lake.sql(f"DESC glue.d.{name}")[3][1].lower() for name in models] == ["bigint", "int"]
        assert [(snapshots, len(rows)) for snapshots, rows in run("(4, 'a', 3, 40)", "cents", "--full-refresh")] == [(1, 5)] * 2


def write_project(folder, engine, files, **target):
    output = {"type": "starrocks", "host": "127.0.0.1", "port": engine.query_port, "schema": "d", "username": "root", "password": "",
              "threads": 4}
    defaults = {"dbt_project.yml": "{name: books, profile: books}", "macros/roost.sql": (REPO / "docs/dbt/roost.sql").read_text(),
                "profiles.yml": json.dumps({"books": {"target": "dev", "outputs": {"dev": output | target}}})}
    for name, text in (defaults | files).items():
        if text is not None:
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text)


def snapshot(name, settings):
    return (f"{{% snapshot {name} %}}{{{{ config({settings}) }}}} "
            "select * from {{ source('erp', 'customers') }} {% endsnapshot %}")


FOREVER = """dbt_valid_to_current="cast('9999-12-31' as datetime)" """
SNAPSHOTS = {"by_time": f"unique_key='id', strategy='timestamp', updated_at='changed', hard_deletes='invalidate', {FOREVER}",
             "by_check": "unique_key=['id', 'book'], strategy='check', check_cols=['credit'], hard_deletes='invalidate'",
             "by_all": f"unique_key='id', strategy='check', check_cols='all', hard_deletes='new_record', {FOREVER}"}


@pytest.mark.parametrize("catalog", ["default_catalog", "glue"])
def test_a_project_in_two_catalogs(tmp_path, catalog):
    """The profile names one catalog, and the models in `other` name the other."""
    other = "glue" if catalog == "default_catalog" else "default_catalog"
    staged = "select id, {{ var('credit', 'credit') }} as credit from {{ ref('staged') }}"
    files = {"models/sources.yml": "{sources: [{name: erp, schema: d, tables: [{name: customers}]}]}",
             "models/staged.sql": "{{ config(grants={'select': ['role:public']}) }} select * from {{ source('erp', 'customers') }}",
             "models/report.sql": "select sum(credit) as credit from {{ ref('other_table') }}",
             "models/changed.sql": "{{ config(materialized=var('kind', 'table'), catalog='default_catalog') }}" + staged,
             "models/late_key.sql": "{{ config(materialized='incremental', unique_key=var('key', none)) }}" + staged}
    for prefix, settings in ("own", ""), ("other", f", catalog='{other}'"):
        files[f"models/{prefix}_table.sql"] = f"{{{{ config(materialized='table'{settings}) }}}} {staged}"
        files[f"models/{prefix}_keyed.sql"] = f"{{{{ config(materialized='incremental', unique_key='id'{settings}) }}}} {staged}"
    files |= {f"snapshots/{name}.sql": snapshot(name, settings) for name, settings in SNAPSHOTS.items()}
    files["snapshots/elsewhere.sql"] = snapshot("elsewhere", SNAPSHOTS["by_check"] + f", catalog='{other}'")
    with Lake(be=1) as lake:
        write_project(tmp_path, lake, files, catalog=catalog)
        lake.sql("CREATE DATABASE IF NOT EXISTS d")
        lake.sql(f"CREATE TABLE {catalog}.d.customers (id INT, book STRING, credit INT, changed DATETIME)")

        def build(rows, *options):
            values = ", ".join(f"({key}, 'a', {credit}, '2026-01-{credit}')" for key, credit in rows)
            lake.sql(f"INSERT OVERWRITE {catalog}.d.customers VALUES {values}")
            run_dbt(lake, tmp_path, "build", *options)

        def stored(table, condition="TRUE"):
            return sorted(lake.sql(f"SELECT id, credit FROM {table} WHERE {condition}"))

        def check(current, merged):
            assert [stored(f"{catalog}.d.own_table"), stored(f"{other}.d.other_table"), stored("d.changed")] == [current] * 3
            assert [stored(f"{catalog}.d.own_keyed"), stored(f"{other}.d.other_keyed"), stored(f"{catalog}.d.late_key")] == [merged] * 3
            assert lake.sql("SELECT * FROM d.report") == ((sum(credit for _, credit in current),),)
            for table in f"{catalog}.d.by_check", f"{other}.d.elsewhere":
                assert stored(table, "dbt_valid_to IS NULL") == current
            assert stored(f"{catalog}.d.by_time", "dbt_valid_to = '9999-12-31'") == current
            assert stored(f"{catalog}.d.by_all", "dbt_valid_to = '9999-12-31' AND dbt_is_deleted = 'False'") == current

        build([(1, 10), (2, 20), (3, 30)])
        build([(1, 10), (2, 25)], "--vars", "key: id")
        with pytest.raises(AssertionError, match="ERROR=6 SKIP=1"):
            run_dbt(lake, tmp_path, "run", "--full-refresh", "--vars", "{credit: misspelled, kind: view}")
        check([(1, 10), (2, 25)], [(1, 10), (2, 25), (3, 30)])
        returned = [(1, 11), (2, 25), (3, 30)]
        build(returned, "--full-refresh", "--vars", "{key: id, kind: view}")
        check(returned, returned)
        for name in "by_time", "by_check":
            assert stored(f"{catalog}.d.{name}") == [(1, 10), (1, 11), (2, 20), (2, 25), (3, 30), (3, 30)]
        assert [name for name, in lake.sql("SHOW TABLES FROM glue.d") if "__dbt" in name] == []
        run_dbt(lake, tmp_path, "docs", "generate", "--no-compile")
        described = json.loads((tmp_path / "target/catalog.json").read_text())["nodes"]
        for name in "own_table", "other_table", "changed":
            assert list(described[f"model.books.{name}"]["columns"]) == ["id", "credit"]


def test_what_the_macros_cannot_do_is_a_compilation_error(tmp_path):
    files = {"macros/names.sql": "{% macro generate_schema_name(name, node) %}"
                                 "{{ roost_schema('d', node) if node.name != 'misplaced' else 'd' }}{% endmacro %}",
             "models/misplaced.sql": "{{ config(materialized='table', catalog='glue') }} select 1 as id",
             "models/placed.sql": "{{ config(materialized='table', catalog='glue') }} select 1 as id",
             "models/granted.sql": "{{ config(materialized='table', catalog='glue', grants={'select': ['root']}) }} select 1 as id",
             "models/in_folder.sql": "{{ config(materialized='table', catalog='folder') }} select 2 as id",
             "models/batches.sql": "{{ config(materialized='incremental', incremental_strategy='microbatch', event_time='day', "
                                   "begin=modules.datetime.date.today().isoformat(), batch_size='year') }} select current_date() as day",
             "snapshots/moved.sql": "{% snapshot moved %}{{ config(unique_key='id', strategy='check', check_cols='all', catalog='glue') }} "
                                    "select 1 as id {% endsnapshot %}"}
    with Lake(be=1) as lake:
        write_project(tmp_path, lake, files)
        for statement in ("CREATE DATABASE IF NOT EXISTS d", "CREATE DATABASE IF NOT EXISTS folder.d", "CREATE TABLE d.moved (id INT)",
                          "CREATE TABLE folder.d.in_folder AS SELECT 1 AS id"):
            lake.sql(statement)
        with pytest.raises(AssertionError, match="PASS=1 WARN=0 ERROR=5") as failure:
            run_dbt(lake, tmp_path, "build")
        for reason in "would not find it", "a folder catalog cannot drop", "would replace the whole table", "copy it with", "run GRANT":
            assert reason in str(failure.value)
        assert lake.sql("SELECT * FROM folder.d.in_folder") == lake.sql("SELECT * FROM glue.d.placed") == ((1,),)


def test_hooks_and_operations_commit(engine, tmp_path):
    def insert(name):
        return f"insert into d.log values ('{name}')"

    def logged(*commands, **settings):
        project = {"name": "books", "profile": "books", "models": {"+post-hook": insert("post")}, "on-run-start": insert("start"),
                   "on-run-end": insert("end")} | settings
        operation = f'{{% macro record() %}}{{% do run_query("{insert("operation")}") %}}{{% endmacro %}}'
        write_project(tmp_path, engine, {"dbt_project.yml": json.dumps(project), "models/one.sql": "select 1 as id",
                                         "macros/record.sql": operation} | ({} if settings else {"macros/roost.sql": None}))
        engine.sql("TRUNCATE TABLE d.log")
        for command in commands:
            run_dbt(engine, tmp_path, *command.split())
        return sorted(name for name, in engine.sql("SELECT * FROM d.log"))

    engine.sql("CREATE DATABASE IF NOT EXISTS d")
    engine.sql("CREATE TABLE d.log (name STRING)")
    everything = ["end", "operation", "post", "start"]
    assert logged("run", "run-operation record") == everything, "without the macros"
    with pytest.raises(AssertionError, match="would never commit"):
        logged("run", **{"query-comment": "nightly"})
    hooks = {f"on-run-{name}": ["SET autocommit = 1", insert(name)] for name in ("start", "end")}
    assert logged("run", "run-operation record", **{"query-comment": "nightly"}, **hooks) == everything


def test_the_package_and_a_failed_seed(engine, tmp_path):
    repository, folder = tmp_path / "repository", tmp_path / "project"
    shutil.copytree(REPO / "docs/dbt", repository / "docs/dbt")
    for command in "init", "add .", "-c user.name=test -c user.email=test@example.com commit -m Package", "tag release":
        subprocess.run(["git", *command.split()], cwd=repository, check=True, capture_output=True)
    folder.mkdir()
    write_project(folder, engine, {
        "macros/roost.sql": None, "seeds/rates.csv": "id,rate\n1,5\n",
        "models/joined.sql": "{{ config(materialized='table') }} select 'a' || rate as name from {{ ref('rates') }}",
        "packages.yml": json.dumps({"packages": [{"git": repository.as_uri(), "subdirectory": "docs/dbt", "revision": "release"}]})})
    run_dbt(engine, folder, "deps")
    with pytest.raises(AssertionError, match="to macro-paths"):
        run_dbt(engine, folder, "build")
    (folder / "dbt_project.yml").write_text(
        "{name: books, profile: books, macro-paths: [macros, dbt_packages/roost], query-comment: nightly, "
        "on-run-end: 'insert into d.joined values (1)'}")
    run_dbt(engine, folder, "build")
    assert engine.sql("SELECT * FROM d.joined ORDER BY 1") == (("1",), ("a5",))
    for text, rows in ("id,rate\n2,6\n", ((2, 6),)), ("id,misspelled\n3,7\n", None):
        (folder / "seeds/rates.csv").write_text(text)
        with contextlib.nullcontext() if rows else pytest.raises(AssertionError, match="misspelled"):
            run_dbt(engine, folder, "seed")
        assert engine.sql("SELECT * FROM d.rates") == ((2, 6),)


def test_failed_seeds_and_changed_settings_lose_no_rows(tmp_path):
    typed = {"+column_types": {"rate": "int"}}
    seeds = {"own": typed, "plain": typed | {"+catalog": "glue"},
             "parted": typed | {"+catalog": "glue", "+partition_by": ["id"], "+partition_type": "Expr"}}
    overwrite = "incremental_strategy='dynamic_overwrite', partition_type='Expr', partition_by="
    models = {"rekeyed": "unique_key=var('key', 'id')",
              "own_months": overwrite + """["date_trunc('" ~ var('unit', 'month') ~ "', day)"]""",
              "lake_months": overwrite + "[var('unit', 'month') ~ '(day)'], catalog='glue'",
              "own_days": overwrite + "['(day)']", "lake_days": overwrite + "['day'], catalog='glue', order_by=['id']"}
    files = {f"models/{name}.sql": "{{ config(materialized='incremental', " + settings + ") }} "
                                   "select 1 as id, date '2026-05-0{{ 2 if is_incremental() else 1 }}' as day"
             for name, settings in models.items()}
    files["dbt_project.yml"] = json.dumps({"name": "books", "profile": "books", "seeds": {"books": seeds}})
    with Lake(be=1) as lake:
        def build(rows, *options):
            write_project(tmp_path, lake, files | {f"seeds/{name}.csv": "id,rate\n" + rows for name in seeds})
            run_dbt(lake, tmp_path, "build", *options)

        def seeded():
            return [lake.sql(f"SELECT * FROM {table}") for table in ("d.own", "glue.d.plain", "glue.d.parted")]

        def days(*tables):
            return [sorted(day for day, in lake.sql(f"SELECT day(day) FROM {table}")) for table in tables]

        lake.sql("CREATE DATABASE d")
        build("1,5\n")
        lake.sql("ALTER TABLE glue.d.plain CREATE TAG signed")
        with pytest.raises(AssertionError, match="PASS=2 WARN=0 ERROR=6") as failure:
            build("2,6\n3,x\n", "--vars", "{key: [id, day], unit: day}")
        for reason in "has the key (id)", "own_months` is not partitioned as", "lake_months` is not partitioned as":
            assert reason in str(failure.value)
        assert days("d.rekeyed", "d.own_months", "glue.d.lake_months", "d.own_days", "glue.d.lake_days") == [[1]] * 3 + [[1, 2]] * 2
        with pytest.raises(AssertionError, match="PASS=5 WARN=0 ERROR=3"):
            build("2,6\n3,x\n", "--full-refresh")
        assert seeded() == [((1, 5),)] * 3
        assert lake.sql("ALTER TABLE glue.d.lake_days EXECUTE remove_orphan_files(dry_run = true)") == ()
        assert [field.source_id for field in lake.iceberg_table("glue", "lake_days").sort_order().fields] == [1]
        build("2,6\n")
        assert seeded() == [((2, 6),)] * 3
        assert lake.sql("SELECT * FROM glue.d.plain FOR VERSION AS OF 'signed'") == ((1, 5),)
        build("3,7\n", "--full-refresh", "--select", "resource_type:seed")
        assert seeded() == [((3, 7),)] * 3
        assert [name for name, in lake.sql("SHOW TABLES FROM glue.d") if "__dbt" in name] == []


def test_a_table_with_an_earlier_key_loses_no_rows(engine, tmp_path):
    primary = "table_type='PRIMARY', distributed_by=['id'], keys="
    changes = {"unkeyed": ("unique_key='id'", "unique_key=none"), "appends": ("unique_key='id'", "incremental_strategy='append'"),
               "widened": (primary + "['id']", primary + "['id', 'day']"),
               "native": (primary + "['id']",) * 2, "merges": ("unique_key='id'", "unique_key='id', incremental_strategy='merge'")}

    def run(day):
        write_project(tmp_path, engine, {f"models/{name}.sql": "{{ config(materialized='incremental', " + settings[day - 1] + ") }} "
                                         f"select 1 as id, {day} as day" for name, settings in changes.items()}, schema="keyed")
        run_dbt(engine, tmp_path, "run")

    run(1)
    with pytest.raises(AssertionError, match=r"(?s)has the key \(id\).*PASS=2 WARN=0 ERROR=3"):
        run(2)
    assert [engine.sql(f"SELECT day FROM keyed.{name}") for name in changes] == [((1,),)] * 3 + [((2,),)] * 2


def test_contracts(tmp_path):
    types = {"id": "int", "name": "varchar(9)", "note": "string", "amount": "decimal(9, 2)", "day": "date", "paid": "boolean"}
    query = """select id, name || '!' as "name", note, amount, day, amount > 0 as paid from default_catalog.d.bills"""
    settings = {"kept_view": {"materialized": "view"}, "kept_table": {"materialized": "table", "sql_header": "SET query_timeout = 99;"},
                "kept_rows": {"materialized": "incremental", "on_schema_change": "fail", "catalog": "glue"}}
    with Lake(be=1) as lake:
        def run(sql, *constraints):
            columns = [{"name": name, "data_type": kind} for name, kind in types.items()]
            columns[0]["constraints"] = [{"type": kind} for kind in constraints]
            models = [{"name": name, "config": config | {"contract": {"enforced": True}}, "columns": columns}
                      for name, config in settings.items()]
            write_project(tmp_path, lake, {f"models/{name}.sql": sql for name in settings}
                          | {"models/schema.yml": json.dumps({"models": models})})
            run_dbt(lake, tmp_path, "run")

        lake.sql("CREATE DATABASE d")
        lake.sql("CREATE TABLE d.bills (id INT, name VARCHAR(8), note STRING, amount DECIMAL(9, 2), day DATE)")
        lake.sql("INSERT INTO d.bills VALUES (1, 'ann', NULL, 2.5, '2026-05-01')")
        run(query, "primary_key")
        with pytest.raises(AssertionError, match=r"(?s)data type mismatch.*missing in contract.*PASS=0 WARN=0 ERROR=3"):
            run(query.replace("id,", "'x' as id, 2 as secret,"))
        with pytest.raises(AssertionError, match=r"(?s)constraint not_null.*PASS=1 WARN=0 ERROR=2"):
            run(query, "not_null")
        for table in "d.kept_view", "d.kept_table", "glue.d.kept_rows":
            assert lake.sql(f"SELECT id, name FROM {table}") == ((1, "ann!"),)
