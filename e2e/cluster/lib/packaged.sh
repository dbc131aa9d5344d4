# shellcheck shell=bash
# Programs that conda-forge builds too: seconds instead of minutes where micromamba is installed. Each is checked by its
# own SHA-256, so that it does not matter which mirror the package came from. Sourced.
# etcd is not among them: conda-forge's newest is 3.4.16, with which the API server cannot serve consistent reads from its cache.

# packaged NAME -> lines of "package=version=build|program in its bin/|name here|SHA-256"
packaged() {
  case $(uname -m)/$1 in
    x86_64/hyperkube)
      echo "kubernetes-server=1.34.3=h6950dcc_0|kube-apiserver|kube-apiserver|05062aeefc3ba1cd7cf8cbd5c8a69f03655f3b034c35a61f3e2fddc20993e5bb"
      echo "kubernetes-server=1.34.3=h6950dcc_0|kube-controller-manager|kube-controller-manager|ad5d27036dbfc02ba7b512ff7e3b924e38702a2366ca0dc2628de195ef8d77d9"
      echo "kubernetes-server=1.34.3=h6950dcc_0|kube-scheduler|kube-scheduler|2a1ceda5d5bb23ff2c63c7a0fbd955bb5d4efa7446a0bf7170fbd07db63d86fa"
      echo "kubernetes-node=1.34.3=h6950dcc_0|kubelet|kubelet|2ad870ad8534b0060053fae12b24bd7983ca093ab445e1f8effb52b5cf0690d7"
      echo "kubernetes-node=1.34.3=h6950dcc_0|kube-proxy|kube-proxy|0ce1b5dd2ecfbd9f83086f74545a3d4289d636254c23969f3ca88b5b7fe48558"
      echo "kubernetes-client=1.34.3=h6950dcc_0|kubectl|kubectl|2b517868691cbf8eb1d628969c6233f8d82ea30397e9ccac92d5cf680e8ea83a"
      ;;
    x86_64/hyperkube-1.29)
      echo "kubernetes-server=1.29.4=hca7a7c1_0|kube-apiserver|kube-apiserver-1.29|2c8ee87d67b28f0d97c1f2c2e9db2b484e5ccd1fbd179b7b21d3dbe88cb11f88"
      echo "kubernetes-server=1.29.4=hca7a7c1_0|kube-controller-manager|kube-controller-manager-1.29|26e85edfebacaaf551864a5664e90619bbca913ec948ad529e141be6d6bf6ad1"
      ;;
    x86_64/minio) echo "minio-server=2025.01.20.14.49.07=hbcca054_1|minio|minio|4796c8444a65301727494bf2be4dadf18edaf5078e6018089bcf42cbbbfce6cf" ;;
    x86_64/helm-4) echo "kubernetes-helm=4.2.0=h519d9b9_0|helm|helm-4|8101057a541c4e16ef20c83f0f4422ee36b4675219a3284125c28af66bec03ba" ;;
    x86_64/helm) echo "kubernetes-helm=3.19.0=h519d9b9_0|helm|helm|b39f2235d3b0d09db7252269044796d8d0400655b23808538688261e46671eb7" ;;
  esac
}

# take_packaged NAME: into build/cluster/bin; fails where there is no such package, and the program is built from source.
take_packaged() {
  local name=$1 list
  list=$(packaged "$name")
  [ -n "$list" ] || return 1
  mkdir -p "$bin/.stamp" "$kept"
  ! have_packaged "$list" || return 0
  command -v micromamba >/dev/null || return 1
  exec 7>"$kept/.$name.lock"
  flock 7
  have_packaged "$list" || fetch_packaged "$name" "$list" || {
    exec 7>&-
    return 1
  }
  exec 7>&-
}

have_packaged() { # LIST
  local program sum
  while IFS='|' read -r _ _ program sum; do
    is_built "$program" "$sum" || from_kept "$program" "$sum" || return 1
  done <<<"$1"
}

fetch_packaged() { # NAME LIST
  local half=$bin/.conda.$1 packages package file program sum
  rm -rf "$half"
  mkdir "$half"
  mapfile -t packages < <(cut -d '|' -f 1 <<<"$2" | sort -u)
  say "fetching ${packages[*]%=*} (conda-forge, 10 s)"
  # Without --foreground, it would leave the process group and survive an interrupt.
  timeout --foreground 300 micromamba create -q -y -r "$half/root" -p "$half/env" --override-channels -c conda-forge --no-deps \
    "${packages[@]}" >"$log/package-$1.log" 2>&1 </dev/null || {
    say "not to be had, so it is built from source: $(reason_in "$log/package-$1.log")"
    rm -rf "$half"
    return 1
  }
  while IFS='|' read -r package file program sum; do
    [ "$(sha256sum <"$half/env/bin/$file" | cut -d ' ' -f 1)" = "$sum" ] ||
      die "$file of $package is not the one that is pinned in e2e/cluster/lib/packaged.sh"
    mv -f "$half/env/bin/$file" "$bin/$program"
    echo "$sum" >"$bin/.stamp/$program"
    keep_tool "$program" "$sum"
  done <<<"$2"
  rm -rf "$half"
}
