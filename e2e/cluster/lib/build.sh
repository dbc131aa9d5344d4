# shellcheck shell=bash
# Builds the programs from their pinned Go modules into build/cluster/bin. A
# stamp per program (module files, sources, flags, Go version) skips warm runs;
# under the same stamp it lies in ~/.cache/roost, where a new clone finds it.
# Sourced.

kept=${XDG_CACHE_HOME:-$HOME/.cache}/roost/bin
go=$repo/e2e/tools/go

# tool_info NAME -> "module-dir|package|ldflags|what and how long when cold"
tool_info() {
  local kv="-X k8s.io/component-base/version.gitVersion=$kube_version -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=34 -X k8s.io/component-base/version.gitTreeState=clean"
  case $1 in
    hyperkube) echo "go-kube|./hyperkube|$kv|kubernetes $kube_version (go, 6 min on 2 cores when cold)" ;;
    hyperkube-1.29) echo "go-kube-1.29|./hyperkube|-X k8s.io/component-base/version.gitVersion=v1.29.15 -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=29 -X k8s.io/component-base/version.gitTreeState=clean|the control plane of kubernetes v1.29.15 (go, 5 min on 2 cores when cold)" ;;
    etcd) echo "go|./etcd||etcd (go, 30 s when cold)" ;;
    coredns) echo "go|./coredns||CoreDNS (go, 1 min when cold)" ;;
    storage) echo "go|./storage||the storage provisioner (go, 1 min when cold)" ;;
    pause) echo "go|./pause||the pause program (go)" ;;
    helm) echo "go-kube|helm.sh/helm/v3/cmd/helm|-X helm.sh/helm/v3/internal/version.version=v3.19.5|helm (go, 1 min when cold)" ;;
    helm-4) echo "go-helm4|helm.sh/helm/v4/cmd/helm|-X helm.sh/helm/v4/internal/version.version=v4.2.0|Helm 4 (go, 3 min when cold)" ;;
    minio) echo "go-minio|github.com/minio/minio||MinIO (go, 3 min when cold)" ;;
    keda-operator) echo "go|github.com/kedacore/keda/v2/cmd/operator|-X github.com/kedacore/keda/v2/version.Version=2.21.0|KEDA's operator (go, 5 min when cold)" ;;
    keda-adapter) echo "go|github.com/kedacore/keda/v2/cmd/adapter|-X github.com/kedacore/keda/v2/version.Version=2.21.0|KEDA's metrics adapter (go, 2 min when cold)" ;;
    scalerclient) echo "go|./scalerclient||KEDA's scaler code as a client (go, seconds after keda-operator)" ;;
    kstatus) echo "go|./kstatus||kstatus as a program (go, 1 min when cold)" ;;
    linearizable) echo "../tests/linearizable|.||the linearizability checker (go)" ;;
    kwok) echo "go|sigs.k8s.io/kwok/cmd/kwok||kwok (go, 2 min when cold)" ;;
    metrics-server) echo "go-metrics-server|./server||metrics-server (go, 3 min when cold)" ;;
    karpenter) echo "go-karpenter|sigs.k8s.io/karpenter/kwok||Karpenter with its kwok provider (go, 3 min when cold)" ;;
    source-controller | kustomize-controller | helm-controller)
      echo "go-flux/controllers|github.com/fluxcd/$1||Flux's $1 (go, 10 min for all three on 2 cores when cold)" ;;
    *) return 1 ;;
  esac
}

tools='hyperkube hyperkube-1.29 etcd coredns storage pause helm helm-4 minio keda-operator keda-adapter scalerclient kstatus linearizable kwok karpenter metrics-server source-controller kustomize-controller helm-controller kubectl'

# module_dir GO-DIR MODULE: where the module's files lie; its manifests are used
# from there, so that they always fit the program.
module_dir() {
  "$go" -C "$here/$1" mod download -json "$2" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p'
}

# `make soak` tests with KEDA as it is released.
is_reduced_keda() { # NAME
  [[ $1 = keda-* || $1 = scalerclient ]] && [ "${ROOST_FULL_KEDA:-}" != 1 ]
}

# Writes a go.mod into FOLDER that replaces KEDA with a reduced copy.
reduce_keda() { # FOLDER
  rm -rf "$1"
  "$here/go/reduce-keda" "$(module_dir go github.com/kedacore/keda/v2)" "$1/keda"
  cp "$here"/go/go.{mod,sum} "$1"
  "$go" mod edit -replace "github.com/kedacore/keda/v2=$1/keda" "$1/go.mod"
}

