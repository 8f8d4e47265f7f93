# Assembles the last stage of the Dockerfile in $IMAGE/root, and writes its settings to $IMAGE/config.
# It runs as root at the top of the repository, in private mount and PID namespaces.
set -euo pipefail
umask 022
root=$IMAGE/root

# base SUITE prints the directory of a minimal Debian, which it installs into $CACHE once.
base() {
  local dir=$CACHE/$1 mirror
  mkdir -p "$CACHE"
  exec 9>"$dir.lock"
  flock 9
  if [ ! -d "$dir" ]; then
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    rm -rf --one-file-system "$dir.new"
    debootstrap --variant=minbase "$1" "$dir.new" "${mirror:?apt knows no Debian mirror; run apt-get update}" >&2 || exit
    mv "$dir.new" "$dir"
  fi
  echo "$dir"
}

mapfile -t lines < <(sed -n '/^FROM debian:/,$p' cmd/chronik-server/Dockerfile)
for line in "${lines[@]}"; do
  rest=${line#* }
  case $line in
  'FROM '*)
    suite=${rest#debian:}
    dir=$(base "${suite%-slim}")
    cp -a "$dir" "$root"
    cp -L --remove-destination /etc/{hosts,resolv.conf} "$root/etc"
    ;;
  'COPY --from=build /chronik-server '*) install "$SERVER" "$root${rest##* }" ;;
  'COPY --from=build /licenses '*)
    mkdir -p "$(dirname "$root${rest##* }")"
    .ci/licenses "$root${rest##* }" $(sed -n 's|^RUN bash .ci/licenses /licenses ||p' cmd/chronik-server/Dockerfile) >&2
    ;;
  'COPY '*) cp -r "${rest% *}" "$root${rest#* }" ;;
  'RUN '*) TMPDIR=/tmp LC_ALL=C chroot "$root" sh -c "$rest" >&2 ;;
  'USER '*) echo "image_user=$rest" ;;
  'VOLUME '*) echo "image_volumes+=($rest)" ;;
  'ENV '*) echo "image_env+=($rest)" ;;
  'ENTRYPOINT '*) echo "image_entrypoint=${rest//[][]/}" ;;
  'EXPOSE '* | 'LABEL '* | '#'*) ;;
  *) echo "unsupported instruction: $line" >&2 && exit 1 ;;
  esac
done >"$IMAGE/config"
