"""Prints each record of a topic, with default settings. usage: follow.py kafka-python|librdkafka BOOTSTRAP TOPIC"""
import sys

client, bootstrap, topic = sys.argv[1:]
if client == "kafka-python":
    from kafka import KafkaConsumer

    for record in KafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=topic, auto_offset_reset="earliest"):
        print(record.value.decode(), flush=True)
else:
    from confluent_kafka import Consumer

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        record = consumer.poll()
        print(record.error() or record.value().decode(), flush=True)
