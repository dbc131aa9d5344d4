"""Alembic creates each model, and then compares it with the database: alembic_autogenerate.py URL. Prints "model: differences"."""

import sys

import alembic
import sqlalchemy as sa
import starrocks as sr
from alembic import autogenerate, migration, operations
from starrocks.alembic import include_object_for_view_mv
from starrocks.sql.schema import MaterializedView, View

TABLES = {
    "plain": {},
    "random": {"distributed_by": "RANDOM BUCKETS 3"},
    "duplicate": {"duplicate_key": "id, day", "distributed_by": "HASH(id)", "order_by": "day, id"},
    "primary": {"primary_key": "id", "distributed_by": "HASH(id) BUCKETS 2", "order_by": "day"},
    "unique": {"unique_key": "id, day", "distributed_by": "HASH(id, day)"},
    "colocated": {"distributed_by": "HASH(id)", "properties": {"colocate_with": "ledger"}},
    "properties": {"engine": "OLAP", "properties": {"replication_num": "1", "compression": "ZSTD", "bloom_filter_columns": "name, id"}},
    "monthly": {"partition_by": "date_trunc('month', day)", "properties": {"partition_live_number": "24"}},
    "by columns": {"partition_by": "(day, name)"},
    "by both": {"partition_by": "date_trunc('day', day), name"},
    "by expression": {"partition_by": "substr(name, 1, 2)"},
    "sliced": {"partition_by": "time_slice(booked, INTERVAL 7 DAY)"},
    "range": {"partition_by": "RANGE(day) (PARTITION p VALUES LESS THAN ('2026-01-01'))"},
    "steps": {"partition_by": "RANGE(day) (START ('2026-01-01') END ('2026-03-01') EVERY (INTERVAL 1 MONTH))"},
    "list": {"partition_by": "LIST(name) (PARTITION p VALUES IN ('a'))"},
    "empty list": {"partition_by": "LIST(name) ()"},
}
MATERIALIZED = {
    "manual": {"refresh": "MANUAL", "distributed_by": "HASH(day) BUCKETS 2", "order_by": "day"},
    "deferred": {"refresh": "DEFERRED MANUAL", "distributed_by": "HASH(day)"},
    "on load": {"refresh": "IMMEDIATE ASYNC", "properties": {"mv_rewrite_staleness_second": "60"}},
    "daily": {"refresh": "ASYNC START('2026-01-01 02:00:00') EVERY(INTERVAL 1 DAY)", "partition_by": "date_trunc('month', day)"},
    "in minutes": {"refresh": "DEFERRED ASYNC EVERY(INTERVAL 120 MINUTE)", "partition_by": "day"},
}
TYPES = [sr.BOOLEAN, sr.TINYINT, sr.SMALLINT, sr.INTEGER, sr.LARGEINT, sr.FLOAT, sr.DOUBLE, sr.DECIMAL(18, 2), sr.DECIMAL(50, 4),
         sr.CHAR(3), sr.STRING, sr.VARBINARY(9), sr.JSON, sr.ARRAY(sr.VARCHAR(9)), sr.MAP(sr.STRING, sr.DECIMAL(9, 2)),
         sr.STRUCT(a=sr.INTEGER, b=sr.ARRAY(sr.BOOLEAN)), sa.Integer, sa.Boolean, sa.Numeric(12, 2), sa.Float, sa.Double, sa.DateTime]
QUERY = "SELECT day, count(*) AS n FROM t GROUP BY day"


@sa.event.listens_for(sa.Table, "column_reflect")
def ignore_extra(_inspector, _table, column):
    """As in docs/clients.md."""
    options = column.get("dialect_options", {})
    column["dialect_options"] = {k: v for k, v in options.items() if v not in ("AUTO_INCREMENT", "STORED GENERATED")}


def prefixed(options):
    return {f"starrocks_{name}": value for name, value in options.items()}


def table(*columns, **options):
    keys = {"id": sr.BIGINT, "day": sr.DATE, "name": sr.VARCHAR(9), "booked": sr.DATETIME}
    return sa.Table("t", sa.MetaData(), *(sa.Column(*key, nullable=False) for key in keys.items()), *columns, comment="Entries",
                    **prefixed(options)).metadata


def models():
    for name, options in TABLES.items():
        yield name, table(**options)
    yield "types", table(*(sa.Column(f"c{i}", kind, comment="it's") for i, kind in enumerate(TYPES)))
    yield "defaults", table(sa.Column("a", sr.INTEGER, server_default="1"), sa.Column("b", sr.STRING, server_default="open"),
                            sa.Column("c", sr.DATETIME, server_default=sa.text("CURRENT_TIMESTAMP")),
                            sa.Column("d", sr.VARCHAR(36), server_default=sa.text("(uuid())")),
                            sa.Column("e", sr.BIGINT, sa.Computed("id + 1")))
    yield "numbered", sa.Table("t", sa.MetaData(), sa.Column("id", sr.BIGINT, primary_key=True, autoincrement=True),
                               starrocks_primary_key="id", starrocks_distributed_by="HASH(id)").metadata
    yield "aggregate", table(sa.Column("a", sr.BIGINT, starrocks_agg_type="SUM"),
                             sa.Column("b", sr.BITMAP, starrocks_agg_type="BITMAP_UNION"),
                             sa.Column("c", sr.DECIMAL(38, 2), starrocks_agg_type="SUM"),
                             sa.Column("d", sr.STRING, starrocks_agg_type="REPLACE"),
                             aggregate_key="id, day, name, booked", distributed_by="HASH(id)")
    yield "view", View("v", table(), definition="SELECT * FROM t").metadata
    yield "invoker", View("v", table(), definition=QUERY, comment="Days", columns=[{"name": "d", "comment": "Day"}, "c"],
                          starrocks_security="INVOKER").metadata
    for name, options in MATERIALIZED.items():
        yield name, MaterializedView("m", table(partition_by="date_trunc('day', day)"), definition=QUERY, comment="Days",
                                     **prefixed(options)).metadata


def differences(link, model):
    context = migration.MigrationContext.configure(link, opts={"include_object": include_object_for_view_mv,
                                                               "compare_server_default": True})
    first = autogenerate.produce_migrations(context, model).upgrade_ops.ops
    assert len(first) == len(model.tables)
    for step in sorted(first, key=lambda step: not isinstance(step, operations.ops.CreateTableOp)):
        operations.Operations(context).invoke(step)
    second = autogenerate.produce_migrations(context, model).upgrade_ops
    return "" if second.is_empty() else autogenerate.render_python_code(second, migration_context=context)


print("version:", alembic.__version__)
with sa.create_engine(sys.argv[1]).connect() as connection:
    for title, metadata in models():
        try:
            found = differences(connection, metadata)
        except (NotImplementedError, sa.exc.SQLAlchemyError) as error:
            found = str(error)
        print(f"{title}:", " ".join(found.split()))
        for relation in "MATERIALIZED VIEW IF EXISTS m", "VIEW IF EXISTS v", "TABLE IF EXISTS t FORCE":
            connection.exec_driver_sql(f"DROP {relation}")
