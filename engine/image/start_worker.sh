#!/bin/bash
# Runs a BE or a CN in the foreground; start_be.sh and start_cn.sh are links.
set -u
part=${0##*start_}
part=${part%.sh}
script=$(readlink -f "$0")
# shellcheck source=common.sh
. "${script%/*}/common.sh"
leave_when_told

self=
while [ $# -gt 0 ]; do
  case $1 in
    --self) self=${2:?--self needs a host} && shift 2 ;;
    --logconsole) LOG_CONSOLE=1 && shift ;;
    --be | --cn) shift ;;
    *) fail "unknown option $1" ;;
  esac
done
self=${self:-$(self_address)} || exit 1
# The operator gives a CN no volume for its cache; mounted or not, it is made.
[ -d "$home/storage" ] || mkdir -p "$home/storage" 2>/dev/null || true
conf=$(effective_conf "$self") || exit 1
write_pid
log_to_file "$conf"
exec "$code/$part/lib/roost-be" --role "$part" --conf "$conf"
