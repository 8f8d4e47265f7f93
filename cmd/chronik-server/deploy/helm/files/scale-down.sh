# Drains and removes the nodes whose pods the release is about to delete. A failure leaves the release unchanged.
set -euo pipefail
if ! status=$(/chronik-server cluster status --bootstrap-server "$BOOTSTRAP" -o json) ||
  [[ $status != *".$PODS:"* ]]; then
  nodes=${RECORDED_REPLICAS:-$PRESENT_REPLICAS}
  if [ "$nodes" -gt "$REPLICAS" ] || getent hosts "$NAME-$REPLICAS.$PODS"; then
    echo "cannot lower replicas without a cluster status that names the pods; first start or repair the cluster" \
      "with all its nodes (last known: replicas=$nodes), or run 'cluster remove-node' and upgrade with --no-hooks" >&2
    exit 1
  fi
  exit 0 # no pod goes away, and the upgrade may be the repair
fi
surplus=()
while [[ $status =~ \"address\":\ *\""$NAME"-([0-9]+)\."$PODS":(.*) ]]; do
  status=${BASH_REMATCH[2]}
  [ "${BASH_REMATCH[1]}" -lt "$REPLICAS" ] || surplus+=("${BASH_REMATCH[1]}")
done
[ ${#surplus[@]} = 0 ] || /chronik-server cluster remove-node --bootstrap-server "$BOOTSTRAP" "${surplus[@]}"
