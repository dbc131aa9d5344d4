"""Spark writes and changes an Iceberg table, and generated stars on it agree with a model in DuckDB."""
import pytest
from connector_fixture import IcebergSpark
from faults_fixture import rng, rounds
from lake_fixture import Lake
from scan_fixture import LOCAL, NOT_ONE_SCAN, USED, Both
from star_generator import Star

pytestmark = pytest.mark.soak
ROWS, TABLE = 90000, "glue.d.facts"


def spark_on_glue(lake):
    catalog = {"type": "glue", "glue.endpoint": lake.moto_url, "warehouse": "s3://lake/glue"}
    return IcebergSpark(lake, "glue", catalog, {"master": "local[2]", "sql.shuffle.partitions": 2})


def test_stars_on_a_table_that_spark_changes():
    with Lake(be=1, cn=1) as lake, spark_on_glue(lake) as spark:
        both, star = Both(lake, "stars"), Star(rng("spark"))
        for name, select in star.small_tables().items():
            both.create(name, select, properties=LOCAL)
        both.duck.execute("ATTACH ':memory:' AS glue; CREATE SCHEMA glue.d")

        def change(sql, model=None):
            spark.sql(sql)
            both.duck.execute(model or sql)

        def stage(name, keys):
            path = lake.folder / f"{name}.parquet"
            both.duck.execute(f"CREATE TABLE {name} AS {star.fact_rows(keys)}; COPY {name} TO '{path}'")
            spark.sql(f"CREATE TEMPORARY VIEW {name} USING parquet OPTIONS (path '{path}')")

        def compare(delete_format):
            assert delete_format in spark.sql(f"SELECT file_format FROM {TABLE}.delete_files")
            lake.sql(f"REFRESH EXTERNAL TABLE {TABLE}")
            paths = both.compare(star, TABLE, rounds(12, 300))
            assert paths[USED] and not paths[NOT_ONE_SCAN], paths
            assert both.check(f"SELECT side, currency, count(*), sum(amount), sum(fee), sum(units) FROM {TABLE} GROUP BY 1, 2") == USED

        stage("postings", ROWS)
        modes = ", ".join(f"'write.{verb}.mode' = 'merge-on-read'" for verb in ("delete", "update", "merge"))
        change(f"CREATE TABLE {TABLE} USING iceberg PARTITIONED BY (months(posted)) TBLPROPERTIES ({modes}) AS SELECT * FROM postings",
               f"CREATE TABLE {TABLE} AS FROM postings")
        change(f"DELETE FROM {TABLE} WHERE units = 3")
        stage("corrections", f"1, {ROWS + 900}, 101")
        change(f"MERGE INTO {TABLE} t USING corrections c ON t.k = c.k WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *")
        compare("PARQUET")

        for alteration in ("ALTER COLUMN units TYPE BIGINT", "ALTER COLUMN fee TYPE DECIMAL(20, 2)", "DROP COLUMN side",
                           "RENAME COLUMN currency TO side", "ADD COLUMN currency STRING"):
            change(f"ALTER TABLE {TABLE} {alteration}")
        spark.sql(f"ALTER TABLE {TABLE} SET TBLPROPERTIES ('format-version' = '3')")
        change(f"UPDATE {TABLE} SET currency = 'USD' WHERE k % 7 = 0 AND k < {ROWS // 2}")
        compare("PUFFIN")
