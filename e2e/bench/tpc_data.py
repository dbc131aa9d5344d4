"""Data and queries of TPC-H, TPC-DS and the Star Schema Benchmark, made once and kept outside the clones.

ROOST_BENCH_DATA (~/.cache/roost/bench) / SUITE-SCALE / parquet/TABLE.parquet, queries/qNN.sql, native.duckdb
"""
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys
import venv

import duckdb
import ssb_oracle
import weblog
import workloads

HERE = pathlib.Path(__file__).resolve().parent
STORE = pathlib.Path(os.environ.get("ROOST_BENCH_DATA", pathlib.Path.home() / ".cache/roost/bench"))
GENERATORS = ["duckdb==1.5.5", "duckdb-extension-tpch==1.5.5", "duckdb-extension-tpcds==1.5.5", "tpchgen-cli==4.0.0"]
PEERS = ["chdb==4.5.1", "datafusion==55.0.0"]
# Tables that lie in several buckets, and by what; the others are small and lie in one.
SPREAD = {
    "lineitem": "l_orderkey", "orders": "o_orderkey", "customer": "c_custkey", "part": "p_partkey", "partsupp": "ps_partkey",
    "supplier": "s_suppkey", "lineorder": "lo_orderkey", "lineorder_flat": "lo_orderkey", "hits": "hit_id",
}
SPREAD_DS = {
    "store_sales": "ss_ticket_number", "store_returns": "sr_ticket_number", "catalog_sales": "cs_order_number",
    "catalog_returns": "cr_order_number", "web_sales": "ws_order_number", "web_returns": "wr_order_number",
    "inventory": "inv_item_sk", "customer": "c_customer_sk", "customer_address": "ca_address_sk",
    "customer_demographics": "cd_demo_sk", "item": "i_item_sk",
}
FACTS = {"lineitem", "orders", "partsupp", "lineorder", "lineorder_flat", "store_sales", "store_returns", "catalog_sales",
         "catalog_returns", "web_sales", "web_returns", "inventory", "journal", "charge", "payment"}


class Suite:
    """One benchmark at one scale; prepare() makes what is missing."""

    def __init__(self, name: str, scale: str) -> None:
        self.name, self.scale = name, scale
        self.folder = STORE / f"{name}-{scale}"
        self.native = self.folder / "native.duckdb"

    def spread(self, table: str) -> str | None:
        return (SPREAD_DS if self.name == "tpcds" else SPREAD).get(table)

    def tables(self) -> list[str]:
        return sorted(p.stem for p in (self.folder / "parquet").glob("*.parquet"))

    def queries(self) -> dict[str, str]:
        """Each on one line, without comments."""
        files = sorted((self.folder / "queries").glob("*.sql"))
        return {p.stem: " ".join(re.sub(r"--.*", "", p.read_text()).split()) for p in files}

    def prepare(self, native: bool = True) -> None:
        STORE.mkdir(parents=True, exist_ok=True)
        with open(STORE / f".{self.folder.name}.lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not self.native.exists() and not (self.folder / "generated").exists():
                self._generate()
                (self.folder / "generated").touch()
            if native and not self.native.exists():
                self._load_native()

    def _generate(self) -> None:
        print(f"making the data of {self.name} at scale {self.scale} in {self.folder} (once)", flush=True)
        shutil.rmtree(self.folder, ignore_errors=True)
        if self.name.startswith("ssb"):
            self._star_schema()
        elif self.name == "weblog":
            weblog.generate(self.scale, self.folder)
        elif self.name in workloads.ROWS:
            workloads.generate(self.name, self.scale, self.folder)
        else:
            python = environment("gen", GENERATORS)
            subprocess.run([python, HERE / "tpc_generate.py", self.name, self.scale, self.folder], check=True)

    def _star_schema(self) -> None:
        csv, flat = self.folder / "csv", self.name == "ssbflat"
        subprocess.run([HERE.parents[1] / "build/ssbgen", self.scale, csv], check=True, stdout=subprocess.DEVNULL)
        con = ssb_oracle.oracle(csv)
        for part in ("parquet", "queries"):
            (self.folder / part).mkdir()
        if flat:
            con.execute("CREATE TABLE lineorder_flat AS SELECT * FROM lineorder JOIN dates ON lo_orderdate = d_datekey "
                        "JOIN customer ON lo_custkey = c_custkey "
                        "JOIN supplier ON lo_suppkey = s_suppkey JOIN part ON lo_partkey = p_partkey")
        for table in ("lineorder_flat",) if flat else ssb_oracle.TABLES:
            con.execute(f"COPY {table} TO '{self.folder}/parquet/{table}.parquet'")
        for name, sql in ssb_oracle.queries().items():
            (self.folder / f"queries/{name}.sql").write_text((flatten(sql) if flat else sql) + "\n")
        shutil.rmtree(csv)

    def _load_native(self) -> None:
        making = self.native.with_suffix(".new")
        making.unlink(missing_ok=True)
        with duckdb.connect(making, config={"threads": 2}) as con:
            for table in self.tables():
                con.execute(f"CREATE TABLE {table} AS FROM '{self.folder}/parquet/{table}.parquet'")
            for view in workloads.statements(self.name, "views"):
                con.execute(view)
            con.execute("CHECKPOINT")
        making.rename(self.native)


def flatten(sql: str) -> str:
    """A query of the star over the joined table: its joins go, its filters stay."""
    head, rest = re.split(r"\bFROM\b", sql, maxsplit=1, flags=re.I)
    where = re.split(r"\bWHERE\b", rest, maxsplit=1, flags=re.I)[1]
    return f"{head}FROM lineorder_flat WHERE " + re.sub(r"\b\w+ = \w+key AND ", "", where, flags=re.I)


def environment(name: str, packages: list[str]) -> pathlib.Path:
    """The interpreter of an environment that has the packages."""
    folder, stamp = STORE / name, "\n".join(packages)
    STORE.mkdir(parents=True, exist_ok=True)
    with open(STORE / f".{name}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "stamp").exists() or (folder / "stamp").read_text() != stamp:
            venv.create(folder, with_pip=True, clear=True)
            subprocess.run([folder / "bin/pip", "install", "-q", "--disable-pip-version-check", *packages], check=True)
            (folder / "stamp").write_text(stamp)
    return folder / "bin/python"


def oracle(suite: Suite) -> duckdb.DuckDBPyConnection:
    """DuckDB on its own file with two threads, ordering and dividing as MySQL does."""
    con = duckdb.connect(suite.native, read_only=True, config={"threads": 2})
    con.execute("SET default_null_order = 'nulls_first_on_asc_last_on_desc'")
    con.execute("SET error_on_division_by_zero = false")
    return con


if __name__ == "__main__":  # NAME SCALE, for tests that run without a network
    Suite(*sys.argv[1:3]).prepare()
