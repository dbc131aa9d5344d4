#!/bin/bash
# collect_programs.sh FROM DEST: copies what the images take from a build. Runs at the top of the tree.
set -euo pipefail
mkdir -p "$2/duckdb"
for program in roost roost-{operator,scaler,fe,be,duck}; do strip --strip-debug -o "$2/$program" "$1/$program"; done
cp -P build/third_party/duckdb/lib/* "$2/duckdb/"
cp /usr/share/doc/libjemalloc-dev/copyright "$2/copyright.jemalloc"
cp build/third_party/rdkafka/LICENSES.txt "$2/copyright.librdkafka"
chmod -R a+rX "$2"
