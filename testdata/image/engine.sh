# Runs the setup named by $1 with functions that stand in for a container engine. It runs as root in an empty
# directory, in private mount, network, UTS and PID namespaces. The containers of a setup share its loopback interface.
set -Eeuo pipefail
trap '((BASH_SUBSHELL)) || { echo "FAILED at line $LINENO (${BASH_LINENO[*]}): $BASH_COMMAND"; tail -n 15 ./*.log; } >&2' ERR
umask 022
. "$IMAGE/config"
ip link set lo up
hostname kafka
declare -A pids

# attach ROOT SOURCE TARGET [ro] mounts ./PATH, or a named volume, which starts as a copy of its mount point.
attach() {
  local source=$2 target
  target=$1$(chroot "$1" realpath -m "$3")
  mkdir -p "$(dirname "$target")"
  if [ -f "$source" ]; then touch "$target"; else mkdir -p "$target"; fi
  if [[ $source != ./* ]]; then
    [[ $source == */_data ]] || source=$source.volume
    mkdir -p "$(dirname "$source")"
    [ -e "$source" ] || cp -a "$target" "$source"
  fi
  mount --bind -o "${4:-rw}" "$source" "$target"
}

# anonymous NAME prints the directory of a container's anonymous volume, in Docker's form.
anonymous() { echo "$(sha256sum <<<"$1" | head -c 64)/_data"; }

# run NAME [VARIABLE=VALUE | -v SOURCE:TARGET[:ro] | --user U:G | --entrypoint E | --read-only]... [-- ARGUMENTS]
run() {
  local name=$1 root=$PWD/$1/root user=$image_user entrypoint=$image_entrypoint mode=rw volume
  local env=(PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOSTNAME=kafka "${image_env[@]}")
  mkdir -p "$name"/{root,upper,work}
  mount -t overlay -o "lowerdir=$IMAGE/root,upperdir=$PWD/$name/upper,workdir=$PWD/$name/work" overlay "$root"
  echo '127.0.0.1 localhost kafka store' >"$root/etc/hosts"
  : >"$root/etc/resolv.conf"
  mount -t proc proc "$root/proc"
  mount --mkdir -t tmpfs shm "$root/dev/shm"
  while shift && [ $# != 0 ]; do
    case $1 in
    --) shift && break ;;
    -v) shift && attach "$root" ${1//:/ } ;;
    --user) shift && user=$1 ;;
    --entrypoint) shift && entrypoint=$1 ;;
    --read-only) mode=ro ;;
    *) env+=("$1") ;;
    esac
  done
  for volume in "${image_volumes[@]}"; do
    mountpoint -q "$root$volume" || attach "$root" "$(anonymous "$name")" "$volume"
  done
  mount -o "remount,bind,$mode" "$root"
  local enter=(env -i "${env[@]}" chroot "--userspec=$user" --groups= "$root")
  declare -p enter >"$name/enter"
  : >"$name.log"
  unshare --pid --fork --kill-child --mount-proc="$root/proc" "${enter[@]}" "$entrypoint" "$@" >>"$name.log" 2>&1 &
  pids[$name]=$!
}

# inside NAME LINE runs a line as a health check does.
inside() {
  . "$1/enter"
  "${enter[@]}" /bin/sh -c "$2"
}

# await NAME COMMAND... repeats a command until it succeeds, as long as the container runs.
await() {
  local deadline=$((SECONDS + 90))
  until "${@:2}"; do
    kill -0 "${pids[$1]}"
    ((SECONDS < deadline))
    sleep 0.1
  done
}

logs() { await "$1" grep -Eq "$2" "$1.log"; }
started() { logs "$1" 'Kafka Server started'; }
healthy() { await "$1" inside "$1" "$2" >/dev/null; }

# exits NAME STATUS [PATTERN] waits for the end of a container.
exits() {
  local status=0
  wait "${pids[$1]}" || status=$?
  is "$status" "$2"
  [ $# = 2 ] || grep -Eq "$3" "$1.log"
}

# signal NAME SIGNAL signals process 1 of a container.
signal() { kill "-$2" "$(pgrep -P "${pids[$1]}")"; }
stop() { signal "$1" TERM && exits "$1" 0 'msg=stopped'; }
crash() { signal "$1" KILL && ! wait "${pids[$1]}"; }

is() { [ "$1" = "$2" ] || ! echo "got '$1', want '$2'"; }
fails() { ! "$@"; }

# produce and consume take a container and the options that connect to its node.
produce() { inside "$1" "echo hello | kafka-console-producer --topic greetings ${2:---bootstrap-server kafka:9092}"; }
consume() {
  is "$(inside "$1" "kafka-console-consumer --topic greetings --partition 0 --from-beginning --max-messages 1 \
    --timeout-ms 60000 ${2:---bootstrap-server kafka:9092}")" hello
}

# certificate HOST KEY CERTIFICATE writes a self-signed certificate.
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
    -addext "subjectAltName=DNS:$1" -keyout "$2" -out "$3" 2>/dev/null
  chmod 644 "$2"
}

. "$1"
