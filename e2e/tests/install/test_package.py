"""What `make package` makes, used as by somebody who has no checkout."""

import shutil
import subprocess

import pytest
from conftest import PATIENCE, REPO, privileged, run

pytestmark = pytest.mark.long("packages")

# Runs as process 1 of a machine that has just this root; the transcript is what the README promises.
MACHINE = """
mount --rbind /dev "$1/dev"
mount -t proc proc "$1/proc"
exec chroot "$1" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive bash -eux /job
"""
JOB = r"""
cd /root
apt-get install -q -y ./roost.deb >apt.log 2>&1 || { tail apt.log; exit 1; }
roost local "my data"
sql() { mysql -h 127.0.0.1 -P 9030 -u root "$@"; }
sql -e "CREATE DATABASE shop; CREATE TABLE shop.sales (day DATE, item STRING, price DECIMAL(10,2)) DISTRIBUTED BY HASH(day)"
printf '2026-01-01,tea,2.50\n2026-01-02,cake,4.00\n' >sales.csv
curl -sS --location-trusted -u root: -T sales.csv -H column_separator:, http://127.0.0.1:8030/api/shop/sales/_stream_load
sql -N -e "SELECT concat('sales: ', count(*), ' ', sum(price)) FROM shop.sales"
sql -e "CREATE TABLE shop.lake (day DATE, price DECIMAL(10,2)) PROPERTIES ('storage_volume' = 'builtin_storage_volume')"
sql -e "INSERT INTO shop.lake SELECT day, price FROM shop.sales"
sql -N -e "SELECT concat('lake: ', max(day), ' ', sum(price)) FROM shop.lake"
printf 'Export\r\ncity;amount\r\nK\366ln;1.204,50\r\nK\366ln;0,25\r\n' >export.csv
roost load --encoding windows-1252 export.csv shop.export
roost sql --format csv -e "SELECT city, sum(amount) FROM shop.export GROUP BY city"
dpkg -L roost | grep man1/
roost local --stop "my data"
apt-get purge -q -y roost >apt.log 2>&1 || { tail apt.log; exit 1; }
ls /usr/lib/roost /usr/bin/roost* 2>&1 || true
ls "my data"
"""


@pytest.fixture(scope="module")
def deb():
    """Built anew: what another tree's call left would prove nothing."""
    run(REPO / "tools/package", "deb", timeout=300)
    return REPO / "build/dist/roost.deb"


def test_a_clean_debian(deb, tmp_path):
    if not privileged():
        pytest.skip("a root of one's own takes root")
    root = tmp_path / "root"
    run("cp", "-a", "--reflink=auto", run(REPO / "e2e/tools/debian-root", timeout=600).stdout.strip(), root)
    shutil.copy(deb, root / "root/roost.deb")
    (root / "job").write_text(JOB)
    done = subprocess.run(["unshare", "--mount", "--pid", "--fork", "--kill-child=KILL", "sh", "-euc", MACHINE, "sh", root], text=True,
                          capture_output=True, timeout=PATIENCE)
    shutil.rmtree(root, ignore_errors=True)
    told = done.stdout
    assert done.returncode == 0, told + done.stderr
    for line in ("ready after ", '"NumberLoadedRows":2', "sales: 2 6.50\n", "\nlake: 2026-01-02 6.50\n", "\n3 processes ended\n",
                 "cannot access '/usr/lib/roost'", "\nbuckets\n", "\nKöln,1204.75\n", "/roost-load.1.gz", "/roost-sql.1.gz"):
        assert line in told, f"{line!r} is not in\n{told}\n{done.stderr}"


def test_install_yaml_is_the_chart(tmp_path):
    run(REPO / "tools/package", "manifest", timeout=300)
    text = (REPO / "build/dist/install.yaml").read_text()
    assert text.startswith("apiVersion: v1\nkind: Namespace\nmetadata: {name: roost-system}\n")
    assert text.count("\nkind: CustomResourceDefinition\n") == len(list(REPO.glob("crds/*.yaml")))
    assert text.count("\nkind: Deployment\n") == 2
    sums = subprocess.run(["sha256sum", "--check", "--strict", "SHA256SUMS"], cwd=REPO / "build/dist", text=True, capture_output=True)
    assert sums.returncode == 0, sums.stdout


def test_an_unknown_part_is_refused():
    done = run(REPO / "tools/package", "rpm", check=False)
    assert done.returncode != 0 and "rpm is no part" in done.stderr
