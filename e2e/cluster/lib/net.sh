# shellcheck shell=bash
# The node's address, the guard against other machines, and the removal of
# everything that the cluster put into the kernel's tables. Sourced.

# The first node masquerades what leaves its own pod network, so traffic to the zones needs this exception.
zones_rule=(POSTROUTING -s "$pod_cidr" -d "$pod_net.0.0/16" -m comment --comment ROOST-ZONES -j RETURN)

overlap() { # CIDR CIDR
  local a b c d m e f g h n
  IFS=./ read -r a b c d m e f g h n <<<"$1/$2"
  ((((a ^ e) << 24 | (b ^ f) << 16 | (c ^ g) << 8 | d ^ h) >> (32 - (m < n ? m : n)) == 0))
}

# The guard drops packets to the cluster's networks, so it would cut off an address, a route or a name server of the machine in them.
why_addresses_clash() {
  local used net
  ! grep -q "$node_bridge:" /proc/net/dev || return 0
  for used in $(awk '$1 == "|--" { leaf = $2 } $1 ~ /^\// { print leaf $1 } $1 == "nameserver" { print $2 "/32" }' \
    /proc/net/fib_trie /etc/resolv.conf 2>/dev/null | grep '^10\.'); do
    for net in "${networks[@]}"; do
      overlap "$used" "$net" || continue
      echo "this machine uses $used, which overlaps the cluster's network $net"
      return
    done
  done
}

other_interfaces() { sed -nE '/^ *(veth|roost-)/d; s/^ *([^:]+):.*/\1/p' /proc/net/dev | sort; }

