# shellcheck shell=bash
# Building images from the project's Dockerfile, without a container engine and
# without a registry. Sourced.

images=$repo/build/images
builder=${XDG_CACHE_HOME:-$HOME/.cache}/roost/builder # buildah's storage, for every clone
base_name=docker.io/library/debian:bookworm-slim

# The command line of the builder, in the array `buildah`. chroot isolation needs
# no container runtime; the own storage keeps us out of the user's images. In
# namespaces of its own an interrupted build leaves no mount and no process.
buildah_command() {
  buildah=(env BUILDAH_ISOLATION=chroot "STORAGE_DRIVER=$(builder_driver)" "TMPDIR=$builder/tmp"
    unshare --mount --pid --fork --kill-child=KILL --mount-proc
    nice -n 5 buildah --root "$builder/storage" --runroot "$builder/run")
}

# overlay is many times quicker than vfs, which copies whole file systems, but
# does not work on every file system.
builder_driver() {
  if [ ! -s "$builder/driver" ]; then
    mkdir -p "$builder/tmp" "$builder/probe"/{l,u,w,m}
    if mount -t overlay overlay -o "lowerdir=$builder/probe/l,upperdir=$builder/probe/u,workdir=$builder/probe/w" \
      "$builder/probe/m" 2>/dev/null; then
      umount "$builder/probe/m"
      echo overlay >"$builder/driver"
    else
      echo vfs >"$builder/driver"
    fi
    rm -rf "$builder/probe"
  fi
  cat "$builder/driver"
}

# Interrupted builds leave working containers, and every changed source a layer:
# past a size the storage is made anew.
builder_storage() {
  local size
  mkdir -p "$builder/tmp" "$builder/storage"
  size=$(du -sm "$builder/storage" 2>/dev/null | cut -f 1)
  if ((size > 15000)); then
    say "the builder's storage has grown to $size MiB: starting anew"
    rm -rf --one-file-system "$builder/storage" "$builder/run" "$builder/tmp"
    mkdir -p "$builder/tmp"
  fi
}

# The image that the Dockerfile's FROM names, made from Debian packages: no
# registry is reachable. Made once; delete ~/.cache/roost/builder to renew it.
base_image() {
  local root=$builder/bookworm.tar buildah
  builder_storage
  buildah_command
  if [ ! -s "$root" ]; then
    say "making the Debian base image (mmdebstrap, 1 min)"
    # The packages and the dpkg option of Debian's slim image. The date makes two runs on the same packages give the same bytes.
    long "making the base image" "$log/mmdebstrap.log" env SOURCE_DATE_EPOCH=1700000000 "TMPDIR=$builder/tmp" \
      unshare --mount --pid --fork --kill-child=KILL --mount-proc \
      mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io bookworm "$builder/new.tar" ||
      die "mmdebstrap failed: $(reason_in "$log/mmdebstrap.log"); see $log/mmdebstrap.log"
    mv "$builder/new.tar" "$root"
  fi
  # The image in the builder's storage is the one of this tar, or is made again.
  if [ "$root" -nt "$builder/base.mark" ] || ! "${buildah[@]}" inspect --type image "$base_name" >/dev/null 2>&1; then
    say "importing the base image"
    rm -rf "$builder/base"
    mkdir -p "$builder/base"
    ln "$root" "$builder/base/rootfs.tar"
    printf 'FROM scratch\nADD rootfs.tar /\nENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\nCMD ["bash"]\n' \
      >"$builder/base/Dockerfile"
    long "importing the base image" "$log/base-image.log" "${buildah[@]}" bud -q -t "$base_name" "$builder/base" ||
      die "the base image cannot be made: $(reason_in "$log/base-image.log")"
    rm -rf "$builder/base"
    touch "$builder/base.mark"
  fi
}

# The base image itself, for pods of tests that need only a shell.
export_base() {
  local out=$images/base.tar
  [ "$out" -nt "$builder/bookworm.tar" ] || export_image "$base_name" "$out"
}

export_image() { # NAME FILE
  local buildah
  buildah_command
  rm -f "$2.new"
  "${buildah[@]}" push -q "$1" "docker-archive:$2.new:$1" >"$log/push.log" 2>&1 ||
    die "the image $1 cannot be exported: $(reason_in "$log/push.log")"
  mv "$2.new" "$2"
  sha256sum <"$2" | cut -d ' ' -f 1 >"$2.sha256"
}

