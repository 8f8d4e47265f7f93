# Adds what differs between pods to the node's arguments, and starts it.
set -euo pipefail
ordinal=${POD_NAME##*-}
if [ -n "${EXTERNAL_ADDRESSES-}" ]; then
  read -ra addresses <<<"$EXTERNAL_ADDRESSES"
  external=${addresses[ordinal]:?external.addresses has no entry for this pod}
elif [ -n "${EXTERNAL_DOMAIN-}" ]; then
  external=$POD_NAME.$EXTERNAL_DOMAIN:9094
elif [ -n "${FIRST_NODE_PORT-}" ]; then
  [[ $HOST_IP != *:* ]] || HOST_IP=[$HOST_IP]
  external=$HOST_IP:$((FIRST_NODE_PORT + ordinal))
fi
[ -z "${external-}" ] || set -- "--override=advertised.listeners=$INTERNAL_LISTENER,EXTERNAL://$external" "$@"
[ ! -e /run/chronik/zone ] || set -- "--rack=$(</run/chronik/zone)" "$@"
if [ -n "${USERS_DIR-}" ]; then
  if [ ! -s "$USERS_DIR/$ADMIN_USER" ]; then
    echo "the Secret of sasl.usersSecret has no password for $ADMIN_USER; add that key, or set sasl.adminUser" >&2
    exit 2
  fi
  for file in "$USERS_DIR"/*; do
    printf '%s=%s\n' "${file##*/}" "$(<"$file")"
  done | (umask 077 && { echo '# literal passwords' && cat; } >/run/chronik/users)
  set -- --initial-users-file=/run/chronik/users "$@"
fi
exec /chronik-server "$@"
