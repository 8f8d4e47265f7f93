# Stand-ins for the machines of production.md, with their apt and systemd. Machine N has the address 127.0.0.N, and its files
# are below machine-N.
docs=$CHECKOUT/cmd/chronik-server/docs/guides
package=$CHECKOUT/cmd/chronik-server/deploy/deb
printf '127.0.0.%s chronik-%s\n' 1 1 2 2 3 3 >hosts
echo '127.0.0.1 localhost' >>hosts
mount --bind hosts /etc/hosts

# on_machine N selects the machine for the functions below.
on_machine() { machine=$1 root=$PWD/machine-$1; }

relocate() { sed -E "s#([ =])(/etc|/var)/#\1$root\2/#g"; }

# follow PAGE#ANCHOR runs the sudo commands between that heading and the next.
follow() {
	local commands
	commands=$(awk -v want="${1#*#}" '
		/^##+ / { anchor = tolower($0); sub(/^#+ /, "", anchor); gsub(/[^a-z0-9 -]/, "", anchor); gsub(/ /, "-", anchor) }
		anchor == want && sub(/^sudo /, "")' "$docs/${1%#*}" | relocate)
	[ -n "$commands" ]
	eval "${commands// -o chronik/}" # the namespace has only one user
}

# follow_link TEXT follows the link with that text in production.md.
follow_link() { follow "$(sed -n "s/.*\[$1\](\([^)]*\)).*/\1/p" "$docs/production.md")"; }

# configure FILE installs the machine's version of a server.properties.
configure() {
	relocate <"$1" | sed -E "s/^(node.id|broker.rack)=.*/\1=$machine/; s#s3://.*#file://$PWD/store#
		s#^listeners=.*#listeners=PLAINTEXT://127.0.0.$machine:9092#
		/^controller.quorum.voters=/a raft-addr=127.0.0.$machine:5001" >"$root/etc/chronik/server.properties"
}

apt() {
	mkdir -p "$root"/{etc/chronik,etc/default,var/lib/chronik}
	touch "$root/etc/default/chronik"
	configure "$package/server.properties"
}

systemctl() {
	local log
	log=$(grep -ls "^chronik-server .*$root/" "$MANUAL_STATE"/*.log || true)
	case "$*" in
	"enable chronik") return 0 ;;
	"enable --now chronik" | "start chronik") [ -z "$log" ] || return 0 ;;
	"restart chronik")
		if [ -n "$log" ]; then
			kill "$(<"$log.pid")"
			tail --pid "$(<"$log.pid")" --sleep-interval 0.05 -f /dev/null
			rm "$log"*
		fi
		;;
	*) return 1 ;;
	esac
	env $(<"$root/etc/default/chronik") $(sed -n 's|^ExecStart=/usr/bin/||p' "$package/chronik.service" | relocate)
	# Type=notify waits for the start, but not for a quorum.
	MANUAL_NO_READYZ=1 await-nodes
	rm "$MANUAL_STATE"/*.ready
}
