# A key store and its password in /etc/kafka/secrets, for user 1000.
mkdir secrets
certificate kafka key.pem secrets/ca.pem
openssl pkcs12 -export -in secrets/ca.pem -inkey key.pem -passout pass:changeit -out secrets/node.p12
echo changeit >secrets/password
printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location=/etc/kafka/secrets/ca.pem >secrets/client
chown -R 1000 secrets
service=(--user 1000:1000 -v ./secrets:/etc/kafka/secrets:ro -v kafka:/var/lib/kafka/data
  CLUSTER_ID=AAAAAAAAAAAAAAAAAAAAAQ KAFKA_NODE_ID=1 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,SSL://kafka:9092
  KAFKA_SSL_KEYSTORE_FILENAME=node.p12 KAFKA_SSL_KEYSTORE_CREDENTIALS=password KAFKA_SSL_KEY_CREDENTIALS=password)

run first "${service[@]}"
healthy first 'nc -z localhost 29092'
healthy first ': >/dev/tcp/localhost/29092'
healthy first 'kafka-topics --bootstrap-server kafka:29092 --list'
produce first '--broker-list kafka:9092 --producer.config /etc/kafka/secrets/client'
stop first

run second "${service[@]}" -- bash -c 'exec /etc/confluent/docker/run'
consume second '--bootstrap-server SSL://kafka:9092 --consumer.config /etc/kafka/secrets/client'
stop second
