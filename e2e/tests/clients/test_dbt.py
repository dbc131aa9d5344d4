"""A dbt project with StarRocks' own adapter: seeds, views, tables, incremental models, tests, documentation."""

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
