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
    [[ $(dpkg-query -W -f ' ${db:Status-Status}' "$p" 2>/dev/null || true) = *' installed'* ]] || missing+=("$p")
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

# In MiB. /proc/meminfo does not show the limit of a container.
free_memory() {
  {
    awk '/^MemAvailable/ {print int($2 / 1024)}' /proc/meminfo
    cat /sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes} 2>/dev/null | awk '/^[0-9]/ && $1 < 2^40 {print int($1 / 2^20)}' || true
  } | sort -n | sed -n 1p
}

# In GiB. A run must not be refused for the space that its own earlier steps have taken.
disk_needed() {
  if [ -x "$bin/keda-adapter" ]; then echo 4; elif [[ -x $bin/etcd || -x $repo/build/roost-duck ]]; then echo 9; else echo 12; fi
}

nearest_directory() { if [ -d "$1" ]; then echo "$1"; else nearest_directory "$(dirname "$1")"; fi; }

check_machine() {
  local mem disk needed
  mem=$(free_memory)
  ((mem >= ${ROOST_MIN_MEMORY_MB:-6144})) || die "only $mem MiB of memory are free, the cluster needs 6 GiB: end something large"
  disk=$(df -Pm "$(nearest_directory "$state")" | awk 'NR == 2 {print $4}')
  needed=$(disk_needed)
  ((disk >= ${ROOST_MIN_DISK_MB:-needed * 1024})) ||
    die "only $disk MiB of disk are free under $state, the cluster needs $needed GiB: delete something"
}

# A run with sudo leaves directories that belong to root.
check_writable() { # DIRECTORY...
  local top found
  for top in "$@"; do
    found=$(nearest_directory "$top")
    if [ -w "$found" ]; then found=$(find "$top/" -maxdepth 2 -type d ! -writable -print -quit 2>/dev/null || true); fi
    [ -z "$found" ] ||
      die "cannot write to $found, which belongs to $(stat -c %U "$found"): run this as that user, or change the owner with chown -R"
  done
}

# Pods that are processes run scripts from there, and LD_PRELOAD and PATH cannot name every path.
check_pod_directory() {
  local tmp=${TMPDIR:-/tmp} remedy="set TMPDIR to another directory"
  [[ $tmp =~ ^/[A-Za-z0-9/._@+-]*$ ]] || die "pods cannot run in '$tmp', because its path is relative or has special characters: $remedy"
  [[ -d $tmp && -w $tmp ]] || die "pods cannot run in $tmp, because it is not a writable directory: $remedy"
  [[ ,$(findmnt -no OPTIONS -T "$tmp" | tail -n 1), != *,noexec,* ]] || die "pods cannot run in $tmp, because it is mounted noexec: $remedy"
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
  else
    why_addresses_clash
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
