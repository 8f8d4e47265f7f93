# Reads the zone of the pod's host from the Kubernetes API. The token is kept out of curl's arguments.
set -euo pipefail
api=$KUBERNETES_SERVICE_HOST
[[ $api != *:* ]] || api=[$api]
node=$(echo "Authorization: Bearer $(</etc/chronik/api/token)" |
  curl -fsS --globoff --noproxy '*' --max-time 30 --header @- --cacert /etc/chronik/api/ca.crt \
    "https://$api:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$NODE_NAME")
if ! [[ $node =~ \""$ZONE_LABEL"\":\ *\"([^\"]+)\" ]]; then
  echo "Kubernetes node $NODE_NAME has no label $ZONE_LABEL; add it, or change racks.label" >&2
  exit 1
fi
echo "${BASH_REMATCH[1]}" >/run/chronik/zone
