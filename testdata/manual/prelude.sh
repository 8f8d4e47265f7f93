# TestManual runs this before the commands of a page. The functions are for the page's <!-- test: ... --> comments.
# CHECKOUT is the repository, MANUAL_STATE a directory for the nodes' logs and process ids.
set -eEo pipefail
ip link set lo up
trap 'echo "FAILED: $BASH_COMMAND"' ERR
trap '[ $? = 0 ] || for file in "$MANUAL_STATE"/*.pid; do tail -v -n 15 "${file%.pid}"; done' EXIT

start_node() { chronik-server "$@"; }

# stop_all stops every node and waits until it has exited.
stop_all() {
	await-nodes
	local file pid pids=()
	for file in "$MANUAL_STATE"/*.pid; do
		[ -e "$file" ] || continue
		pids+=("$(<"$file")")
		rm "$file"
	done
	kill "${pids[@]}" 2>/dev/null || true
	for pid in "${pids[@]}"; do
		tail --pid "$pid" --sleep-interval 0.05 -f /dev/null
	done
}

# kill_node ID kills the node that was started with that --node-id.
kill_node() {
	await-nodes
	local file pid
	for file in "$MANUAL_STATE"/*.pid; do
		grep -q -- "^chronik-server .*--node-id $1 " "${file%.pid}" || continue
		pid=$(<"$file")
		rm "$file"
		kill -9 "$pid"
		tail --pid "$pid" --sleep-interval 0.05 -f /dev/null
	done
	[ -n "$pid" ]
}

# reset stops every node and changes to a new, empty directory.
reset() {
	stop_all
	cd "$(mktemp -d -p "$MANUAL_STATE")"
}
