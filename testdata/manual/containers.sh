# Stand-ins for containers, for runIsolated: each has its own network namespace on one bridge, and its own volume.
export MANUAL_NO_READYZ=1 # the address in a banner is only valid inside its container
mount -t tmpfs none /run
ip link add br0 type bridge
ip addr add 10.0.0.254/24 dev br0
ip link set br0 up
echo 1 >/proc/sys/net/ipv4/conf/br0/route_localnet
nft -f - <<END
table ip nat {
	chain output { type nat hook output priority -100; }
	chain postrouting { type nat hook postrouting priority 100; ip saddr 127.0.0.1 oifname br0 masquerade; }
}
END
hosts=$PWD/hosts
echo "127.0.0.1 localhost" >"$hosts"

# container N NAME... creates container N. Only other containers know its names.
container() {
	ip netns add "c$1"
	ip link add "v$1" type veth peer name eth0 netns "c$1"
	ip link set "v$1" master br0 up
	ip -n "c$1" addr add "10.0.0.$1/24" dev eth0
	ip -n "c$1" link set eth0 up
	ip -n "c$1" link set lo up
	echo "10.0.0.$*" >>"$hosts"
}

# publish N HOST_PORT PORT forwards a port of the host's loopback address to container N.
publish() { nft add rule ip nat output ip daddr 127.0.0.1 tcp dport "$2" dnat to "10.0.0.$1:$3"; }

# inside N COMMAND... runs a command in container N.
inside() {
	nsenter --net="/run/netns/c$1" unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$hosts" "${@:2}"
}

# eventually COMMAND... repeats a command until it succeeds, for at most two minutes.
eventually() {
	local end=$((SECONDS + 120))
	until "$@"; do
		[ $SECONDS -lt $end ] || return 1
		sleep 0.2
	done
}

# prints N PATTERN COMMAND... succeeds if exactly N lines of a command's output match an extended regular expression.
prints() { [ "$("${@:3}" | grep -cE "$2")" = "$1" ]; }

fails() { ! "$@"; }

container 100 client