# The record is in /run, because it is void after a boot.
forwarding_up() {
  [ "$(</proc/sys/net/ipv4/ip_forward)" = 0 ] || return 0
  other_interfaces >"$run/before-forwarding"
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

# Docker, libvirt or a VPN that has started since then found forwarding enabled, and depends on it.
forwarding_down() {
  local new
  [ -e "$run/before-forwarding" ] || return 0
  new=$(other_interfaces | grep -vxFf "$run/before-forwarding" | xargs) || true
  if [ -z "$new" ]; then
    echo 0 >/proc/sys/net/ipv4/ip_forward
  else
    say "IP forwarding stays enabled, because these new interfaces may need it: $new"
  fi
  rm "$run/before-forwarding"
}

net_up() {
  if ! ip link show "$node_bridge" >/dev/null 2>&1; then
    ip link add "$node_bridge" type bridge || die "cannot make a network bridge: the kernel lacks bridge support"
  fi
  [ -n "$(ip addr show dev "$node_bridge" to "$node_ip")" ] || ip addr add "$node_ip/32" dev "$node_bridge"
  ip link set "$node_bridge" up
  forwarding_up
  modprobe br_netfilter 2>/dev/null || true
  guard_up
  accept_pods
}

# Packets that come from outside this machine never reach the node address,
# pods or services: forwarding is on, so a neighbour could route to them.
guard_up() {
  iptables -w -n -L ROOST-GUARD >/dev/null 2>&1 || iptables -w -N ROOST-GUARD
  iptables -w -F ROOST-GUARD
  local i net
  for i in lo "$pod_bridge" "$node_bridge"; do
    iptables -w -A ROOST-GUARD -i "$i" -j RETURN
  done
  iptables -w -A ROOST-GUARD -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN
  for net in "${networks[@]}"; do
    iptables -w -A ROOST-GUARD -d "$net" -j DROP
  done
  local chain
  for chain in INPUT FORWARD; do
    iptables -w -C "$chain" -j ROOST-GUARD 2>/dev/null || iptables -w -I "$chain" -j ROOST-GUARD
  done
  guard_services
}

# A Service address that kube-proxy does not know (yet) would go out by the default route, where a
# stranger may answer: it is refused here instead. Known ones have a pod's address by then.
guard_services() {
  iptables -w -n -L ROOST-SERVICES >/dev/null 2>&1 || iptables -w -N ROOST-SERVICES
  iptables -w -F ROOST-SERVICES
  iptables -w -A ROOST-SERVICES -d "$service_cidr" -j REJECT
  local chain
  for chain in OUTPUT FORWARD; do
    iptables -w -C "$chain" -j ROOST-SERVICES 2>/dev/null || iptables -w -I "$chain" -j ROOST-SERVICES
  done
}

# Docker and ufw set the policy DROP. This chain comes last, so it overrides no rule.
accept_pods() {
  iptables -w -n -L ROOST-PODS >/dev/null 2>&1 || iptables -w -N ROOST-PODS
  iptables -w -F ROOST-PODS
  iptables -w -A ROOST-PODS -i roost-+ -o roost-+ -j ACCEPT
  iptables -w -A ROOST-PODS -i roost-+ -d "$node_ip" -j ACCEPT
  local chain
  for chain in INPUT FORWARD; do
    iptables -w -C "$chain" -j ROOST-PODS 2>/dev/null || iptables -w -A "$chain" -j ROOST-PODS
  done
}

# The chains of kube-proxy and the kubelet have the same names in every Kubernetes. They are ours if our guard exists, which is created before
# them and deleted after them.
has_guard() { iptables -w -n -L ROOST-GUARD >/dev/null 2>&1; }

# Two kube-proxies overwrite each other's rules.
has_other_kubernetes() { ! has_guard && [ -n "$({ iptables-save; ip6tables-save; } 2>/dev/null | sed -n '/^:KUBE-/p')" ]; }

check_no_other_kubernetes() {
  ! has_other_kubernetes ||
    die "another Kubernetes has iptables chains (KUBE-*) here: stop it and remove them, or use it with ROOST_USE_KUBECONFIG=1"
}

# Another Kubernetes may have taken over since ours crashed. Call this after our processes have ended.
node_is_ours() { has_guard && [ -z "$(ss -Hltn 'sport = :10250')" ]; }

# our_chains COMMAND TABLE: the chains that the cluster created, except the guard.
our_chains() {
  local rules
  rules=$("$1" -w -t "$2" -S 2>/dev/null) || return 0
  sed -nE '/^-N ROOST-GUARD$/d; s/^-N (ROOST-.*)/\1/p' <<<"$rules"
  # The CNI plugins name the network in each jump to a pod's chain.
  sed -nE 's/.*name: \\"roost\\".* -j (CNI-[^ ]*).*/\1/p' <<<"$rules"
  node_is_ours || return 0
  sed -nE 's/^-N (KUBE-.*)/\1/p' <<<"$rules"
  # All networks with host ports share these, Podman's too.
  if [ -z "$(sed -n '/name: \\"roost\\"/d; /^-A CNI-HOSTPORT-DNAT /p' <<<"$rules")" ]; then
    sed -nE 's/^-N (CNI-HOSTPORT-.*)/\1/p' <<<"$rules"
  fi
}

# delete_chains COMMAND TABLE CHAIN...: also deletes the jumps to them. Each rule is deleted by itself, never a whole table.
delete_chains() {
  local in_table=("$1" -w -t "$2") chain line
  shift 2
  for chain in "$@"; do "${in_table[@]}" -F "$chain" 2>/dev/null || true; done
  while read -r line; do
    # Comments are quoted in the listing, so the shell must read them.
    if [[ $line = -A* && " $* " = *" ${line##* -j } "* ]]; then eval "${in_table[*]} -D ${line#-A }" || true; fi
  done < <("${in_table[@]}" -S 2>/dev/null)
  for chain in "$@"; do "${in_table[@]}" -X "$chain" 2>/dev/null || true; done
}

tables=({iptables,ip6tables}:{filter,nat,mangle,raw})

chains_left() {
  local t
  for t in "${tables[@]}"; do our_chains "${t%:*}" "${t#*:}"; done
}

rules_left() {
  chains_left
  if has_guard; then echo ROOST-GUARD; fi
}

rules_down() {
  local t chains
  iptables -w -t nat -D "${zones_rule[@]}" 2>/dev/null || true
  for t in "${tables[@]}"; do
    mapfile -t chains < <(our_chains "${t%:*}" "${t#*:}")
    delete_chains "${t%:*}" "${t#*:}" "${chains[@]}"
  done
  [ -n "$(chains_left)" ] || delete_chains iptables filter ROOST-GUARD
}

# A pod's veth is attached to our bridge. One that a crash left unattached is deleted with its pod's namespace.
interfaces_left() {
  local i
  ip -o link show master "$pod_bridge" 2>/dev/null | sed -nE 's/^[0-9]+: ([^@:]+).*/\1/p' || true
  for i in "$pod_bridge" "$node_bridge"; do
    if ip link show "$i" >/dev/null 2>&1; then echo "$i"; fi
  done
}

net_down() {
  local i
  for i in $(interfaces_left); do
    ip link del "$i" 2>/dev/null || true
  done
  rules_down
  forwarding_down
}