# add_name NAME ARCHIVE: the name that the charts and examples use, which no public registry can serve.
add_name() {
  local tmp
  tmp=$(mktemp -d "$cache/image.XXXXXX")
  tar -C "$tmp" -xf "$2"
  rm -f "$tmp/manifest.json"
  tar -xOf "$2" manifest.json | jq -c --arg name "$1" '.[0].RepoTags += [$name]' >"$tmp/manifest.json"
  (cd "$tmp" && tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -cf "$2.new" -- *)
  mv "$2.new" "$2"
  rm -rf "$tmp"
  sha256sum <"$2" | cut -d ' ' -f 1 >"$2.sha256"
}

# MinIO for manifests that need an S3 server, from the program alone.
minio_image() {
  build_tool minio
  local out=$images/minio.tar
  [ "$out" -nt "$bin/minio" ] && [ "$out" -nt "${BASH_SOURCE[0]}" ] && return 0
  scratch_image docker.io/roost/minio:1 "$out" "$bin/minio"
  add_name localhost/roost/minio:1 "$out"
}

# Programs of another distribution need other versions of the image's libraries.
host_matches_image() { grep -qx 'ID=debian' /etc/os-release && grep -qx 'VERSION_CODENAME=bookworm' /etc/os-release; }

# build/ may hold programs with sanitizers, so the images take the optimized variant's.
collect_programs() {
  local from=build/obj/gcc/bin make=(env -u MAKEFLAGS -u MAKELEVEL make -C "$repo" CC=gcc SAN=)
  if ! long "fetching DuckDB" "$log/make.log" "${make[@]}" third_party ||
    ! long compiling "$log/make.log" "${make[@]}" "$from"/roost{,-operator,-scaler,-fe,-be,-duck}; then
    die "the programs do not build: $(reason_in "$log/make.log"); see $log/make.log"
  fi
  rm -rf "$repo/build/image-programs"
  env -C "$repo" engine/image/collect_programs.sh "$from" build/image-programs
}

# Everything that can change what an image contains.
image_inputs() { # PROGRAMS
  (
    cd "$repo"
    {
      find Dockerfile .dockerignore NOTICE NOTICE.duckdb LICENSE Makefile tools lib engine operator scaler crds \
        -type f ! -name '*.pyc' ! -name '*_test.c' ! -name '*_fuzz.c' ! -name '*.md' -print0 2>/dev/null
      find build/third_party -type f -print0 2>/dev/null
    } | sort -z | xargs -0 sha256sum
    echo "$1"
    stat -c '%s %y' "$builder/bookworm.tar"
  ) | sha256sum | cut -d ' ' -f 1
}

# build_image TARGET PROGRAMS: into build/images/TARGET.tar, unless nothing changed. PROGRAMS is the Dockerfile's argument.
build_image() {
  local target=$1 programs=$2 want out=$images/$1.tar buildah
  buildah_command
  [ -s "$builder/bookworm.tar" ] || base_image
  want=$(image_inputs "$programs")
  # The last archive of each target is kept for other clones.
  local last=$builder/last/$target
  if [ "$(cat "$images/.$target.inputs" 2>/dev/null)" != "$want" ] && [ -s "$last/$want.sha256" ]; then
    same_file "$last/$want" "$out"
    cp "$last/$want.sha256" "$out.sha256"
    echo "$want" >"$images/.$target.inputs"
  fi
  if [ -s "$out" ] && [ "$(cat "$images/.$target.inputs" 2>/dev/null)" = "$want" ]; then
    say "roost/$target:dev is up to date"
    return 0
  fi
  base_image
  if [ "$programs" = host ]; then
    say "building roost/$target:dev with this machine's programs"
    collect_programs
  else
    say "building roost/$target:dev from source, in Debian 12"
  fi
  "${buildah[@]}" rm --all >/dev/null 2>&1 || true
  rm -f "$images/.$target.inputs"
  # What this machine has compiled before is not compiled again; double-build goes without.
  local compiled=${CCACHE_DIR:-$HOME/.cache/ccache}
  mkdir -p "$compiled"
  long "building the $target image" "$log/image-$target.log" "${buildah[@]}" bud --layers --pull-never --build-arg "PROGRAMS=$programs" \
    --timestamp 0 --volume "$compiled:/root/.cache/ccache" --target "$target" -t "docker.io/roost/$target:dev" -f "$repo/Dockerfile" "$repo" ||
    die "the $target image does not build: $(reason_in "$log/image-$target.log"); see $log/image-$target.log"
  export_image "docker.io/roost/$target:dev" "$out"
  add_name "localhost/roost/$target:$(roost_version)" "$out"
  echo "$want" >"$images/.$target.inputs"
  rm -rf "$last"
  mkdir -p "$last"
  same_file "$out" "$last/$want"
  cp "$out.sha256" "$last/$want.sha256"
}
