# Bitnami's init scripts run in order, before the node, and once for a volume.
mkdir scripts broken
echo 'info sourced; nc -z localhost 9092 || echo one >>$KAFKA_VOLUME_DIR/runs' >scripts/1.sh
cat >scripts/2.sh <<'END'
#!/bin/bash -e
. /opt/bitnami/scripts/libkafka.sh
echo two >>/bitnami/kafka/runs
if wait-for-port --timeout=0 9092; then exit 1; fi
wait-for-port --host localhost 9092 && kafka-topics.sh --bootstrap-server localhost:9092 --create --topic greetings &
END
chmod +x scripts/2.sh
echo false | tee scripts/notes.txt >broken/1.sh
service=(--user 1001:0 -v kafka:/bitnami/kafka -v ./scripts:/docker-entrypoint-initdb.d:ro)

run command "${service[@]}" -- version
exits command 0
run failing "${service[@]}" -v ./broken:/docker-entrypoint-initdb.d
exits failing 1 '1.sh failed'
test ! -e kafka.volume/runs
run first "${service[@]}"
logs first 'Created topic greetings'
stop first
run second "${service[@]}" -- bash -c '/opt/bitnami/scripts/kafka/setup.sh && exec /run.sh'
started second
stop second
is "$(xargs <kafka.volume/runs)" 'one two'

# The mark may be in the data directory.
run inner -v ./scripts:/docker-entrypoint-initdb.d -v inner:/bitnami/kafka KAFKA_CFG_LOG_DIRS=/bitnami/kafka
logs inner 'Created topic greetings'
stop inner

# A node that has run without the scripts still starts.
run without -v data:/data
started without
stop without
run upgraded -v data:/data -v ./broken:/docker-entrypoint-initdb.d
started upgraded
logs upgraded 'Skipping.*the node has data'
stop upgraded

# So does one whose directory is named in any other way, and a mistake in its settings does not run the scripts.
echo log.dirs=/disk >file.properties
n=0
for setting in KAFKA_LOG_DIR=/disk '-- --data-dir /disk' '-- /file.properties'; do
  run named$((++n)) -v data:/disk -v ./broken:/docker-entrypoint-initdb.d -v ./file.properties:/file.properties \
    KAFKA_NUM_PARTITIONS=typo $setting
  exits named$n 2 'Skipping.*the node has data'
done

# Scripts that change settings run in each new container, but not at a restart, for which setup.sh stands in.
mkdir settings
cat >settings/1.sh <<'END'
mkdir /tmp/once
sed -i '$a authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer' $KAFKA_CONF_FILE
echo allow.everyone.if.no.acl.found=true >>$KAFKA_CONF_FILE
kafka_server_conf_set num.partitions 2
exit 0
END
mkdir config
printf num.partitions=5 >config/server.properties
scripts='-v ./settings:/docker-entrypoint-initdb.d' setup=/opt/bitnami/scripts/kafka/setup.sh
configured() {
  local name=configured$((++n))
  run $name -v kept:/bitnami/kafka $scripts "$@"
  started $name
  inside $name 'test -d /tmp/once && kafka-acls --bootstrap-server localhost:9092 --list'
  inside $name "kafka-topics --bootstrap-server localhost:9092 --create --topic $name"
  inside $name "kafka-topics --bootstrap-server localhost:9092 --describe --topic $name | grep 'PartitionCount: 2'"
  stop $name
}
configured
configured KAFKA_CFG_NUM_PARTITIONS=4
configured -- bash -c "$setup && exec /run.sh"
configured -- bash -c "echo num.partitions=6 >/opt/bitnami/kafka/config/server.properties && exec /run.sh"
configured -v ./config:/bitnami/kafka/config:ro
rm -r kept.volume/data
configured
configured -- bash -c "$setup && rm -r /tmp/once /bitnami/kafka/data && exec /run.sh"

# The node does not start without those settings, until the user says so.
for options in '' "$scripts --entrypoint chronik-server"; do
  run refused$((++n)) -v kept:/bitnami/kafka $options
  exits refused$n 2 'delete /bitnami/kafka/data/.needs_init_scripts'
done
rm kept.volume/data/.needs_init_scripts
run released -v kept:/bitnami/kafka
started released
stop released

# A corrected script takes effect in the same container.
mkdir -m 777 typo
echo 'kafka_server_conf_set num.partitions typo' >typo/1.sh
run corrected -v ./typo:/docker-entrypoint-initdb.d -- \
  bash -c '! /run.sh && sed -i s/typo/2/ /docker-entrypoint-initdb.d/1.sh && exec /run.sh'
started corrected
stop corrected

