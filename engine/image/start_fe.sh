#!/bin/bash
# Runs the front end in the foreground. Options as StarRocks': --helper HOST:EDIT_LOG_PORT,
# --host_type and --logconsole.
set -u
part=fe
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "$0")")/common.sh"
leave_when_told

self=
helper=()
while [ $# -gt 0 ]; do
  case $1 in
    --self) self=${2:?--self needs a host} && shift 2 ;;
    --host_type) HOST_TYPE=${2:?--host_type needs FQDN or IP} && shift 2 ;;
    --logconsole) LOG_CONSOLE=1 && shift ;;
    --helper) helper=(--helper "${2:?--helper needs host:edit_log_port}") && shift 2 ;;
    *) fail "unknown option $1" ;;
  esac
done
self=${self:-$(self_address)} || exit 1
conf=$(effective_conf "$self") || exit 1
write_pid
log_to_file "$conf"
export ROOST_INITIAL_ROOT_PASSWORD=${ROOST_INITIAL_ROOT_PASSWORD-${MYSQL_PWD:-}}
exec "$code/fe/lib/roost-fe" --conf "$conf" ${helper[@]+"${helper[@]}"}
