"""A strict double of StarRocks' FE, as far as its operator talks to it: MySQL protocol, membership statements, the lists.

It refuses what StarRocks refuses, in its words (ERROR 1064). DECOMMISSION takes time; the FE group commits only with a
living majority of its voters. `violations` collects what no operator may do, whoever asked for it. Misbehaviour:
`hang`, `reset` and `fail` (regular expressions on statements), `lie` {statement: rows}. `log` holds every statement
that changes something, `by` who sent which. Users have StarRocks' rights: cluster_admin holds NODE, OPERATE is granted.
With `tls` (an ssl.SSLContext) nobody logs in in the clear. open_web() serves the HTTP port.

Columns, defaults and errors are those recorded from a real FE; `release` = (4, 2) adds what later releases document
(docs/starrocks.md). Warehouses exist only with `multi_warehouse`. Only names in `dns` resolve. The node lists lag behind
started() and stopped() by `heartbeat` seconds, and times are in UTC+8. Thread: one a connection; everything under one lock.
"""

import hashlib
import http.server
import itertools
import json
import os
import re
import socket
import sqlite3
import struct
import threading
import time

from fe_catalog import Catalog

FRONTENDS = ("Id Name IP EditLogPort HttpPort QueryPort RpcPort Role ClusterId Join Alive ReplayedJournalId LastHeartbeat IsHelper ErrMsg "
             "StartTime Version").split()
BACKENDS = ("BackendId IP HeartbeatPort BePort HttpPort BrpcPort LastStartTime LastHeartbeat Alive SystemDecommissioned "
            "ClusterDecommissioned TabletNum DataUsedCapacity AvailCapacity TotalCapacity UsedPct MaxDiskUsedPct ErrMsg Version Status "
            "DataTotalCapacity DataUsedPct CpuCores MemLimit NumRunningQueries MemUsedPct CpuUsedPct DataCacheMetrics Location StatusCode").split()
NODES = ("ComputeNodeId IP HeartbeatPort BePort HttpPort BrpcPort LastStartTime LastHeartbeat Alive SystemDecommissioned "
         "ClusterDecommissioned ErrMsg Version CpuCores MemLimit NumRunningQueries MemUsedPct CpuUsedPct DataCacheMetrics "
         "HasStoragePath StatusCode").split()
SHARED_DATA = "StarletPort WorkerId WarehouseName TabletNum".split()
WAREHOUSES = ("Id Name State NodeCount CurrentClusterCount MaxClusterCount StartedClusters RunningSql QueuedSql CreatedOn ResumedOn "
              "UpdatedOn Property Comment").split()
RUNNING = "QueryId ResourceGroupId StartTime PendingTimeout QueryTimeout State Slots Fragments DOP Frontend FeStartTime".split()
DEFAULT = "default_warehouse"
STATISTIC = ("DbId DbName TableNum PartitionNum IndexNum TabletNum ReplicaNum UnhealthyTabletNum InconsistentTabletNum CloningTabletNum "
             "ErrorStateTabletNum").split()
RECORDED = (3, 5)  # the main branch of June 2025
IDS = itertools.count(10001)


def local_time(seconds):
    return None if seconds is None else time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(seconds + 8 * 3600))


class Refused(Exception):
    """An error packet."""

    def __init__(self, text, code=1064, state="HY000"):
        super().__init__(text)
        self.code, self.state = code, state


def denied(privilege):
    return Refused(f"Access denied; you need (at least one of) the {privilege} privilege(s) on SYSTEM for this operation.", 5203, "42000")


class User:
    def __init__(self, password):
        self.password, self.roles, self.default, self.rights = password, set(), set(), set()

    def may(self, right):
        return right in self.rights or (right == "NODE" and "cluster_admin" in self.roles & self.default)


class Node:
    def __init__(self, host, port, **more):
        self.host, self.port, self.alive, self.decommissioned, self.tablets, self.running = host, port, True, False, 0, 0
        self.location = ""
        self.role, self.join, self.drained_from, self.warehouse = "FOLLOWER", True, None, DEFAULT
        self.id, self.started, self.stale, self.stale_until = next(IDS), time.time(), None, 0
        self.recycled, self.lagging = 0, False  # tablets of dropped tables; whether its replicas miss the last load
        self.__dict__.update(more)

    def reported(self):
        """(alive, start time) as of the last heartbeat."""
        return self.stale if time.monotonic() < self.stale_until else (self.alive, self.started)


