# Bitnami's image requires client certificates even if a setting names its key store.
mkdir certs
certificate kafka certs/kafka.keystore.key certs/kafka.keystore.pem
cp certs/kafka.{key,trust}store.pem
certs=/opt/bitnami/kafka/config/certs
list="chronik-server topic list --bootstrap-server kafka:9092 --timeout 10s --tls-ca $certs/kafka.truststore.pem"

for name in empty with-data; do
  run $name -v kafka:/bitnami -v ./certs:$certs:ro KAFKA_TLS_TYPE=PEM KAFKA_CFG_LISTENERS=SSL://:9092 \
    KAFKA_CFG_ADVERTISED_LISTENERS=SSL://kafka:9092 KAFKA_CFG_SSL_KEYSTORE_LOCATION=$certs/kafka.keystore.pem
  healthy $name "$list --tls-cert $certs/kafka.keystore.pem --tls-key $certs/kafka.keystore.key"
  fails inside $name "$list"
  stop $name
done
