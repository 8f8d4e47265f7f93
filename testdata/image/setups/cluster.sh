# Three nodes from KRaft's variables, and an init container that starts before them.
node() {
  run "$1" -v "kafka-$2:/var/lib/kafka/data" "KAFKA_NODE_ID=$2" KAFKA_PROCESS_ROLES=broker,controller \
    "KAFKA_LISTENERS=PLAINTEXT://:${2}9092,CONTROLLER://:${2}9093" "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:${2}9092" \
    KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:19093,2@kafka:29093,3@kafka:39093
}
echo 50000 60000 >/proc/sys/net/ipv4/ip_local_port_range # of this namespace, clear of the nodes' ports
all='--bootstrap-server kafka:19092,kafka:29092,kafka:39092'

run init -- sh -c "until kafka-topics $all --create --topic greetings --replication-factor 3; do sleep 1; done"
for id in 1 2 3; do node "node-$id" $id; done
exits init 0
healthy node-1 "kafka-broker-api-versions $all | grep -c -- '-> (' | grep -x 3"
produce node-1 "$all"
crash node-1
consume node-2 "$all"
healthy node-2 "kafka-broker-api-versions $all"

node again 1
consume again '--bootstrap-server kafka:19092'
