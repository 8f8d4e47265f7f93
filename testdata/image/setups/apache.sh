# A mounted config file, variables, a named volume, a health check and an init container.
mkdir config
cat >config/server.properties <<END
node.id=4
process.roles=broker,controller
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=4@kafka:9093
END
echo client.id=check >config/client.properties
service=(-v ./config:/mnt/shared/config:ro -v kafka:/var/lib/kafka/data KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092)
check='/opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 \
  --command-config /opt/kafka/config/client.properties | grep "^kafka:9092 (id: 4 "'

run init -- /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --create --if-not-exists --topic greetings
run first "${service[@]}"
exits init 0 '^Created topic greetings\.$'
healthy first "$check"
is "$(inside first 'id -u')" 65532
produce first
crash first

run second "${service[@]}" --entrypoint /__cacert_entrypoint.sh -- /etc/kafka/docker/run
healthy second "$check"
consume second
stop second
