# Applies the release's file. It first waits for all nodes, since new topics would get fewer replicas without them.
until [ "$(/chronik-server cluster status --bootstrap-server "$BOOTSTRAP" -o json | grep -c '"reachable": true')" -ge "$REPLICAS" ]; do
  if ((SECONDS > 240)); then
    echo "nothing was applied: not all $REPLICAS nodes are up" >&2
    exit 1
  fi
  sleep 2
done
exec /chronik-server apply --bootstrap-server "$BOOTSTRAP" --file "$FILE" --prune="$PRUNE" --yes
