# A volume at /tmp, below which Apache's image keeps its data. Each container gets a new anonymous /data.
run first -v kafka:/tmp --user appuser
produce first
stop first
run second -v kafka:/tmp --user appuser
consume second

# Another node with the same id leaves that directory alone.
run neighbor -v kafka:/tmp --user appuser CHRONIK_KAFKA_PORT=19092
started neighbor
logs neighbor 'its own node.id'
stop neighbor
stop second

run cleared -v empty:/tmp -v "$(anonymous second):/data" --user appuser
exits cleared 2 'data was in /tmp/chronik-node-1'

# A named /data and log.dirs have precedence, with a warning whose advice leads back to the data.
n=0
for change in '-v data:/data' KAFKA_LOG_DIRS=/tmp/logs; do
  run changed$((++n)) -v kafka:/tmp --user appuser $change
  logs changed$n 'ignoring existing data'
  healthy changed$n 'chronik-server cluster doctor | grep CHRONIK_DATA_DIR=/tmp/chronik-node-1'
  stop changed$n
  run back$n -v kafka:/tmp --user appuser $change CHRONIK_DATA_DIR=/tmp/chronik-node-1
  consume back$n
  stop back$n
  fails grep 'ignoring existing data' back$n.log
done
test -f data.volume/format.json

# A released node stays on its anonymous volume.
install "$RELEASED" server
run old -v other:/tmp -v ./server:/old --entrypoint /old CHRONIK_DATA_DIR=/data
produce old
stop old
run upgraded -v other:/tmp -v "$(anonymous old):/data" CHRONIK_BIND_ADDR=127.0.0.1
consume upgraded
healthy upgraded 'chronik-server cluster doctor >/tmp/findings'
grep 'anonymous volume' other.volume/findings
stop upgraded

mkdir of-root
run unwritable -v ./of-root:/tmp
started unwritable
logs unwritable 'anonymous volume'
stop unwritable

# A node that has never had a quorum starts again.
for name in waiting restarted; do
  run $name -v kafka:/tmp -v "$(anonymous waiting):/data" KAFKA_NODE_ID=2 CHRONIK_ADVERTISED_ADDR=kafka \
    KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:19093,2@localhost:29093
  await $name test -s "$(anonymous waiting)/chronik-data-dir"
  logs $name 'Data: +/tmp/chronik-node-2'
  stop $name
done
