#!/bin/bash
# standalone.sh DIR: runs `roost local` as the main process of a container.
# standalone.sh DIR --check: the health check.
set -euo pipefail
data=$1
# The FE accepts clients before the workers have joined.
ready=$data/run/ready
if [ "${2:-}" = --check ]; then
  [ -e "$ready" ] && roost sql -e 'SELECT 1' >/dev/null && exit 0
  exit 1
fi
rm -f "$ready"
if [ -z "${MYSQL_PWD:-}" ]; then
  echo "Cannot start without a root password: set the environment variable MYSQL_PWD" >&2
  exit 2
fi
export ROOST_INITIAL_ROOT_PASSWORD=$MYSQL_PWD
[ -s "$data/fe.conf" ] || install -m 600 "$(dirname "$0")/standalone.conf" "$data/fe.conf"

trap 'roost local --stop "$data"; exit $?' TERM INT
trap 'kill -KILL %% 2>/dev/null || true' EXIT
roost local --nodes "${ROOST_COMPUTE_NODES:-1}" "$data"
touch "$ready"
tail -q -n 0 -F "$data"/log/*.log &
wait
