"""Confluent's Python serializers. Answers the requests of cmd/internal/e2e/clients/serializer_test.go, one JSON line each."""
import base64
import functools
import json
import sys
import traceback

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

HEADER = "__value_schema_id"


@functools.cache
def connect(urls, ca, user, password):
    conf = {"url": urls, "retries.wait.ms": 1}  # every request retries a dead node before the next one
    if ca:
        conf |= {"ssl.ca.location": ca, "basic.auth.user.info": f"{user}:{password}"}
    return SchemaRegistryClient(conf)


def message_class(r):
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(r["Descriptors"]))
    return message_factory.GetMessages(files.file)["shop.Order"]


def serialize(client, r):
    conf = {"schema.id.serializer": header_schema_id_serializer} if r["UseHeader"] else {}
    value = r["Value"]
    if r["Format"] == "PROTOBUF":
        value = json_format.ParseDict(value, message_class(r)())
        serializer = ProtobufSerializer(type(value), client, conf)
    else:
        client.register_schema(r["RefSubject"], Schema(r["RefSchema"], r["Format"]))
        schema = Schema(r["Schema"], r["Format"], [SchemaReference(r["RefName"], r["RefSubject"], 1)])
        kind = AvroSerializer if r["Format"] == "AVRO" else JSONSerializer
        serializer = kind(schema_registry_client=client, schema_str=schema, conf=conf)
    context = SerializationContext(r["Topic"], MessageField.VALUE, {})
    parts = {"Payload": serializer(value, context), "Header": context.headers.get(HEADER)}
    return {name: base64.b64encode(part).decode() for name, part in parts.items() if part}


def deserialize(client, r):
    headers = {HEADER: base64.b64decode(r["Header"])} if r["Header"] else {}
    record = base64.b64decode(r["Payload"]), SerializationContext(r["Topic"], MessageField.VALUE, headers)
    if r["Format"] == "PROTOBUF":
        value = json_format.MessageToDict(ProtobufDeserializer(message_class(r), schema_registry_client=client)(*record))
    elif r["Format"] == "AVRO":
        value = AvroDeserializer(client)(*record)
    else:
        value = JSONDeserializer(None, schema_registry_client=client)(*record)
    return {"Value": value}


for line in sys.stdin:
    request = json.loads(line)
    try:
        registry = connect(",".join(request["URLs"]), request["CA"], request["User"], request["Password"])
        registry.clear_caches()
        answer = (deserialize if request["Payload"] else serialize)(registry, request)
    except Exception:
        answer = {"Error": traceback.format_exc(-4)}
    print(json.dumps(answer), flush=True)
