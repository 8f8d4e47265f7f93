# Applies the release's file. It first waits for all nodes, since new topics would get fewer replicas without them.
until [ "$(/chronik-server cluster status --bootstrap-server "$BOOTSTRAP" -o json | grep -c '"reachable": true')" -ge "$REPLICAS" ]; do
  if ((SECONDS > 240)); then
    echo "nothing was applied: not all $REPLICAS nodes are up" >&2
    exit 1
  fi
  sleep 2
done
# An upgrade with an unchanged file must not delete. Images before 0.5.0 lack the option.
options=(--prune="$PRUNE" --yes)
[[ $(/chronik-server apply --help) == *--at-start* ]] && options+=(--at-start)
exec /chronik-server apply --bootstrap-server "$BOOTSTRAP" --file "$FILE" "${options[@]}"
