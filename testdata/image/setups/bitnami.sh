# Users from variables and a secret file, PEM certificates, and a volume at /bitnami, for user 1001.
mkdir certs
certificate kafka certs/kafka.keystore.key certs/kafka.keystore.pem
cp certs/kafka.{key,trust}store.pem
echo 'one,two' >passwords
service=(--user 1001:0 -v kafka:/bitnami -v ./certs:/opt/bitnami/kafka/config/certs:ro -v ./passwords:/run/passwords:ro
  KAFKA_CFG_NODE_ID=0 KAFKA_CFG_PROCESS_ROLES=controller,broker KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
  KAFKA_CFG_LISTENERS=CLIENT://:9092,CONTROLLER://:9093 KAFKA_CFG_ADVERTISED_LISTENERS=CLIENT://kafka:9092
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_SSL,CONTROLLER:PLAINTEXT
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CFG_INTER_BROKER_LISTENER_NAME=CLIENT
  KAFKA_TLS_TYPE=PEM KAFKA_CLIENT_USERS=ann,bob KAFKA_CLIENT_PASSWORDS_FILE=/run/passwords)

# login CONTAINER MECHANISM MODULE USER PASSWORD writes the file that $client names.
login() {
  printf '%s\n' security.protocol=SASL_SSL "sasl.mechanism=$2" \
    ssl.truststore.location=/opt/bitnami/kafka/config/certs/kafka.truststore.pem \
    "sasl.jaas.config=org.apache.kafka.common.security.$3LoginModule required username=\"$4\" password=\"$5\";" \
    >"$1/root/tmp/client"
}
client='--bootstrap-server kafka:9092 --command-config /tmp/client'

run first "${service[@]}"
login first PLAIN plain.Plain ann one
healthy first "kafka-topics.sh --list $client"
produce first "$client"
login first PLAIN plain.Plain user bitnami
fails inside first "/opt/bitnami/kafka/bin/kafka-topics.sh --list $client" >refusal
grep SASL_AUTHENTICATION_FAILED refusal
stop first
test -f kafka.volume/kafka/data/format.json

echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="three"; };' >jaas
run second "${service[@]}" -v ./jaas:/opt/bitnami/kafka/config/kafka_jaas.conf:ro \
  --entrypoint /opt/bitnami/scripts/kafka/entrypoint.sh -- /opt/bitnami/scripts/kafka/run.sh
started second
login second SCRAM-SHA-256 scram.Scram bob two
consume second "$client"
login second PLAIN plain.Plain eve three
consume second "$client"
stop second
