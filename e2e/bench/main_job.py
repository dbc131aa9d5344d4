#!/usr/bin/env python3
"""The main job on a running cluster: load the Star Schema Benchmark, check its 13 answers against DuckDB, run finance
reports until a second compute node joins, go on with a light load and wait until it has left. Prints each step as it happens.

Usage: main_job.py --namespace NS --cluster NAME --data FOLDER --kubectl "CMD…" [--no-scale] [--port-forward]
"""
import argparse
import atexit
import base64
import http.client
import itertools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import threading
import time
import urllib.parse
from typing import NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
import main_job_ledger as ledger  # noqa: E402
import ssb_oracle  # noqa: E402

START = time.monotonic()
STEP_SECONDS = 240
LOAD_SESSIONS = 48
LOAD_SESSIONS_MAX = 768
LOAD_SECONDS_MAX = 240
GHOST_SECONDS = 60
RATE_SECONDS = 8
LIGHT_SESSIONS = 3
LIGHT_PAUSE = 9  # times the last report's duration, so that the sessions keep 0.3 slots busy on any machine
LIGHT_PAUSE_SECONDS_MAX = 5


def say(text):
    print(f"[{time.monotonic() - START:5.1f}s] {text}", flush=True)


class Failed(Exception):
    """A step that did not come true; the message is for a person."""


Address = tuple[str, int]


class Frontend(NamedTuple):
    sql: Address
    http: Address
    password: str  # root's password


