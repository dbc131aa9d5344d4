"""The planner estimates joins of external tables from samples of their files."""
import pyarrow as pa
import pyarrow.orc
import pytest
from lake_fixture import Lake, parquet

FILES, FILE_ROWS = 8, 40000
ROWS = FILES * FILE_ROWS


def rows_of(file):
    keys = range(file * FILE_ROWS, (file + 1) * FILE_ROWS)
    return pa.table({"k": keys, "ref": [f"r{k}" for k in keys], "state": ["open" if k % 10 else "closed" for k in keys]})


@pytest.fixture(name="lake", scope="module")
def running_lake():
    with Lake(be=1, cn=2) as lake:
        dated = [rows_of(i).append_column("period", pa.repeat(i, FILE_ROWS)) for i in range(FILES)]
        iceberg = lake.judges["glue"].create_table("d.facts", dated[0].schema)
        for i, rows in enumerate(dated):
            lake.put(f"facts/{i}.parquet", parquet(rows))
            lake.put(f"folder/d/facts/period={i}/0.parquet", parquet(rows_of(i)))
            pyarrow.orc.write_table(rows, orc := pa.BufferOutputStream())
            lake.put(f"wide/{i}", orc.getvalue().to_pybytes())
        iceberg.add_files([f"s3://lake/facts/{i}.parquet" for i in range(FILES)])
        columns = {"k": "bigint", "ref": "string", "state": "string", "period": "bigint"} | {f"c{i}": "int" for i in range(40)}
        lake.glue.create_table(DatabaseName="d", TableInput={"Name": "wide", "StorageDescriptor": {
            "Columns": [{"Name": name, "Type": kind} for name, kind in columns.items()], "Location": "s3://lake/wide",
            "SerdeInfo": {"SerializationLibrary": "OrcSerde"}}})
        lake.sql("CREATE DATABASE own")
        lake.sql("CREATE TABLE own.refs AS SELECT ref FROM glue.d.facts")
        yield lake


def await_estimate(lake, table, where, rows):
    join = f"FROM {table} JOIN own.refs USING (ref) WHERE {where}"
    lake.wait(f"{join} is estimated at {rows} rows", lambda: rows / 1.5 < int(lake.sql(f"EXPLAIN SELECT k {join}")[-1][5]) < rows * 1.5)
    assert lake.sql(f"SELECT count(*) {join}") == ((rows,),)


@pytest.mark.parametrize("table", ["glue.d.facts", "folder.d.facts"])
def test_estimates_with_and_without_pruning(lake, table):
    await_estimate(lake, table, "state = 'open' AND period = 3", FILE_ROWS * 9 // 10)
    await_estimate(lake, table, "state = 'open' AND period = 5", FILE_ROWS * 9 // 10)  # not the sampled file
    await_estimate(lake, table, f"k % {ROWS} >= {ROWS // 4}", ROWS * 3 // 4)
    await_estimate(lake, table, "state LIKE '%pe%' AND period >= 6", 2 * FILE_ROWS * 9 // 10)


@pytest.mark.long("variants")
def test_a_wide_table_gets_the_columns_that_queries_use(lake):
    await_estimate(lake, "glue.d.wide", "period > 0", ROWS - FILE_ROWS)
    await_estimate(lake, "glue.d.wide", "state = 'open'", ROWS * 9 // 10)


def test_patterns_of_a_policy_are_tested_once_for_each_value(lake):
    """That needs the number of values, though no join reads the table."""
    for sql in ("CREATE TABLE glue.d.postings AS SELECT n % 499 AS account, concat('C', n % 9000) AS code "
                "FROM TABLE(generate_series(0, 299999)) g(n)", "CREATE USER manager DEFAULT ROLE db_admin",
                "CREATE ROW ACCESS POLICY own.p AS (c STRING) RETURNS BOOLEAN -> c LIKE 'C11%' OR c LIKE 'C44%'",
                "ALTER TABLE glue.d.postings ADD ROW ACCESS POLICY own.p ON (code)"):
        lake.sql(sql)
    query = "EXPLAIN ANALYZE SELECT account, count(*) FROM glue.d.postings GROUP BY 1"
    lake.wait("the scan aggregates by code", lambda: "BY code" in str(lake.sql(query, user="manager")))
