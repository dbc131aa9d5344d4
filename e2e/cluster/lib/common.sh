# shellcheck shell=bash
# Paths, messages and small helpers shared by every command in this folder.
# Sourced, never run.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
repo=$(cd "$here/../.." && pwd -P)
state=$(readlink -m "$repo/build/cluster") # everything that may be deleted; work trees may share it by a link
bin=$state/bin                   # kept by `down`
cache=$state/cache               # kept by `down`: images, root file systems
data=$state/data                 # etcd, containerd, kubelet, volumes
# The kubelet's sockets need a short path, and mount options a plain one.
[[ $data =~ ^[A-Za-z0-9/._-]{1,70}$ ]] || data=/var/lib/roost-cluster-$(cksum <<<"$state" | cut -d ' ' -f 1)
processes=$repo/build/processes  # the state of the cluster whose pods are processes
log=$state/log
pki=$state/pki
run=/run/roost-cluster           # sockets need short paths; one cluster per machine
kubeconfig=$state/kubeconfig
containerd_sock=$run/containerd.sock

node_name=roost
node_net=10.243.0                # the zones' nodes follow the first
pod_net=10.244
node_run=$run
node_suffix=                     # of a zone's node: zones.sh
node_enter=()                    # likewise, the command that enters its namespaces
node_ip=10.243.0.1               # on a bridge without ports: reachable from here only
pod_cidr=10.244.0.0/24
pod_gateway=10.244.0.1
service_cidr=10.96.0.0/16
networks=("$node_net.0/24" "$pod_net.0.0/16" "$service_cidr")
service_first=10.96.0.1
dns_ip=10.96.0.10
node_bridge=roost-node
pod_bridge=roost-pods
cgroup_name=roost-cluster
kube_version=v1.34.4

started=$SECONDS

# su keeps the user's PATH, in which iptables is missing.
[[ :$PATH: = *:/usr/sbin:* ]] || PATH=$PATH:/usr/sbin:/sbin

say() { printf '[%4ds] %s\n' "$((SECONDS - started))" "$*"; }

# compressed SECONDS: as a duration, divided by ROOST_HPA_SPEED.
compressed() { echo "$(($1 * 1000 / ${ROOST_HPA_SPEED:-1}))ms"; }

die() {
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit 1
}

# The last line of a log that looks like a reason, for a one-line error.
reason_in() {
  local line
  line=$(grep -aiE '^E: |error|fail|cannot|denied|refused|no such|not found|timeout' "$1" 2>/dev/null | tail -n 1 || true)
  [ -n "$line" ] || line=$(tail -n 1 "$1" 2>/dev/null || true)
  printf '%.300s' "$line"
}

# long LABEL LOGFILE COMMAND...: runs a long command with a heartbeat, its
# output in LOGFILE. An interrupt ends the command with all its children.
long() {
  local label=$1 file=$2 pid rc=0 begun=$SECONDS beat=$SECONDS
  shift 2
  mkdir -p "$(dirname "$file")"
  setsid "$@" >"$file" 2>&1 </dev/null 9>&- &
  pid=$!
  # shellcheck disable=SC2064  # the pid of now is meant
  trap "kill -TERM -- -$pid 2>/dev/null; exit 130" INT TERM HUP
  while kill -0 "$pid" 2>/dev/null; do
    sleep 0.5
    if ((SECONDS - beat >= 20)); then
      beat=$SECONDS
      say "    still $label ($((SECONDS - begun)) s)"
    fi
  done
  wait "$pid" || rc=$?
  trap - INT TERM HUP
  return "$rc"
}

# wait_for SECONDS COMMAND...: polls until the command succeeds.
wait_for() {
  local end=$((SECONDS + $1))
  shift
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || return 1
    sleep 0.3
  done
}

# write_file PATH: standard input to a file, which is left alone when it would be
# the same: kube-proxy ends when its configuration file is touched.
write_file() {
  cat >"$1.new"
  if cmp -s "$1.new" "$1"; then rm -f "$1.new"; else mv "$1.new" "$1"; fi
}

# lock_or_wait FILE WHAT: holds descriptor 9 until this process ends.
lock_or_wait() {
  exec 9>"$1"
  flock -n 9 && return 0
  say "another $2 is at work, waiting for it"
  flock -w 3600 9 || die "another $2 holds $1 for an hour; see: fuser -v $1"
}

need_root() {
  [ "$(id -u)" = 0 ] || die "needs root for containers and networking; run it again with sudo"
}

# One command at a time changes the cluster; the lock goes with this process.
take_lock() {
  # From there a living cluster looks dead, and would be started anew where nobody else can reach it.
  [ -z "${ROOST_ALONE:-}" ] || die "in a network of its own (e2e/tools/alone) there is no cluster: run it without"
  mkdir -p "$run"
  lock_or_wait "$run/lock" "up or down"
}

# The cluster of processes holds this lock while it runs.
processes_run() { [ -e "$processes/running" ] && ! flock -n -s "$processes/running" true; }

# The kubeconfig of whichever local cluster runs.
local_kubeconfig() {
  if processes_run; then
    echo "$processes/kubeconfig"
  else
    [ -s "$kubeconfig" ] || die "no cluster runs here; start it with e2e/cluster/up"
    echo "$kubeconfig"
  fi
}

roost_version() { sed -n 's/^#define ROOST_VERSION "\(.*\)"$/\1/p' "$repo/lib/base/version.h"; }

kube() { "$bin/kubectl" --kubeconfig "$kubeconfig" "$@"; }

ctr_k8s() (
  use_runtime
  ctr --address "$containerd_sock" --namespace k8s.io "$@"
)

# True when tests shall use a cluster of the user's instead of ours.
use_foreign() { [ "${ROOST_USE_KUBECONFIG:-}" = 1 ] && [ -n "${KUBECONFIG:-}" ]; }

if ! use_foreign; then
  export KUBECACHEDIR=${XDG_CACHE_HOME:-$HOME/.cache}/roost/kube
  # The proxy for downloads cannot reach the local cluster. Go prefers one spelling, and curl the other.
  direct=$(IFS=, && echo "${networks[*]},.svc")
  no_proxy=${no_proxy:-${NO_PROXY:-}} NO_PROXY=${NO_PROXY:-$no_proxy}
  for name in no_proxy NO_PROXY; do
    [[ ${!name} = '*' || ${!name} = *"$direct"* ]] || printf -v "$name" %s "${!name:+${!name},}$direct"
  done
  export no_proxy NO_PROXY
  unset direct name
fi

# Prints the name of the user's cluster if make run loads the images into it with kind. Building them needs root.
kind_cluster() {
  if [ -z "${ROOST_REGISTRY:-}" ] && [ "$(id -u)" = 0 ] && command -v kind >/dev/null; then
    "$here/kubectl" config current-context | sed -n 's/^kind-//p'
  fi
}

# A kubectl for the user's cluster: the user's own, else the one built here.
foreign_kubectl() {
  command -v kubectl || { [ -x "$bin/kubectl" ] && echo "$bin/kubectl"; } ||
    die "ROOST_USE_KUBECONFIG=1 needs kubectl in PATH"
}

check_foreign() {
  local k
  k=$(foreign_kubectl) || exit 1
  "$k" --request-timeout=10s get --raw /readyz >/dev/null 2>&1 ||
    die "ROOST_USE_KUBECONFIG=1: the cluster of KUBECONFIG=$KUBECONFIG does not answer; unset it to use the local one"
  say "using the cluster of $KUBECONFIG; nothing is started or stopped here"
}
