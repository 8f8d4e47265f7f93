# Applies the release's file. It first waits for all nodes, since new topics would get fewer replicas without them.
until [ "$(/chronik-server cluster status --bootstrap-server "$BOOTSTRAP" -o json | grep -c '"reachable": true')" -ge "$REPLICAS" ]; do
  if ((SECONDS > 240)); then
    echo "nothing was applied: not all $REPLICAS nodes are up" >&2
    exit 1
  fi
  sleep 2
done
apply=(/chronik-server apply --bootstrap-server "$BOOTSTRAP" --file "$FILE" --prune="$PRUNE" --yes)
# An upgrade with an unchanged file must not delete data. Images before 0.5.0 lack the option.
[[ $(/chronik-server apply --help) == *--at-start* ]] || exec "${apply[@]}"
apply+=(--at-start --detailed-exitcode)
"${apply[@]}"
code=$?
case $code in
3) exit 0 ;; # a deletion was held back
4) # The only run that may delete has failed. Status 4 ends the Job, whose next pod would hold the deletion back and succeed.
  sleep 10
  "${apply[@]}" || exit 4
  ;;
*) exit $code ;;
esac
