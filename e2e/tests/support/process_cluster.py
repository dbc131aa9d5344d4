"""process_cluster.py STATE: the Kubernetes of `ROOST_PODS=processes make run`. e2e/cluster/processes starts and stops it.

STATE/files links to its data and logs, and STATE/kubeconfig appears once it is ready. It stops when STATE/stop appears or STATE is deleted.
"""

import contextlib
import os
import pathlib
import resource
import shutil
import signal
import sys
import threading
import time

from keda_fixture import KedaPlane
from process_kubelet import ProcessKubelet

NODE = "roost"


class Node(ProcessKubelet):
    conf = "mem_limit = 1536M\n"

    def launch(self, pod):
        # The API server gives a grace period only to a pod that has a node.
        self.call(f"pods/{pod.name}/binding", pod.namespace, method="POST", body={"metadata": {"name": pod.name}, "target": {"name": NODE}})
        super().launch(pod)


def stop_on_request(state: pathlib.Path) -> None:
    with contextlib.suppress(OSError), (state / "running").open("rb") as lock:
        while os.path.samestat(os.fstat(lock.fileno()), (state / "running").stat()) and not (state / "stop").exists():
            time.sleep(0.2)
    os.kill(os.getpid(), signal.SIGTERM)


def serve(state: pathlib.Path, plane: KedaPlane) -> None:
    with plane, Node(plane, "default", plane.folder / "pods", every_pod=True) as node:
        plane.apply([{"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE},
                      "status": {"conditions": [{"type": "Ready", "status": "True"}]}}])
        plane.start_keda()
        (state / "kubeconfig").symlink_to(plane.kubeconfig)
        while node.is_alive():
            time.sleep(2)
            for name, process in list(plane.processes.items()):
                if process.poll() is not None:
                    print(f"restarting {name}, which exited with {process.returncode}", file=sys.stderr)
                    plane.start(name, *process.args)


def main(state: pathlib.Path) -> None:
    # Each connection through a Service takes two descriptors.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    plane = KedaPlane(gate=True, kwok=False)
    (plane.folder / "state").symlink_to(state)
    (state / "files").symlink_to(plane.folder)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        threading.Thread(target=stop_on_request, args=(state,), daemon=True).start()
        serve(state, plane)
    except SystemExit:  # After a failure, the logs stay.
        shutil.rmtree(plane.folder, ignore_errors=True)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
