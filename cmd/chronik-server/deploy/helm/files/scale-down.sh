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
surplus=() next=0
# A member that is down has no address. Its id is the number of its pod.
rest=$status
while [[ $rest =~ \"id\":\ *([0-9]+),[[:space:]]*\"address\":\ *\"\"(.*) ]]; do
  rest=${BASH_REMATCH[2]}
  [ "${BASH_REMATCH[1]}" -lt "$next" ] || next=$((BASH_REMATCH[1] + 1))
done
while [[ $status =~ \"address\":\ *\""$NAME"-([0-9]+)\."$PODS":(.*) ]]; do
  status=${BASH_REMATCH[2]}
  node=${BASH_REMATCH[1]}
  [ "$node" -lt "$REPLICAS" ] || surplus+=("$node")
  [ "$node" -lt "$next" ] || next=$((node + 1))
done

# The templates cannot see the cluster in a rollback or under Argo CD, so their checks are repeated here.
if [ "$next" -lt "$FOUNDERS" ] && ! getent hosts "$NAME-$((FOUNDERS - 1)).$PODS"; then
  echo "with founders=$FOUNDERS, the new pods would never join this cluster; set founders=$next" >&2
  exit 1
fi
[ ${#surplus[@]} != 0 ] || exit 0
storage=${RECORDED_STORAGE:-$PRESENT_STORAGE}
if [ "$storage" != "$STORAGE" ]; then
  echo "no node was removed, because Kubernetes may refuse the storage $STORAGE (last known: ${storage:-none});" \
    "first upgrade with replicas=$next, and then lower it" >&2
  exit 1
fi
/chronik-server cluster remove-node --bootstrap-server "$BOOTSTRAP" "${surplus[@]}"
