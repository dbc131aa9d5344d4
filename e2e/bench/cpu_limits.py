"""CPU limits for the processes of a benchmark, in cgroups (version 1 or 2) that it creates and removes. Needs root."""
import contextlib
import pathlib
import time

ROOT = pathlib.Path("/sys/fs/cgroup")
PERIOD_US = 10000  # short, so that a task of a few milliseconds is limited too


class Limits:
    """One cgroup for each name, each with the same share of a core."""

    def __init__(self, name: str, cores: float) -> None:
        self.unified, self.cores = not (ROOT / "cpu/cpu.cfs_quota_us").exists(), cores
        if self.unified:
            (ROOT / "cgroup.subtree_control").write_text("+cpu")
            self.top = ROOT / name
        else:
            lines = [line.split(":") for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
            self.top = ROOT / "cpu" / next(path for _, names, path in lines if "cpu" in names.split(",")).lstrip("/") / name
        self.top.mkdir(exist_ok=True)
        if self.unified:
            (self.top / "cgroup.subtree_control").write_text("+cpu")

    def groups(self) -> list[pathlib.Path]:
        return [path for path in self.top.iterdir() if path.is_dir()]

    def wrapper(self, name: str) -> list[str]:
        """A command prefix that starts a program in its cgroup, where it sizes its threads for the limit."""
        group = self.top / name
        group.mkdir(exist_ok=True)
        self.limit(group, True)
        return ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', str(group)]

    def adopt(self, name: str, pid: int) -> None:
        """Moves a running process and its children to their cgroup."""
        group = self.top / name
        group.mkdir(exist_ok=True)
        self.limit(group, True)
        (group / "cgroup.procs").write_text(str(pid))
        for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                for child in children.read_text().split():
                    (group / "cgroup.procs").write_text(child)

    def limit(self, group: pathlib.Path, on: bool) -> None:
        quota = int(self.cores * PERIOD_US)
        if self.unified:
            (group / "cpu.max").write_text(f"{quota if on else 'max'} {PERIOD_US}")
        else:
            (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
            (group / "cpu.cfs_quota_us").write_text(str(quota if on else -1))

    def limit_all(self, on: bool) -> None:
        for group in self.groups():
            self.limit(group, on)

    def remove(self) -> None:
        """After the processes have ended; executors follow their workers within moments."""
        for _ in range(100):
            with contextlib.suppress(OSError):
                for group in [*self.groups(), self.top]:
                    group.rmdir()
                return
            time.sleep(0.1)
        raise OSError(f"could not remove {self.top}")
