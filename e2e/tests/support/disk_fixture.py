"""An engine whose nodes have small disks of their own. Mounting them needs root."""
import pathlib
import shutil
import subprocess

import pytest
from conftest import privileged
from faults_fixture import S3_PASSWORD, S3_USER, Faulty, call

MIB = 1 << 20
needs_mount = pytest.mark.skipif(not privileged(), reason="it mounts a file system")


def bulk(mib, seed=0):
    """A query whose rows take about so much space in any format."""
    return f"SELECT range k, {', '.join(f'rand() + {seed} x{i}' for i in range(8))} FROM range({int(mib * MIB / 60)})"


def s3_access(endpoint):
    return (f"'aws.s3.endpoint' = '{endpoint}', 'aws.s3.access_key' = '{S3_USER}', 'aws.s3.secret_key' = '{S3_PASSWORD}', "
            "'aws.s3.region' = 'us-east-1', 'aws.s3.enable_path_style_access' = 'true'")


def used(folder):
    return int(subprocess.run(["du", "-sB1", folder], capture_output=True, text=True).stdout.split("\t")[0] or 0)


class SmallDisks(Faulty):
    def __init__(self, disks, **options):
        """disks: MiB by the name of a folder, such as be0 or meta."""
        super().__init__(**{"s3": False} | options)
        self.disks = disks
        for name, mib in disks.items():
            (self.folder / name).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=700", "none", self.folder / name], check=True)

    def end(self):
        try:
            return super().end()
        finally:
            for name in self.disks:
                subprocess.run(["umount", "-l", self.folder / name], check=True)

    def free(self, name):
        return shutil.disk_usage(self.folder / name).free

    def fill(self, name, leave_mib=0) -> pathlib.Path:
        """Another program takes the free space."""
        path = self.folder / name / "ballast"
        with path.open("ab", buffering=0) as file:
            file.write(bytes(max(self.free(name) - int(leave_mib * MIB), 0)))
        return path

    def metric(self, worker, name):
        lines = call(int(self.conf(worker)["be_http_port"]), "GET", "/metrics")[2].splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name))

    def recycle_bin(self):
        return {name for name, in self.sql("SELECT name FROM information_schema.recyclebin_catalogs")}