tool_stamp() { # NAME DIR PACKAGE LDFLAGS
  local src=$here/$2/${3#./}
  {
    printf '%s\n' "$3" "$4" "$("$go" env GOVERSION GOARCH)"
    cat "$here/$2/go.mod" "$here/$2/go.sum"
    ! is_reduced_keda "$1" || cat "$here/go/reduce-keda"
    [ ! -d "$src" ] || find "$src" -type f -print0 | sort -z | xargs -0 cat
  } | sha256sum | cut -d ' ' -f 1
}

# build_tool NAME: builds one program when it is missing or out of date.
build_tool() {
  local name=$1 info dir pkg ld what want
  info=$(tool_info "$name") || die "no tool called $name; have: $tools"
  IFS='|' read -r dir pkg ld what <<<"$info"
  ! take_packaged "$name" || return 0
  want=$(tool_stamp "$name" "$dir" "$pkg" "$ld")
  mkdir -p "$bin/.stamp" "$log"
  if ! is_built "$name" "$want" || [ ! -e "$kept/$name-$want" ]; then
    # `up`, `make engine` and a test may want the same program at once, and so may other clones.
    mkdir -p "$kept"
    exec 7>"$kept/.$name.lock"
    flock 7
    is_built "$name" "$want" || from_kept "$name" "$want" || compile_tool "$name" "$want"
    [ -e "$kept/$name-$want" ] || keep_tool "$name" "$want"
    exec 7>&-
  fi
  case $name in
    hyperkube) link_to "$name" '' kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl ;;
    hyperkube-1.29) link_to "$name" -1.29 kube-apiserver kube-controller-manager ;;
  esac
}

is_built() { # NAME STAMP
  [ -x "$bin/$1" ] && [ "$(cat "$bin/.stamp/$1" 2>/dev/null)" = "$2" ]
}

from_kept() { # NAME STAMP
  [ -x "$kept/$1-$2" ] || return 1
  same_file "$kept/$1-$2" "$bin/$1"
  echo "$2" >"$bin/.stamp/$1"
}

keep_tool() { # NAME STAMP
  # A program that has not been asked for in a month belongs to an old go.mod.
  find "$kept" -maxdepth 1 -type f -name "$1-*" -mtime +30 -delete
  same_file "$bin/$1" "$kept/.new.$1"
  mv -f "$kept/.new.$1" "$kept/$1-$2"
}

# One file with two names where the file system allows it.
same_file() { # FROM TO
  rm -f "$2"
  ln "$1" "$2" 2>/dev/null || cp "$1" "$2"
}

# Reads build_tool's dir, pkg, ld and what.
compile_tool() { # NAME STAMP
  # One at a time: each uses all processors, and most of them begin with the same packages of Kubernetes.
  # A quarter of a compiler's time is its own garbage collection: with room it collects seldom.
  # Another fifth goes into inlining and debugging information, which no test needs.
  # Packages compile in parallel, so threads within one compiler would only add overhead.
  local free_kb gogc=100 toolchain=local modfile=go.mod
  # Go fetches it from the module proxy.
  [ "$dir" != go-flux/controllers ] || toolchain=go1.27.3
  free_kb=$(awk '/^MemAvailable/ { print $2 }' /proc/meminfo)
  if ((free_kb > 12 * 1024 * 1024)); then gogc=400; fi
  exec 6>"$kept/.go.lock"
  flock 6
  say "building $what"
  rm -f "$bin/.stamp/$1"
  # An interrupted build leaves its work directory behind.
  rm -rf "$kept/.work"
  mkdir "$kept/.work"
  if is_reduced_keda "$1"; then
    reduce_keda "$kept/.keda"
    modfile=$kept/.keda/go.mod
  fi
  long "building $1" "$log/build-$1.log" env -C "$here/$dir" \
    CGO_ENABLED=0 GOFLAGS=-mod=readonly "ROOST_GOTOOLCHAIN=$toolchain" "GOGC=$gogc" "GOTMPDIR=$kept/.work" \
    nice -n 10 "$go" build -modfile "$modfile" -buildvcs=false -trimpath -gcflags 'all=-dwarf=false -l -c=1' \
    -ldflags "-s -w $ld" -o "$bin/.new.$1" "$pkg" ||
    build_failed "$1"
  exec 6>&-
  # A running program cannot be written to, but it can be replaced.
  mv -f "$bin/.new.$1" "$bin/$1"
  echo "$2" >"$bin/.stamp/$1"
}

link_to() { # FILE SUFFIX PROGRAM...: one file is several programs, by the name it is called by
  local file=$1 suffix=$2 p
  shift 2
  for p in "$@"; do
    [ "$(readlink "$bin/$p$suffix")" = "$file" ] || ln -sfn "$file" "$bin/$p$suffix"
  done
}

build_failed() {
  local file=$log/build-$1.log
  if grep -qE 'dial tcp|no such host|i/o timeout|TLS handshake|proxyconnect' "$file"; then
    die "building $1 needs the Go module proxy and cannot reach it: $(reason_in "$file"); check the network, then run this again"
  fi
  if grep -q 'no space left' "$file"; then
    die "building $1 ran out of disk: free some, then run this again"
  fi
  die "building $1 failed: $(reason_in "$file"); see $file"
}
