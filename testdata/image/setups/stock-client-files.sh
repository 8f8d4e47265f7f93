# Bitnami's stock client files work as they are, and a mounted file replaces one.
config=/opt/bitnami/kafka/config
mkdir config
echo group.id=mounted >config/consumer.properties

run stock --user 1001:0
started stock
produce stock "--bootstrap-server kafka:9092 --producer.config $config/producer.properties"
read_one="kafka-console-consumer.sh --bootstrap-server kafka:9092 --topic greetings --from-beginning --max-messages 1"
is "$(inside stock "$read_one --consumer.config $config/consumer.properties")" hello
is "$(inside stock 'kafka-consumer-groups.sh --bootstrap-server kafka:9092 --list')" test-consumer-group
inside stock "echo acks=all >>$config/producer.properties"
stop stock

run mounted --user 1001:0 -v ./config:/bitnami/kafka/config:ro
started mounted
is "$(inside mounted "cat $config/consumer.properties")" group.id=mounted
inside mounted "grep -q compression.type $config/producer.properties"
stop mounted
