# shellcheck shell=bash
# Debian packages, and what the machine must have. Sourced.

cluster_packages=(containernetworking-plugins iptables conntrack libseccomp2
  iproute2 ethtool socat openssl ca-certificates util-linux jq procps curl)
image_packages=(buildah mmdebstrap jq ca-certificates)
# These are unpacked, not installed: they conflict with Docker's packages, and would add a service to the machine.
runtime_packages=(containerd runc)

# ensure_packages NAME...: installs what is missing, quietly. It stops if apt would remove a package.
ensure_packages() {
  local p missing=()
  for p in "$@"; do
    [ "$(dpkg-query -W -f '${db:Status-Abbrev}' "$p" 2>/dev/null || true)" = 'ii ' ] || missing+=("$p")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  command -v apt-get >/dev/null || die "needs ${missing[*]}; this is not Debian: install them by hand"
  need_root
  say "installing Debian packages: ${missing[*]}"
  long "installing packages" "$log/apt.log" flock -o /var/lib/apt sh -c \
    'apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-remove --no-install-recommends "$@"' apt "${missing[@]}" ||
    die "apt-get could not install ${missing[*]}: $(reason_in "$log/apt.log"); see $log/apt.log"
}

# Puts our own containerd, ctr and runc first in the PATH.
use_runtime() {
  local folders folder
  folders=$("$repo/e2e/tools/unpacked" "${runtime_packages[@]}") || exit 1
  while read -r folder; do PATH=$folder/usr/bin:$folder/usr/sbin:$PATH; done <<<"$folders"
}

check_machine() {
  local mem disk folder=$state
  mem=$(awk '/^MemAvailable/ {print int($2 / 1024)}' /proc/meminfo)
  ((mem >= ${ROOST_MIN_MEMORY_MB:-6144})) || die "only $mem MiB of memory are free, the cluster needs 6 GiB: end something large"
  [ -d "$folder" ] || folder=$repo
  disk=$(df -Pm "$folder" | awk 'NR == 2 {print $4}')
  ((disk >= ${ROOST_MIN_DISK_MB:-12288})) || die "only $disk MiB of disk are free under $state, the cluster needs 12 GiB: delete something"
}

# Prints why containers cannot run here, or nothing. The probes use namespaces of their own, so they change nothing.
why_no_containers() {
  if [ "$(id -u)" != 0 ]; then
    echo "they need root"
  elif processes_run; then
    echo "a cluster of processes is running, which make down removes"
  elif ! unshare --mount --net --pid --fork --mount-proc true 2>/dev/null; then
    echo "root may not create namespaces, as in an unprivileged container"
  elif [ ! -w "$(cgroup_roots | tail -n 1)" ]; then
    echo "/sys/fs/cgroup is missing or read-only"
  elif [ ! -w /proc/sys/net/ipv4/ip_forward ] || [ ! -w /proc/sys/vm/overcommit_memory ]; then
    echo "/proc/sys is read-only"
  elif command -v ip >/dev/null && ! unshare --net ip link add probe type bridge 2>/dev/null; then
    echo "a network bridge cannot be created"
  elif command -v iptables >/dev/null && ! unshare --net iptables -w -t nat -N PROBE 2>/dev/null; then
    echo "iptables cannot create a NAT chain"
  elif has_other_kubernetes; then
    echo "another Kubernetes has iptables chains (KUBE-*) here"
  fi
}

need_containers() {
  local why
  why=$(why_no_containers)
  [ -z "$why" ] || die "containers cannot run here: $why. 'ROOST_PODS=processes make run' needs none."
}

# Pods that are processes have loopback addresses of their own, so only wildcard listeners clash with them.
check_pod_ports() {
  local port
  for port in 8030 8040 8060 8080 8081 9000 9010 9020 9030 9050 9060 9091; do
    ! grep -qsE ": 0+:$(printf %04X "$port") 0+:0000 0A" /proc/net/tcp{,6} ||
      die "the pods need port $port, on which a program listens on all addresses: stop it, or bind it to 127.0.0.1"
  done
}

# Ports of ours that somebody else holds. The control plane listens on our own
# bridge address, so only loopback ports and wildcard listeners can clash.
check_ports() {
  local port who
  for port in 6443 10250 12379 12380 10248 10249 10256 10257 10259; do
    who=$(ss -Hltnp "sport = :$port" | awk '{print $4, $6}' | head -n 1)
    [ -z "$who" ] || die "port $port is in use by $(sed -n 's/.*users:((\("[^"]*"\),pid=\([0-9]*\).*/\1 pid \2/p' <<<"$who"): end it, then run this again"
  done
}
