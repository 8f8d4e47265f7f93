# Health checks of dedicated controllers pass before any broker runs, but only with a quorum.
echo 50000 60000 >/proc/sys/net/ipv4/ip_local_port_range # of this namespace, clear of the nodes' ports
echo default.api.timeout.ms=1 >brief
common=(KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:19093,2@kafka:29093)
controller() {
  run "c$1" "${common[@]}" -v ./brief:/brief --read-only "KAFKA_NODE_ID=$1" KAFKA_PROCESS_ROLES=controller \
    "KAFKA_LISTENERS=CONTROLLER://:${1}9093"
}
check='kafka-metadata-quorum.sh --bootstrap-controller kafka:19093 --command-config /brief describe --status'

controller 1
healthy c1 "$check 2>&1 | grep 'no contact'"
controller 2
healthy c1 "$check | grep 'CurrentVoters.*CONTROLLER://kafka:29093'"
id=$(inside c2 'kafka-cluster cluster-id -C localhost:29093')
inside c2 'kafka-cluster list-endpoints --bootstrap-controller localhost:29093' | grep '^1  *kafka  *19093 .* controller'
run broker "${common[@]}" KAFKA_NODE_ID=3 KAFKA_PROCESS_ROLES=broker KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092
inside broker 'cub kafka-ready -b kafka:9092 1 60'
is "$(inside broker 'kafka-cluster cluster-id -b kafka:9092')" "$id"
healthy broker 'kafka-metadata-quorum --bootstrap-server kafka:9092 describe --replication | grep Observer'
crash c2
healthy c1 "! $check"
