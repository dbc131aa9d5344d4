"""process_cluster.py STATE: the Kubernetes of `ROOST_PODS=processes make run`, until SIGTERM. e2e/cluster/processes starts and stops it.

STATE/files links to its data and logs, and STATE/kubeconfig appears once it is ready.
"""

import os
import pathlib
import resource
import signal
import sys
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


def main(state: pathlib.Path) -> None:
    (state / "pid").write_text(str(os.getpid()))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    # Each connection through a Service takes two descriptors.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    plane = KedaPlane(gate=True, kwok=False)
    (state / "files").symlink_to(plane.folder)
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


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
