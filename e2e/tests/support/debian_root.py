"""A minimal Debian in a chroot, without a network."""

import subprocess
from collections.abc import Callable
from pathlib import Path

TOOLS = Path(__file__).resolve().parents[2] / "tools"
SCRIPT_SECONDS = 3600
ENTER = """
mount --rbind /dev "$0/dev"
mount -t proc proc "$0/proc"
exec chroot --userspec="$1:$1" "$0" env -iC /tmp PATH=/usr/sbin:/usr/bin HOME=/tmp DEBIAN_FRONTEND=noninteractive bash -ec "$2"
"""


def create(release: str, root: Path) -> Callable[[int, str], str]:
    """Returns a function that runs a script there with a user ID, and returns its output."""
    def shell(uid: int, script: str) -> str:
        done = subprocess.run([TOOLS / "alone", "unshare", "--mount", "--pid", "--fork", "--kill-child=KILL", "sh", "-ec", ENTER,
                               root, str(uid), script], text=True, capture_output=True, timeout=SCRIPT_SECONDS)
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-6000:]
        return done.stdout

    cached = subprocess.check_output([TOOLS / "debian-root", release], text=True).strip()
    subprocess.run(["cp", "-a", "--reflink=auto", cached, root], check=True)
    return shell
