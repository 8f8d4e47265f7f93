// Confluent's JavaScript serializers. Answers the requests of cmd/internal/e2e/clients/serializer_test.go, one JSON line each.
const fs = require('node:fs')
const https = require('node:https')
const readline = require('node:readline')
const sr = require('@confluentinc/schemaregistry')
const pb = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')

const HEADER = '__value_schema_id'
const serializers = { AVRO: sr.AvroSerializer, JSON: sr.JsonSerializer, PROTOBUF: sr.ProtobufSerializer }
const deserializers = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }
const bytes = (text) => Buffer.from(text, 'base64')

function connect(r) {
  const conf = { baseURLs: r.URLs, retriesWaitMs: 1 }
  if (r.CA) {
    conf.createAxiosDefaults = { httpsAgent: new https.Agent({ ca: fs.readFileSync(r.CA), keepAlive: true }) }
    conf.basicAuthCredentials = { credentialsSource: 'USER_INFO', userInfo: `${r.User}:${r.Password}` }
  }
  return new sr.SchemaRegistryClient(conf)
}

function messageType(r) {
  return pb.createFileRegistry(pb.fromBinary(FileDescriptorSetSchema, bytes(r.Descriptors))).getMessage('shop.Order')
}

async function serialize(client, r) {
  const conf = r.UseHeader ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {}
  let value = r.Value
  if (r.Format === 'PROTOBUF') {
    const type = messageType(r)
    value = pb.fromJson(type, value)
    conf.registry = pb.createMutableRegistry(type)
    conf.autoRegisterSchemas = true
  } else {
    await client.register(r.RefSubject, { schemaType: r.Format, schema: r.RefSchema })
    const references = [{ name: r.RefName, subject: r.RefSubject, version: 1 }]
    await client.register(`${r.Topic}-value`, { schemaType: r.Format, schema: r.Schema, references })
    conf.useLatestVersion = conf.validate = true
  }
  const headers = {}
  const payload = await new serializers[r.Format](client, sr.SerdeType.VALUE, conf).serialize(r.Topic, value, headers)
  return { Payload: payload.toString('base64'), Header: headers[HEADER]?.toString('base64') }
}

async function deserialize(client, r) {
  const deserializer = new deserializers[r.Format](client, sr.SerdeType.VALUE, { validate: true })
  const value = await deserializer.deserialize(r.Topic, bytes(r.Payload), r.Header ? { [HEADER]: bytes(r.Header) } : {})
  return { Value: r.Format === 'PROTOBUF' ? pb.toJson(messageType(r), value) : value }
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const r = JSON.parse(line)
    const answer = await (r.Payload ? deserialize : serialize)(connect(r), r).catch((e) => ({ Error: e.stack }))
    console.log(JSON.stringify(answer))
  }
}

main()
