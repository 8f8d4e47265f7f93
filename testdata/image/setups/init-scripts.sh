# Bitnami's init scripts run in order, before the node, and once for a volume.
mkdir scripts broken
echo 'info sourced; nc -z localhost 9092 || echo one >>$KAFKA_VOLUME_DIR/runs' >scripts/1.sh
cat >scripts/2.sh <<'END'
#!/bin/bash -e
. /opt/bitnami/scripts/libkafka.sh
echo two >>/bitnami/kafka/runs
kafka-topics.sh --bootstrap-server localhost:9092 --create --topic greetings &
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

# A new container gets the scripts' settings without running them again.
mkdir settings
printf 'kafka_server_conf_set %s\n' 'num.partitions typo' 'allow.everyone.if.no.acl.found true' 'num.partitions 2' \
  'authorizer.class.name org.apache.kafka.metadata.authorizer.StandardAuthorizer' >settings/1.sh
echo 'mkdir /data/.once' >settings/2.sh
echo num.partitions=5 >other.properties
scripts='-v ./settings:/docker-entrypoint-initdb.d'
for options in "$scripts" "$scripts" "$scripts --read-only" '' --read-only \
  '-v ./other.properties:/other.properties --entrypoint kafka-server-start -- /other.properties'; do
  name=kept$((++n))
  run $name -v kept:/data $options
  started $name
  inside $name 'kafka-acls --bootstrap-server localhost:9092 --list'
  inside $name "kafka-topics --bootstrap-server localhost:9092 --create --topic $name"
  inside $name "kafka-topics --bootstrap-server localhost:9092 --describe --topic $name | grep 'PartitionCount: 2'"
  stop $name
done
is "$(wc -l <kept.volume/.init_scripts.properties)" 3

# Of a derived image's config file, only the changes are saved. A mounted file keeps them itself.
conf=/opt/bitnami/kafka/config/server.properties
run derived -v derived:/data $scripts -- bash -c "echo log.retention.hours=5 >$conf; /opt/bitnami/scripts/kafka/setup.sh"
exits derived 0
cmp {kept,derived}.volume/.init_scripts.properties
chmod 666 other.properties
for target in $conf /bitnami/kafka/config/server.properties; do
  name=mounted$((++n))
  run $name -v $name:/data $scripts -v ./other.properties:$target -- /opt/bitnami/scripts/kafka/setup.sh
  exits $name 0
  grep authorizer other.properties
  test ! -e $name.volume/.init_scripts.properties
  echo num.partitions=5 >other.properties
done

# A script may run a temporary node.
mkdir temporary
cat >temporary/1.sh <<'END'
kafka-server-start.sh /opt/bitnami/kafka/config/server.properties &
kafka-topics.sh --bootstrap-server localhost:9092 --create --topic seeded
kafka-server-stop.sh
END
run seeded -v ./temporary:/docker-entrypoint-initdb.d
logs seeded msg=stopped
healthy seeded 'kafka-topics --bootstrap-server localhost:9092 --list | grep seeded'
inside seeded 'test ! -e /opt/bitnami/kafka/config/server.properties'
stop seeded
# The settings are also found if they move the data.
mkdir moving
echo 'kafka_server_conf_set log.dirs /bitnami/kafka/logs' >moving/1.sh
for options in '-v ./moving:/docker-entrypoint-initdb.d'{,} --read-only; do
  name=moved$((++n))
  run $name -v moved:/bitnami/kafka $options
  started $name
  inside $name 'test -e /bitnami/kafka/logs/format.json -a ! -e /bitnami/kafka/data/format.json'
  stop $name
done

# Settings that cannot be saved stop the container.
mkdir of-root
run unsaved -v ./of-root:/data -v ./moving:/docker-entrypoint-initdb.d
exits unsaved 1 'Cannot save the settings'
