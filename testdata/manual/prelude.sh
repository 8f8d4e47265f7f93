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

# reset stops every node and changes to a new, empty directory.
reset() {
	stop_all
	cd "$(mktemp -d -p "$MANUAL_STATE")"
}
