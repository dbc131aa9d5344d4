"""The cluster of test_year.py: default settings, small disks, two MinIO servers, and the faults that a year brings."""
import os
import pathlib
import signal

import pyarrow.fs
from disk_fixture import SmallDisks, s3_access, used
from faults_fixture import S3_PASSWORD, S3_USER, call, children_of, minio
from store_proxy import StoreProxy

NODES = ("fe", "be0", "cn0")
DISKS = {"meta": 256, "be0": 48, "cn0": 48} | {f"log-{node}": 1 for node in NODES}


def process_usage(pid):
    proc = pathlib.Path(f"/proc/{pid}")
    resident, shared = map(int, (proc / "statm").read_text().split()[1:3])
    ticks = sum(map(int, (proc / "stat").read_text().rsplit(")")[1].split()[11:13]))
    return {"memory": (resident - shared) * os.sysconf("SC_PAGESIZE"), "mappings": len((proc / "maps").read_text().splitlines()),
            "descriptors": len(os.listdir(proc / "fd")), "cpu": ticks / os.sysconf("SC_CLK_TCK")}


class YearCluster(SmallDisks):
    """`volume` stores the shared-data tables, and its keys rotate. `lake` has the Iceberg table and the pipe's files."""

    def __init__(self):
        super().__init__(DISKS, be=1, cn=1)
        self.store_ports = {name: self.ports(name, 2) for name in ("volume", "lake")}
        self.proxies = {name: StoreProxy(ports[0]) for name, ports in self.store_ports.items()}
        self.rotations = 0
        self.fe_conf = (f"aws_s3_path = roost\naws_s3_endpoint = {self.proxies['volume'].url}\naws_s3_region = us-east-1\n"
                        f"aws_s3_access_key_file = {self.folder}/key\naws_s3_secret_key_file = {self.folder}/key")
        self.lake_access = s3_access(self.proxies["lake"].url)
        self.lake = pyarrow.fs.S3FileSystem(access_key=S3_USER, secret_key=S3_PASSWORD, region="us-east-1",
                                            endpoint_override=f"http://127.0.0.1:{self.store_ports['lake'][0]}")

    def start_fe(self):
        if "lake" not in self.processes:
            self.start_store("lake", S3_USER, S3_PASSWORD)
            self.rotate_keys()
        super().start_fe()

    def start(self, name, *argv):
        return super().start(name, "env", f"ROOST_LOG_FILE={self.folder}/log-{name}/log", *argv)

    def start_store(self, name, user, password):
        (self.folder / name / "roost").mkdir(parents=True, exist_ok=True)
        port, console = self.store_ports[name]
        self.start(name, f"MINIO_ROOT_USER={user}", f"MINIO_ROOT_PASSWORD={password}", "MINIO_BROWSER=off", "MINIO_UPDATE=off",
                   f"HOME={self.folder}", minio(), "server", self.folder / name,
                   "--address", f"127.0.0.1:{port}", "--console-address", f"127.0.0.1:{console}")
        self.wait(f"{name} knows its bucket", lambda: call(port, "GET", "/roost")[0] == 403)

    def rotate_keys(self):
        self.rotations += 1
        key = f"generation{self.rotations}"
        if "volume" in self.processes:
            self.kill("volume")
        (self.folder / "key").write_text(key)
        self.start_store("volume", key, key)

    def fail_storage(self, failing):
        """Listings keep working, so that jobs begin and then fail."""
        def rule(request):
            if failing and "list-type" not in request.path:
                request.answer = 500, "InternalError"

        for proxy in self.proxies.values():
            proxy.reset(rule)

    def crash(self, name):
        if name in NODES:
            self.kill(name)
            self.back(name)
        else:
            for node in NODES:
                for pid in list(children_of(self.processes[node].popen.pid, "roost-duck")):
                    os.kill(pid, signal.SIGKILL)
        self.wait_alive()

    def usage(self):
        """By owner and resource. A node's oldest executor stands for all: the others end when they are idle."""
        found = {(name, "disk"): used(self.folder / name) for name in ("meta", "be0/spill", "cn0/spill", "be0/stats", "cn0/stats")}
        for node in NODES:
            for owner, pid in (node, self.processes[node].popen.pid), (f"{node} executor", self.executor(node)):
                found |= {(owner, resource): value for resource, value in process_usage(pid).items()}
        return found