class Warehouse:
    """Nobody queues in it before `queue` (its enable_query_queue), and nobody is told of it."""

    def __init__(self):
        self.queue, self.pending, self.running = False, 0, 0


class FeDouble:
    def __init__(self, host, port=9030, shared_data=False, password="", multi_warehouse=False):
        self.lock = threading.RLock()
        self.frontends, self.backends, self.nodes = {}, {}, {}
        self.replication, self.unhealthy, self.tablets_per_second = 1, 0, 20
        self.queued, self.concurrency_limit = False, 0  # enable_query_queue_select, query_queue_concurrency_limit
        self.release, self.multi_warehouse, self.http_auth = RECORDED, multi_warehouse, False
        self.catalog, self.dns, self.heartbeat = Catalog(self), set(), 0.2
        self.other_states, self.latencies_ms = [], []  # more rows of SHOW RUNNING QUERIES; of every finished SELECT
        self.shared_data, self.password, self.drop_after_decommission = shared_data, password, False
        self.partitions_meta = True
        self.hang = self.reset = self.fail = None
        self.resets = 0
        self.lie, self.log, self.violations, self.asks = {}, [], [], 0
        self.users, self.by, self.knows_users, self.tls, self.hang_tls = {}, [], True, None, False
        self.warehouses, self.web = {DEFAULT: Warehouse()}, None
        self.server = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        self.open, self.port = True, self.server.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.open = False
        self.server.close()
        if self.web:
            self.web.shutdown()
            self.web.server_close()

    # ---- heartbeats ----
    def started(self, group, key, **more):
        node = group.setdefault(key, Node(*key, alive=False, started=None, **more))
        node.stale, node.stale_until = node.reported(), time.monotonic() + self.heartbeat
        node.alive, node.join, node.started = True, True, time.time()

    def stopped(self, node):
        node.stale, node.stale_until = node.reported(), time.monotonic() + 4 * self.heartbeat
        node.alive = False

    def workers(self):
        return [b for b in self.backends.values() if b.alive] + self.living_in(DEFAULT)

    # ---- warehouses ----
    def open_web(self, port=8030):
        self.web = http.server.ThreadingHTTPServer((self.server.getsockname()[0], port), Web)
        self.web.double = self
        threading.Thread(target=self.web.serve_forever, daemon=True).start()

    def living_in(self, house):
        return [n for n in self.nodes.values() if n.warehouse == house and n.alive]

    def metrics(self):
        """Of the leader: a follower tells of no warehouse."""
        with self.lock:
            lines = [f"starrocks_fe_query_queue_pending {sum(w.pending for w in self.queues())}"]
            ranked = sorted(self.latencies_ms) or [0]
            lines += [f'starrocks_fe_query_latency_ms{{quantile="{q}"}} {ranked[int(q * len(ranked))]:.1f}'
                      for q in (0.75, 0.95, 0.98, 0.99, 0.999)]
            for number, (name, w) in enumerate(self.warehouses.items() if self.multi_warehouse else []):
                slots = 4 * len(self.living_in(name))
                fields = {"query_pending_length": w.pending, "query_running_length": w.running, "max_query_queue_length": 1024,
                          "earliest_query_wait_time": 20.5 if w.pending else 0.0, "max_query_pending_time_second": 600,
                          "max_required_slots": int(w.pending > 0), "sum_required_slots": w.pending,
                          "remain_slots": max(0, slots - w.running), "max_slots": slots}
                lines += [f'starrocks_fe_warehouse_query_queue{{field="{f}", warehouse_id="{number}", warehouse_name="{name}"}} {v}'
                          for f, v in fields.items() if w.queue]
            return "\n".join(lines) + "\n"

    def queues(self):
        return [w for w in self.warehouses.values() if (w.queue if self.multi_warehouse else self.queued)]

    def queries(self):
        """SHOW RUNNING QUERIES: of all warehouses, and not of which. In queue v2 a scan takes a slot on every worker."""
        start, slots = local_time(time.time() - 20), str(len(self.workers()) if self.release >= (4, 1) else 1)
        states = [s for w in self.queues() for s in ["PENDING"] * w.pending + ["RUNNING"] * w.running] + self.other_states
        return RUNNING, [[f"q{i}", "2", start, start, start, s, slots, "1", "0", "fe", start] for i, s in enumerate(states)]

    def drop_warehouse(self, name, if_exists):
        if not self.multi_warehouse:
            raise Refused("Multi-Warehouse is not implemented")
        if name == DEFAULT or (name not in self.warehouses and not if_exists):
            raise Refused(f"Warehouse {name} does not exist." if name != DEFAULT else "Can't drop the default_warehouse.")
        if self.living_in(name):
            self.violations.append(f"warehouse {name} dropped with living nodes")
        self.warehouses.pop(name, None)

    # ---- the group of FEs ----
    def voters(self):
        return [f for f in self.frontends.values() if f.role != "OBSERVER"]

    def elect(self):
        """A leader that died is replaced while a majority lives."""
        voters = self.voters()
        alive = [f for f in voters if f.alive]
        for f in voters:
            if f.role == "LEADER" and not f.alive:
                f.role = "FOLLOWER"
        if voters and not any(f.role == "LEADER" for f in voters) and 2 * len(alive) > len(voters):
            alive[0].role = "LEADER"

    def commit(self):
        self.elect()
        if not any(f.role == "LEADER" for f in self.voters()):
            raise Refused("Failed to write edit log: no majority of the FEs is alive")

    # ---- DECOMMISSION takes time ----
    def drain(self):
        for key, b in list(self.backends.items()):
            if not b.decommissioned:
                continue
            gone = int((time.monotonic() - b.drained_from) * self.tablets_per_second)
            moved = min(gone, b.tablets - b.recycled)
            b.drained_from += moved / self.tablets_per_second if moved else 0
            b.tablets -= moved
            others = [o for o in self.backends.values() if o is not b and o.alive and not o.decommissioned]
            for i in range(moved):
                others[i % len(others)].tablets += 1
            if b.tablets == (b.recycled if self.release >= (4, 0) else 0) and self.drop_after_decommission:
                del self.backends[key]

    # ---- statements ----
    def alter(self, verb, kind, host, port, force, house):
        key = (host, port)
        self.commit()
        if house and house not in self.warehouses:
            raise Refused(f"Warehouse name: {house} not exist.", 5901)
        if kind in ("FOLLOWER", "OBSERVER"):
            return self.alter_frontend(verb, kind, key)
        group = self.backends if kind == "BACKEND" else self.nodes
        if verb == "ADD":
            if key in self.backends or key in self.nodes:
                raise Refused(f"{'Backend' if key in self.backends else 'Compute node'} already exists with same host {host} and port {port}")
            group[key] = Node(host, port)
        elif verb == "DROP":
            if key not in group:
                raise Refused(f"{'backend' if kind == 'BACKEND' else 'compute node'} does not exists[{host}:{port}]")
            if kind == "COMPUTE NODE" and self.shared_data and group[key].warehouse != (house or DEFAULT):
                raise Refused(f"compute node does not exists[{host}:{port}]")
            self.drop(kind, group, key, force)
        elif kind != "BACKEND":
            raise Refused("Getting syntax error: unexpected input")
        else:
            self.decommission(key)

    def drop(self, kind, group, key, force):
        node = group[key]
        if kind == "BACKEND" and node.tablets > 0:
            if self.replication == 1 and not force:
                raise Refused(f"Tables such as [d.t] on the backend[{key[0]}:{key[1]}] have only one replica. To avoid data loss, please "
                              "change the replication_num of [d.t] to three. ALTER SYSTEM DROP BACKEND <backends> FORCE can be used to "
                              "forcibly drop the backend. ")
            self.violations.append(f"backend {key[0]} dropped with {node.tablets} tablets")
        if kind == "COMPUTE NODE" and node.alive:
            self.violations.append(f"compute node {key[0]} dropped alive")
        del group[key]

    def decommission(self, key):
        b = self.backends.get(key)
        if not b:
            raise Refused(f"Backend does not exist[{key[0]}:{key[1]}]")
        if b.decommissioned:
            return
        stay = [o for o in self.backends.values() if o is not b and o.alive and not o.decommissioned]
        for (db, table, _), replicas in self.catalog.partitions().items():
            if db != "_statistics_" and len(stay) < replicas:
                raise Refused(f"It will cause insufficient BE number if these BEs are decommissioned because the table {db}.{table} "
                              f"requires {replicas} replicas.")
        if sum(o.decommissioned for o in self.backends.values()) > 0:
            self.violations.append("two backends drain at once")
        b.decommissioned, b.drained_from = True, time.monotonic()

    def alter_frontend(self, verb, kind, key):
        f = self.frontends.get(key)
        if verb == "ADD":
            if key[0] not in self.dns:
                raise Refused(f"unknown fqdn host: {key[0]}")
            if f:
                raise Refused(f"FE with the same host: {key[0]} already exists")
            self.frontends[key] = Node(*key, role=kind, alive=False, join=False, started=None)
            return
        if f and f.role == "LEADER":
            raise Refused("can not drop current master node.")
        if not f:
            raise Refused(f"frontend does not exist[{key[0]}:{key[1]}]")
        if f.role != kind:
            raise Refused(f"{kind} does not exist[{key[0]}:{key[1]}]")
        del self.frontends[key]
        voters = self.voters()
        if 2 * sum(v.alive for v in voters) <= len(voters):
            self.violations.append(f"dropping {key[0]} left no majority")

    def transfer(self, key):
        self.commit()
        f = self.frontends.get(key)
        if not f or f.role != "FOLLOWER" or not f.alive:
            raise Refused(f"{key[0]}:{key[1]} is not an alive follower")
        for other in self.voters():
            other.role = "LEADER" if other is f else "FOLLOWER"

    # ---- users ----
    def account(self, words):
        """Whether it was a statement about users."""
        if not re.match(r"(CREATE|ALTER) USER |GRANT |SET DEFAULT ROLE ", words, re.I):
            return False
        if not self.knows_users:
            raise Refused(f"Getting syntax error from line 1, column 0. Detail message: Unexpected input '{words[:6]}'.")
        m = re.fullmatch(r"(CREATE|ALTER) USER (?:IF NOT EXISTS )?'(\w+)'@'%' IDENTIFIED BY '([^']*)'(?: DEFAULT ROLE '(\w+)')?", words, re.I)
        g = re.fullmatch(r"GRANT (?:'(\w+)'|(OPERATE) ON SYSTEM) TO USER '(\w+)'@'%'", words, re.I)
        d = re.fullmatch(r"SET DEFAULT ROLE '(\w+)' TO '(\w+)'@'%'", words, re.I)
        name = m[2] if m else g[3] if g else d[2] if d else None
        if not name:
            raise Refused(f"Getting syntax error. Detail message: Unexpected input '{words[:20]}'.")
        self.log.append(re.sub("BY '[^']*'", "BY '***'", words))
        if m and m[1].upper() == "CREATE":
            user = self.users.setdefault(name, User(m[3]))
            if m[4]:
                user.roles.add(m[4])
                user.default.add(m[4])
            return True
        if name not in self.users:
            raise Refused(f"cannot find user '{name}'@'%'!")
        user = self.users[name]
        if m:
            user.password = m[3]
        elif g:
            (user.roles if g[1] else user.rights).add(g[1] or "OPERATE")
        elif d[1] not in user.roles:
            raise Refused(f"Role {d[1]} is not granted to '{name}'@'%'")
        else:
            user.default.add(d[1])
        return True

    def check(self, user, words):
        """What StarRocks asks for before each; `user` is not root."""
        u, w = self.users.get(user), words.upper()
        needs = next(rights for start, rights in (
            (("SELECT ", "SHOW RUNNING QUERIES", "SHOW GLOBAL VARIABLES"), []), (("ALTER SYSTEM", "CANCEL DECOMMISSION"), ["NODE"]),
            (("SHOW PROC", "SET GLOBAL ", "ADMIN SHOW "), ["OPERATE"]), ("SHOW ", ["OPERATE", "NODE"]), ("", ["GRANT"])) if w.startswith(start))
        if needs and not (u and any(map(u.may, needs))):
            raise denied(" OR ".join(needs))

    def select(self, words, user):
        """A query of information_schema, which runs on a node."""
        if not self.workers():
            raise (Refused(f"Warehouse {DEFAULT} is not available.", 5904) if self.shared_data else
                   Refused("Backend node not found. Check if any backend node is down.backend: "))
        try:
            return self.catalog.query(words, user)
        except sqlite3.OperationalError as problem:
            text = re.sub("no such table: (.*)", r"Unknown table '\1'", str(problem))
            raise Refused(f"Getting analyzing error. Detail message: {text}.") from None

    def execute(self, sql, user="root"):
        """(columns, rows), or None for OK."""
        words = " ".join(sql.strip().rstrip(";").split())
        with self.lock:
            self.by.append((user, re.sub("BY '[^']*'", "BY '***'", words)))
            self.drain()
            self.elect()
            if words.upper().startswith("SELECT "):
                self.latencies_ms.append(18)
            if user != "root":
                self.check(user, words)
                if "INFORMATION_SCHEMA." in words.upper():
                    return self.select(words, user)
            if self.account(words):
                return None
            m = re.fullmatch(r'ALTER SYSTEM (ADD|DROP|DECOMMISSION) (FOLLOWER|OBSERVER|BACKEND|COMPUTE NODE) "(\[[^]]+\]|[^":]+):(\d+)"'
                             r"( FORCE)?(?: FROM WAREHOUSE (\w+))?", words, re.I)
            if m:
                self.log.append(words)
                return self.alter(m[1].upper(), m[2].upper(), m[3].strip("[]"), int(m[4]), bool(m[5]), m[6])
            m = re.fullmatch(r'ALTER SYSTEM TRANSFER LEADER TO "([^":]+):(\d+)"(?: FORCE)?', words, re.I)
            if m and self.release < (4, 2):
                raise Refused("Getting syntax error at line 1, column 13. Detail message: Unexpected input 'TRANSFER'.")
            if m:
                self.log.append(words)
                return self.transfer((m[1], int(m[2])))
            m = re.fullmatch(r"DROP WAREHOUSE (IF EXISTS )?`(\w+)`", words, re.I)
            if m:
                self.log.append(words)
                return self.drop_warehouse(m[2], bool(m[1]))
            m = re.fullmatch(r'CANCEL DECOMMISSION BACKEND "([^":]+):(\d+)"', words, re.I)
            if m:
                self.log.append(words)
                return self.cancel((m[1], int(m[2])))
            m = re.fullmatch(r'ALTER SYSTEM MODIFY BACKEND "([^":]+):(\d+)" SET \("labels.location" = "([a-z_0-9]+:[a-z_0-9]+)"\)', words)
            if m and (m[1], int(m[2])) in self.backends:
                self.log.append(words)
                self.commit()
                self.backends[m[1], int(m[2])].location = m[3]
                return None
            if words in self.lie:
                return self.lie[words]
            return self.show(words)

    def cancel(self, key):
        self.commit()
        if key not in self.backends:
            raise Refused(f"Backend does not exist[{key[0]}:{key[1]}]")
        self.backends[key].decommissioned = False

    def show(self, words):
        w = words.upper()
        if w in ("SHOW FRONTENDS", "SHOW PROC '/FRONTENDS'"):
            return FRONTENDS, [self.frontend(f) for f in self.frontends.values()]
        if w in ("SHOW BACKENDS", "SHOW PROC '/BACKENDS'"):
            return BACKENDS, [self.backend(b) for b in self.backends.values()]
        if w in ("SHOW COMPUTE NODES", "SHOW PROC '/COMPUTE_NODES'"):
            self.asks += 1
            return NODES + SHARED_DATA * self.shared_data, [self.node(n) for n in self.nodes.values()]
        if w == "SHOW PROC '/STATISTIC'":
            counts = ["1"] * 5 + [str(self.unhealthy + self.catalog.unhealthy()), "0", "0", "0"]
            return STATISTIC, [["10001", "d", *counts], ["Total", "1", *counts]]
        if w == "SHOW PROC '/CLUSTER_BALANCE'":
            pending = self.catalog.unhealthy()
            items = {"cluster_load_stat": 1, "working_slots": 4, "sched_stat": 1, "priority_repair": 0, "pending_tablets": pending,
                     "running_tablets": 0, "history_tablets": 7, "all_tablets": pending}
            return ["Item", "Number"], [[item, str(n)] for item, n in items.items()]
        if "INFORMATION_SCHEMA." in w:
            return self.select(words, "root")
        if w == "SHOW RUNNING QUERIES":
            columns, rows = self.queries()
            return [columns[0], "WarehouseId", *columns[1:]], [[row[0], "-", *row[1:]] for row in rows]
        if w == "SHOW WAREHOUSES" and self.shared_data:
            # The two numbers of queries are not built there: always 0.
            return WAREHOUSES, [[str(i), name, "AVAILABLE", str(len(self.living_in(name))), "1", "1", "1", "0", "0", "", "", "", "", ""]
                                for i, name in enumerate(self.warehouses)]
        if like := re.fullmatch(r"SHOW GLOBAL VARIABLES LIKE '([\w%]+)'", w):
            values = {"enable_group_level_query_queue": False, "enable_query_queue_select": self.queued,
                      "query_queue_concurrency_limit": self.concurrency_limit, "query_queue_cpu_used_permille_limit": 0,
                      "query_queue_max_queued_queries": 1024, "query_queue_mem_used_pct_limit": 0.0}
            return ["Variable_name", "Value"], [[name, str(value).lower()] for name, value in values.items()
                                                if re.fullmatch(like[1].replace("%", ".*"), name, re.I)]
        if w == "ADMIN SHOW FRONTEND CONFIG LIKE 'ENABLE_QUERY_QUEUE_V2'":
            return ("Key AliasNames Value Type IsMutable Comment".split(),
                    [["enable_query_queue_v2", "[]", str(self.release >= (4, 1)).lower(), "boolean", "false", ""]])
        if w == "SELECT NOW() AS NOW":
            return ["now"], [[local_time(time.time())]]
        if w == "SET GLOBAL ENABLE_QUERY_QUEUE_SELECT = TRUE":
            self.queued = True
            return None
        if w.startswith(("SET ", "SELECT 1", "SELECT @@")):
            return None if w.startswith("SET ") else (["1"], [["1"]])
        raise Refused(f"Getting syntax error from line 1, column 0. Detail message: Unexpected input '{words[:20]}'.")

    # ---- rows ----
    def last_heartbeat(self, started):
        return started and local_time(time.time() // self.heartbeat * self.heartbeat)

    def frontend(self, f):
        alive, started = (f.alive, f.started) if f.role == "LEADER" else f.reported()
        ports = [self.web.server_port if self.web else 8030, *((self.port, 9020) if started else (0, 0))]
        return [str(f.id), f"{f.host}_{f.port}_1", f.host, str(f.port), *map(str, ports), f.role, "1", str(f.join).lower(), str(alive).lower(),
                "7", self.last_heartbeat(started), str(f.role != "OBSERVER").lower(), "", local_time(started) or "NULL",
                "double" if started else "NULL"]

    def head(self, n):
        alive, started = n.reported()
        return [str(n.id), n.host, str(n.port), "9060", "8040", "8060", local_time(started), self.last_heartbeat(started),
                str(alive).lower(), str(n.decommissioned).lower(), "false"]

    def backend(self, b):
        return self.head(b) + [str(b.tablets), "0.000 B", "1.000 GB", "1.000 GB", "0.00 %", "0.00 %", "", "double", "{}", "1.000 GB", "0.00 %",
                               "4", "1.000GB", str(b.running), "0.00 %", "0.0 %", "Status: Disabled", b.location, "OK"]

    def node(self, n):
        return (self.head(n) + ["", "double", "4", "1.000GB", str(n.running), "0.00 %", "0.0 %",
                                "Status: Normal, DiskUsage: 1.5GB/20GB, MemUsage: 512MB/1GB", "false", "OK"] +
                ["9070", str(n.id), n.warehouse, "0"] * self.shared_data)

    # ---- the wire ----
    def accept(self):
        while self.open:
            try:
                peer, _ = self.server.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(peer,), daemon=True).start()

    def serve(self, peer):
        with peer:
            try:
                peer, user = self.handshake(peer)
                while user and self.command(peer, user):
                    pass
            except (OSError, EOFError):
                pass

    def handshake(self, peer):
        """The stream, encrypted where it is, and who logged in; None: nobody."""
        salt = bytes(b % 94 + 33 for b in os.urandom(20))
        caps = 0x1 | 0x8 | 0x200 | 0x2000 | 0x8000 | 0x80000 | (0x800 if self.tls else 0)
        send(peer, 0, b"\x0a8.0.33\0" + struct.pack("<I", 1) + salt[:8] + b"\0" + struct.pack("<H", caps & 0xffff) + b"\x21\x02\0" +
             struct.pack("<H", caps >> 16) + bytes([21]) + bytes(10) + salt[8:] + b"\0mysql_native_password\0")
        seq, answer = receive(peer)
        while self.open and self.hang_tls:
            time.sleep(0.1)
        if self.tls and len(answer) == 32:
            peer = self.tls.wrap_socket(peer, server_side=True)
            seq, answer = receive(peer)
        elif self.tls:
            self.violations.append("somebody logs in in the clear")
            return peer, None
        user_end = answer.index(b"\0", 32)
        user, size = answer[32:user_end].decode(), answer[user_end + 1]
        with self.lock:
            known = self.users.get(user)
        password = self.password if user == "root" else known.password if known else None
        if password is None or answer[user_end + 2:user_end + 2 + size] != scramble(password, salt):
            send(peer, seq + 1, error(1045, "28000", f"Access denied for user '{user}' (using password: YES)"))
            return peer, None
        send(peer, seq + 1, b"\0\0\0\2\0\0\0")
        return peer, user

    def command(self, peer, user):
        seq, body = receive(peer)
        if body[0] == 1:
            return False
        if body[0] != 3:
            send(peer, seq + 1, b"\0\0\0\2\0\0\0")
            return True
        sql = body[1:].decode()
        if self.hang and re.search(self.hang, sql):
            while self.open and self.hang:
                time.sleep(0.1)
            return False
        if self.reset and re.search(self.reset, sql):
            self.resets += 1
            peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return False
        try:
            if self.fail and re.search(self.fail, sql):
                raise Refused("planted failure")
            result = self.execute(sql, user)
        except Refused as refusal:
            send(peer, seq + 1, error(refusal.code, refusal.state, str(refusal)))
            return True
        if result is None:
            send(peer, seq + 1, b"\0\0\0\2\0\0\0")
        else:
            send_rows(peer, seq + 1, *result)
        return True