# Scripts can edit the settings of variables, but not remove them.
run edited -v ./typo:/docker-entrypoint-initdb.d KAFKA_CFG_NUM_PARTITIONS=typo -- \
  bash -c 'echo "sed -i s/typo/2/ \$KAFKA_CONF_FILE" >/docker-entrypoint-initdb.d/1.sh && exec /run.sh'
started edited
stop edited
echo 'sed -i /num.partitions/d $KAFKA_CONF_FILE' >typo/1.sh
for options in KAFKA_CFG_NUM_PARTITIONS=4 '-v ./config:/bitnami/kafka/config'; do
  run removing$((++n)) -v ./typo:/docker-entrypoint-initdb.d $options
  exits removing$n 1 'cannot remove settings.*: num.partitions$'
done

# They can edit and remove the settings of Bitnami's own file. A script that skips itself does not lose them silently.
mkdir guarded
cat >guarded/1.sh <<'END'
mkdir /bitnami/kafka/done || exit 0
. /opt/bitnami/scripts/libfile.sh
replace_in_file $KAFKA_CONF_FILE '^log.retention.hours=.*' log.retention.hours=-1
sed -i /num.partitions/d $KAFKA_CONF_FILE
END
retains_all() {
  local name=retaining$((++n))
  run $name "$@"
  started $name
  logs $name 'WARN.*run again in each new container'
  inside $name 'kafka-configs --bootstrap-server localhost:9092 --describe --all --broker 1 | grep " log.retention.hours=-1"'
  stop $name
}
service=(-v guarded:/bitnami/kafka -v ./guarded:/docker-entrypoint-initdb.d)
retains_all "${service[@]}"
run skipping "${service[@]}"
exits skipping 1 'wrote settings in an earlier container.*delete /bitnami/kafka/data/.needs_init_scripts'
echo 'sed -i "s/^log.retention.hours=.*/log.retention.hours=168/" $KAFKA_CONF_FILE' >guarded/1.sh
run default "${service[@]}"
started default
logs default 'WARN.*no longer change these settings.*: log.retention.hours$'
stop default

# A line that an earlier container has appended to a mounted file still overrides a variable.
echo 'echo log.retention.hours=-1 >>$KAFKA_CONF_FILE' >typo/1.sh
install -m 666 <(echo log.retention.hours=-1) appended
retains_all -v ./typo:/docker-entrypoint-initdb.d -v ./appended:/opt/bitnami/kafka/config/server.properties \
  KAFKA_CFG_LOG_RETENTION_HOURS=1

# A script may run a temporary node, which has its settings.
mkdir temporary
cat >temporary/1.sh <<'END'
kafka_server_conf_set num.partitions 6
kafka-server-start.sh -daemon /opt/bitnami/kafka/config/server.properties 2>&1 | cat
wait-for-port 9092
kafka-server-stop.sh
kafka-server-start.sh /opt/bitnami/kafka/config/server.properties &
kafka-topics.sh --bootstrap-server localhost:9092 --create --topic seeded
kafka-server-stop.sh
echo seeding done
END
run seeded -v ./temporary:/docker-entrypoint-initdb.d KAFKA_CFG_NODE_ID=0 KAFKA_CFG_NO_SUCH_SETTING=1 \
  KAFKA_CFG_NUM_PARTITIONS=2
logs seeded msg=stopped
logs seeded 'seeding done'
healthy seeded 'kafka-topics --bootstrap-server localhost:9092 --describe --topic seeded | grep "PartitionCount: 6"'
inside seeded 'test ! -e /opt/bitnami/kafka/config/server.properties'
stop seeded

# A container that is stopped during its scripts does not start the node.
echo 'kill 1' >typo/1.sh
run stopped -v ./typo:/docker-entrypoint-initdb.d
exits stopped 143

# A sourced script that exits ends the others, as in Bitnami's image.
echo 'exit 0' >typo/1.sh
echo 'touch /tmp/second; kafka_server_conf_set num.partitions 2' >typo/2.sh
run exiting -v ./typo:/docker-entrypoint-initdb.d
started exiting
logs exiting 'WARN Skipping the scripts after .*/1.sh'
sed -i s/exit/return/ typo/1.sh
inside exiting 'test ! -e /tmp/second && /usr/lib/chronik/init-scripts --force 2>/tmp/forced && test -e /tmp/second'
inside exiting 'grep "Restart the container" /tmp/forced'
stop exiting

# A script may move the data.
mkdir moving
echo 'kafka_server_conf_set log.dirs /bitnami/kafka/logs' >moving/1.sh
for name in moved{1,2}; do
  run $name -v moved:/bitnami/kafka -v ./moving:/docker-entrypoint-initdb.d
  started $name
  inside $name 'test -e /bitnami/kafka/logs/format.json -a ! -e /bitnami/kafka/data/format.json'
  stop $name
done
run unmoved -v moved:/bitnami/kafka
exits unmoved 2 'init scripts configure this node'
