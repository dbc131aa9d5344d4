"""Real Parquet writers with their default options. `parquet_writers.py DIRECTORY WRITER…` writes each NAME.arrow as NAME.WRITER."""
import pathlib
import subprocess
import sys
from typing import Any

# Each writer's environment under build/; see e2e/tools/venv.
ENVIRONMENTS = {"pyarrow": "venv", "int96": "venv", "duckdb": "venv", "pandas": "venv-writers", "fastparquet": "venv-writers",
                "polars1": "venv-writers", "polars2": "venv-polars"}


def frame(rows: Any, flat: bool) -> Any:
    """flat: without the types that fastparquet cannot write."""
    import pandas
    import pyarrow as pa
    lacking = (pa.types.is_decimal, pa.types.is_date, pa.types.is_nested) if flat else ()
    nullable = {pa.int32(): "Int32", pa.uint64(): "UInt64", pa.bool_(): "boolean"}
    rows = rows.select([f.name for f in rows.schema if not any(lacks(f.type) for lacks in lacking)])
    types = {f.type: pandas.ArrowDtype(f.type) for f in rows.schema if pa.types.is_struct(f.type) or pa.types.is_decimal(f.type)}
    return rows.to_pandas(types_mapper=(types | {kind: pandas.api.types.pandas_dtype(name) for kind, name in nullable.items()}).get)


def write(writer: str, source: pathlib.Path, target: pathlib.Path) -> None:
    if writer.startswith("polars"):
        import polars
        assert polars.__version__.startswith(writer[-1])
        polars.read_ipc(source).write_parquet(target)
        return
    import pyarrow.ipc
    import pyarrow.parquet
    rows = pyarrow.ipc.open_file(source).read_all()
    if writer == "duckdb":
        import duckdb
        duckdb.from_arrow(rows).write_parquet(str(target))
    elif writer == "pandas":
        frame(rows, flat=False).to_parquet(target)
    elif writer == "fastparquet":
        import fastparquet
        fastparquet.write(str(target), frame(rows, flat=True))
    else:
        pyarrow.parquet.write_table(rows, target, flavor="spark" if writer == "int96" else None)


def write_all(build: pathlib.Path, directory: pathlib.Path) -> None:
    for environment in sorted(set(ENVIRONMENTS.values())):
        writers = [writer for writer, home in ENVIRONMENTS.items() if home == environment]
        subprocess.run([build / environment / "bin/python", "-P", __file__, directory, *writers], check=True)


if __name__ == "__main__":
    for path in sorted(pathlib.Path(sys.argv[1]).glob("*.arrow")):
        for name in sys.argv[2:]:
            write(name, path, path.with_suffix("." + name))