class Web(http.server.BaseHTTPRequestHandler):
    """Open to all, unless `http_auth` (enable_http_auth of 4.2) is set."""

    def do_GET(self):
        double = self.server.double
        features = [{"name": name} for name in ["RBAC"] + ["multi-warehouse"] * double.multi_warehouse]
        body = {"/metrics": double.metrics,
                "/api/health": lambda: json.dumps({"online_backend_num": sum(b.alive for b in double.backends.values()),
                                                   "total_backend_num": len(double.backends), "status": "OK"}),
                "/api/v2/feature": lambda: json.dumps({"features": features, "version": "main", "status": "OK"})}.get(self.path)
        status = 401 if double.http_auth else 200 if body else 404
        data = body().encode() if status == 200 else b""
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


def scramble(password, salt):
    if not password:
        return b""
    one = hashlib.sha1(password.encode()).digest()
    two = hashlib.sha1(salt + hashlib.sha1(one).digest()).digest()
    return bytes(a ^ b for a, b in zip(one, two))


def exactly(peer, n):
    data = b""
    while len(data) < n:
        more = peer.recv(n - len(data))
        if not more:
            raise EOFError
        data += more
    return data


def receive(peer):
    head = exactly(peer, 4)
    return head[3], exactly(peer, int.from_bytes(head[:3], "little"))


def send(peer, seq, body):
    peer.sendall(len(body).to_bytes(3, "little") + bytes([seq & 255]) + body)


def error(number, state, text):
    return b"\xff" + struct.pack("<H", number) + b"#" + state.encode() + text.encode()


def text_of(value):
    data = value.encode()
    return (bytes([len(data)]) if len(data) < 251 else b"\xfc" + struct.pack("<H", len(data))) + data


def send_rows(peer, seq, columns, rows):
    send(peer, seq, bytes([len(columns)]))
    for name in columns:
        seq += 1
        send(peer, seq, text_of("def") + text_of("") * 3 + text_of(name) * 2 + b"\x0c\x21\0" + struct.pack("<I", 1024) + b"\xfd\0\0\0\0\0")
    send(peer, seq + 1, b"\xfe\0\0\2\0")
    seq += 2
    for row in rows:
        send(peer, seq, b"".join(b"\xfb" if cell is None else text_of(cell) for cell in row))
        seq += 1
    send(peer, seq, b"\xfe\0\0\2\0")