class Kube:
    def __init__(self, command, namespace, cluster, port_forward):
        self.command, self.namespace, self.cluster = shlex.split(command), namespace, cluster
        self.port_forward = port_forward

    def get(self, *args):
        out = subprocess.run([*self.command, "-n", self.namespace, "get", *args, "-o", "json"], capture_output=True,
                             text=True, timeout=60)
        if out.returncode != 0:
            raise Failed(f"kubectl get {' '.join(args)}: {out.stderr.strip()}")
        return json.loads(out.stdout)

    def address(self, kind: str, name: str, port: int) -> Address:
        """Where this machine reaches a port of a Service or a pod."""
        if not self.port_forward:
            found = self.get(kind, name)
            return found["spec"]["clusterIP"] if kind == "service" else found["status"]["podIP"], port
        tunnel = subprocess.Popen([*self.command, "-n", self.namespace, "port-forward", "--address=127.0.0.1",
                                   f"{kind}/{name}", f":{port}"],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        atexit.register(tunnel.terminate)
        said = ""
        for said in tunnel.stdout:
            if local := re.match(r"Forwarding from 127\.0\.0\.1:(\d+)", said):
                threading.Thread(target=tunnel.stdout.read, daemon=True).start()  # it logs each connection
                return "127.0.0.1", int(local[1])
        raise Failed(f"kubectl port-forward {kind}/{name}: {said.strip()}")

    def pods(self, component):
        return self.get("pods", "-l", f"app.starrocks.ownerreference/name={self.cluster}-{component}")["items"]

    def pod_name(self, host: str) -> str:
        """A worker registers with its pod's address or DNS name."""
        names = {pod["status"].get("podIP"): pod["metadata"]["name"] for pod in self.get("pods")["items"]}
        return names.get(host, host.split(".")[0])

    def root_password(self) -> str:
        return base64.b64decode(self.get("secret", f"{self.cluster}-root-password")["data"]["password"]).decode()

    def s3(self) -> dict[str, str]:
        keys = self.get("secret", f"{self.cluster}-s3")["data"]
        return {"endpoint": f"http://s3.{self.namespace}.svc:9000", "region": "us-east-1",
                **{key: base64.b64decode(keys[key]).decode() for key in ("access_key", "secret_key")}}


class Session:
    """One MySQL connection; statements go in, rows come out. The result cache is off, because the job repeats its queries."""

    def __init__(self, fe, database=None):
        import pymysql

        self.con = pymysql.connect(host=fe.sql[0], port=fe.sql[1], user="root", password=fe.password, database=database,
                                   connect_timeout=10, read_timeout=STEP_SECONDS, autocommit=True,
                                   init_command="SET roost_enable_result_cache = false")

    def rows(self, sql):
        with self.con.cursor() as cur:
            cur.execute(sql)
            return [tuple(row) for row in cur.fetchall()]

    def dicts(self, sql):
        with self.con.cursor() as cur:
            cur.execute(sql)
            names = [d[0] for d in cur.description]
            return [dict(zip(names, row)) for row in cur.fetchall()]


def wait_for(what, probe, seconds=STEP_SECONDS):
    """Calls probe until it gives a value; its last complaint is the reason when it never does."""
    until, reason = time.monotonic() + seconds, "never asked"
    while time.monotonic() < until:
        try:
            value = probe()
            if value:
                return value
            reason = "not yet"
        except Exception as e:  # every failure of a probe means: not yet, and why
            reason = str(e)
        time.sleep(0.5)
    raise Failed(f"{what}: not within {seconds} s ({reason})")


def stream_load(fe, kube, table, path):
    """PUT to the FE, which answers 307 with the worker's address; the worker takes the rows."""
    auth = "Basic " + base64.b64encode(f"root:{fe.password}".encode()).decode()
    # A label of the content: running again loads nothing twice.
    headers = {"Authorization": auth, "column_separator": "|", "label": f"quickstart_{table}_{path.stat().st_size}",
               "Expect": "100-continue"}
    con = http.client.HTTPConnection(*fe.http, timeout=30)
    con.request("PUT", f"/api/ssb/{table}/_stream_load", headers=headers)
    reply = con.getresponse()
    if reply.status != 307:
        raise Failed(f"stream load of {table}: FE answered {reply.status} {reply.read()[:200]!r}, not 307")
    target = urllib.parse.urlsplit(reply.headers["Location"])
    con = http.client.HTTPConnection(*kube.address("pod", kube.pod_name(target.hostname), target.port), timeout=STEP_SECONDS)
    with open(path, "rb") as body:
        con.request("PUT", target.path, body=body, headers=headers | {"Content-Length": str(path.stat().st_size)})
        answer = json.loads(con.getresponse().read())
    if answer["Status"] not in ("Success", "Label Already Exists"):
        raise Failed(f"stream load of {table}: {answer}")
    return answer


def load(fe, kube, session, data):
    for statement in ssb_oracle.schema():
        session.rows(statement)
    for table in ssb_oracle.TABLES:
        answer = stream_load(fe, kube, table, data / f"{table}.csv")
        count = session.rows(f"SELECT COUNT(*) FROM ssb.{table}")[0][0]
        lines = sum(1 for _ in open(data / f"{table}.csv", "rb"))
        say(f"  {table}: {answer['Status']}, {count} rows")
        if int(count) != lines:
            raise Failed(f"{table} holds {count} rows, the file has {lines}")


def check_queries(session, data):
    oracle = ssb_oracle.oracle(data)
    session.rows("USE ssb")
    wrong = 0
    for name, sql in ssb_oracle.queries().items():
        began = time.monotonic()
        got = session.rows(sql)
        took = time.monotonic() - began
        complaint = ssb_oracle.difference(got, oracle.execute(sql).fetchall())
        say(f"  {name}: {len(got):4d} rows in {took * 1000:5.0f} ms, " + (complaint or "equal to DuckDB's"))
        wrong += complaint is not None
    if wrong:
        raise Failed(f"{wrong} of 13 answers differ from DuckDB's")


def check_scan(session: Session, data: pathlib.Path) -> None:
    columns = "lo_orderkey, lo_orderdate, lo_suppkey, lo_commitdate, lo_revenue"
    rows = f"SELECT {columns} FROM lineorder WHERE lo_orderdate >= 19970901"
    session.rows(f"CREATE TABLE IF NOT EXISTS sales ({columns.replace(',', ' BIGINT NOT NULL,')} BIGINT) PARTITION BY (lo_orderdate) "
                 "DISTRIBUTED BY HASH(lo_orderkey) BUCKETS 1")
    session.rows(f"INSERT OVERWRITE sales {rows}")
    say(f"  sales: {len(session.rows('SHOW PARTITIONS FROM sales'))} partitions")
    star = "FROM sales JOIN supplier ON lo_suppkey = s_suppkey"
    filtered = f"SELECT s_nation, sum(lo_revenue) {star} WHERE s_region = 'ASIA' AND lo_commitdate >= 19980701 GROUP BY s_nation"
    report = (f"SELECT s_region, sum(CASE WHEN lo_orderdate < 19980101 THEN lo_revenue END), "
              f"sum(CASE WHEN lo_orderdate >= 19980101 THEN lo_revenue END) {star} GROUP BY s_region")
    for sql, least_rows, shown in ((filtered, 0, "the scan skipped"), (report, 1, "the scan aggregated")):
        session.rows(f"SET roost_scan_aggregation_rows = {least_rows}")
        complaint = ssb_oracle.difference(session.rows(sql), ssb_oracle.oracle(data).execute(f"WITH sales AS ({rows}) {sql}").fetchall())
        if complaint:
            raise Failed(f"the query on sales gave {complaint}")
        parts = [part for stage in session.rows("EXPLAIN ANALYZE " + sql) for part in stage[-2].split("; ")]
        if least_rows and not any(shown in part for part in parts):
            raise Failed(f"the scan did not aggregate the report: {'; '.join(parts)}")
        for part in parts:
            if shown in part:
                say("  profile: " + part)
    session.rows("SET roost_scan_aggregation_rows = DEFAULT")


def check_ledger(session: Session, data: pathlib.Path, s3: dict[str, str]) -> None:
    for statement in ledger.statements(s3):
        session.rows(statement)
    oracle = ssb_oracle.oracle(data)
    for number, name in enumerate(ledger.REPORTS):
        want = oracle.execute(ledger.report(number, f"({ledger.ROWS})")).fetchall()
        complaint = ssb_oracle.difference(session.rows(ledger.report(number)), want)
        if complaint:
            raise Failed(f"the report '{name}' gave {complaint}")
        say(f"  {name}: equal to DuckDB's")
    for stage in session.rows("EXPLAIN ANALYZE " + ledger.report(len(ledger.REPORTS))):
        for part in stage[-2].split("; "):
            if "the scan aggregated" in part:
                say("  profile of the trial balance: " + part)


def alive_cns(session):
    return sum(1 for n in session.dicts("SHOW COMPUTE NODES") if str(n["Alive"]).lower() == "true")


def metric(host: str, port: int, name: str) -> float:
    con = http.client.HTTPConnection(host, port, timeout=30)
    con.request("GET", "/metrics")
    lines = con.getresponse().read().decode().splitlines()
    con.close()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


class Load:
    """Sessions that each run finance reports one after the other until told to end."""

    numbers = itertools.count()  # shared, so that no load repeats another's reports

    def __init__(self, fe, name="load", pause=0):
        self.fe, self.stop, self.done, self.errors = fe, threading.Event(), 0, []
        self.lock, self.name, self.pause = threading.Lock(), name, pause
        self.threads, self.grown, self.began = [], 0.0, {}

    def add(self, sessions: int) -> None:
        for _ in range(sessions):
            self.threads.append(threading.Thread(target=self.one, daemon=True))
            self.threads[-1].start()
            time.sleep(0.005)

    def exceed(self, wait_seconds: float) -> None:
        """Adds sessions until queries wait this long. How many that takes depends on the machine."""
        if time.monotonic() - self.grown < wait_seconds + 1 or len(self.threads) >= LOAD_SESSIONS_MAX:
            return
        self.grown = time.monotonic()
        with self.lock:
            slowest = self.grown - min(self.began.values(), default=self.grown)
        # Reports that are slow outside the queue lack CPU on the FE, which more sessions would only overload.
        if slowest < 2 * wait_seconds and metric(*self.fe.http, "roost_queue_oldest_wait_seconds") < wait_seconds:
            self.add(len(self.threads) or LOAD_SESSIONS)
            say(f"  {len(self.threads)} sessions")
            self.grown = time.monotonic()

    def one(self):
        try:
            session = Session(self.fe, database="ssb")
            while not self.stop.is_set():
                with self.lock:
                    began = self.began[threading.get_ident()] = time.monotonic()
                session.rows(ledger.report(next(self.numbers)))
                with self.lock:
                    self.done += 1
                self.stop.wait(min(self.pause * (time.monotonic() - began), LIGHT_PAUSE_SECONDS_MAX))
        except Exception as e:  # reported by end(): a query that failed under load is a failure of the job
            with self.lock:
                self.errors.append(str(e))

    def end(self):
        self.stop.set()
        for thread in self.threads:
            thread.join(STEP_SECONDS)
        say(f"  {self.name} ended: {self.done} queries done, {len(self.errors)} failed")
        if self.errors:
            raise Failed(f"{len(self.errors)} queries failed under load, the first: {self.errors[0]}")


def scale(fe, session, kube):
    cluster = kube.get("starrockscluster", kube.cluster)
    target = cluster["spec"]["starRocksCnSpec"].get("roostAutoscaling", {}).get("waitTargetSeconds", 5)
    for condition in cluster["status"]["conditions"]:
        if condition["type"] == "Autoscaled":
            say(condition["message"])
    least = cluster["spec"]["starRocksCnSpec"].get("roostAutoscaling", {}).get("minReplicas")
    if least:  # the work of the earlier steps may have added nodes
        wait_for(f"a pool of {least}", lambda: alive_cns(session) == least == len(kube.pods("cn")))
    first = {pod["metadata"]["name"] for pod in kube.pods("cn")}
    before = alive_cns(session)
    say(f"load: more sessions until they wait longer than the target of {target} s; {before} compute node(s) now")
    work = Load(fe)
    try:
        began = time.monotonic()
        wait_for("a second compute node", lambda: alive_cns(session) > before or work.exceed(1.5 * target), LOAD_SECONDS_MAX)
        took, done = time.monotonic() - began, work.done
        say(f"  a compute node joined after {took:.1f} s of load ({alive_cns(session)} alive)")
        time.sleep(RATE_SECONDS)
        say(f"  reports a second: {done / took:.1f} before the scale-out, {(work.done - done) / RATE_SECONDS:.1f} after it"
            + ("" if kube.port_forward else f" (local nodes share this machine's {os.cpu_count()} cores)"))
        tasks = wait_for("a task on a new compute node", lambda: sum(
            metric(*kube.address("pod", pod["metadata"]["name"], 8040), "roost_tasks_total")
            for pod in kube.pods("cn") if pod["metadata"]["name"] not in first))
        say(f"  the new compute nodes ran {tasks:.0f} tasks")
    finally:
        work.end()
    scale_in(fe, session, kube, before)


def scale_in(fe: Frontend, session: Session, kube: Kube, before: int) -> None:
    say(f"light load: {LIGHT_SESSIONS} sessions that pause between reports; {alive_cns(session)} compute nodes now")
    work, began = Load(fe, "light load", LIGHT_PAUSE), time.monotonic()
    try:
        work.add(LIGHT_SESSIONS)
        wait_for("the additional compute nodes to leave",
                 lambda: alive_cns(session) == before and len(kube.pods("cn")) == before, LOAD_SECONDS_MAX)
        say(f"  back to {before} after {time.monotonic() - began:.1f} s of light load")
    finally:
        work.end()
    # The operator drops a node only when its pod is gone for good, so its row may stay for some seconds.
    wait_for(f"SHOW COMPUTE NODES to list {before} (no ghost)",
             lambda: len(session.rows("SHOW COMPUTE NODES")) == before, GHOST_SECONDS)
    say(f"  SHOW COMPUTE NODES lists {before}: no ghost")


def is_running(cluster: dict) -> bool:
    """Just after a change, the status still describes the previous spec."""
    status = cluster.get("status", {})
    return status.get("phase") == "running" and status["observedGeneration"] == cluster["metadata"]["generation"]


def run(args):
    kube = Kube(args.kubectl, args.namespace, args.cluster, args.port_forward)
    say("waiting for the cluster's status to say running")
    wait_for("phase running", lambda: is_running(kube.get("starrockscluster", args.cluster)))
    fe = Frontend(*(kube.address("service", f"{args.cluster}-fe-service", port) for port in (9030, 8030)), kube.root_password())
    session = wait_for("a MySQL session with the FE", lambda: Session(fe))
    wait_for("an alive backend", lambda: any(str(n["Alive"]).lower() == "true" for n in session.dicts("SHOW BACKENDS")))
    wait_for("an alive compute node", lambda: alive_cns(session) >= 1)
    say("the cluster runs: " + ", ".join(f"{p['metadata']['name']}" for c in ("fe", "be", "cn") for p in kube.pods(c)))
    say("loading the Star Schema Benchmark: dimensions to the BE, the fact table to the bucket")
    load(fe, kube, session, args.data)
    say("the benchmark's 13 queries, each answer compared with DuckDB's; the result cache is off in all steps")
    check_queries(session, args.data)
    say("a fact table with daily partitions, on the BE")
    check_scan(session, args.data)
    say("finance reports on a ledger in Iceberg, with dimensions on the BE")
    check_ledger(session, args.data, kube.s3())
    if not args.no_scale:
        scale(fe, session, kube)
    say("done. How to connect:")
    if args.port_forward:
        print(f"  kubectl -n {args.namespace} port-forward service/{args.cluster}-fe-service 9030 8030 &")
    print(f"  export MYSQL_PWD=$(e2e/cluster/kubectl -n {args.namespace} get secret {args.cluster}-root-password "
          "-o jsonpath='{.data.password}' | base64 -d)")
    print(f"  mysql -h {fe.sql[0]} -P 9030 -u root ssb\n  http://{fe.http[0]}:8030/")
    print(f"  e2e/cluster/kubectl -n {args.namespace} get starrocksclusters,pods")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--namespace", default="roost-quickstart")
    parser.add_argument("--cluster", default="quickstart")
    parser.add_argument("--data", type=pathlib.Path, required=True)
    parser.add_argument("--kubectl", default="e2e/cluster/kubectl")
    parser.add_argument("--no-scale", action="store_true")
    parser.add_argument("--port-forward", action="store_true", help="for a cluster whose addresses this machine cannot reach")
    try:
        run(parser.parse_args())
    except Failed as e:
        say(f"FAILED: {e}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
