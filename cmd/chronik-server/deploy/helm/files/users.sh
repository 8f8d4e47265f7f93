# Creates the users of the Secret, or sets their passwords. It deletes none.
failed=0
for file in "$USERS_DIR"/*; do
  /chronik-server user create --bootstrap-server "$BOOTSTRAP" --update --password-file "$file" -- "${file##*/}" || failed=1
done
exit $failed
