# Waits until the probe at $1 allows the node to stop, for at most $2 seconds. Kubernetes stops the pod in any case.
until reason=$(curl -sS --fail-with-body --insecure --noproxy '*' --max-time 15 "$1" 2>&1); do
  if [ "$SECONDS" -ge "$2" ]; then
    echo "stopping although the cluster needs this node: $reason" >&2
    exit 1
  fi
  sleep 1
done
