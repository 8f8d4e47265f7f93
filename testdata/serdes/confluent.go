package main

import (
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
)

func confluent(r request) record {
	conf := schemaregistry.NewConfig(strings.Join(r.URLs, ","))
	conf.RetriesWaitMs = 10
	if r.CA != "" {
		conf.SslCaLocation, conf.BasicAuthCredentialsSource, conf.BasicAuthUserInfo = r.CA, "USER_INFO", r.User+":"+r.Password
	}
	client, message := must(schemaregistry.NewClient(conf)), r.message()
	if r.Payload != nil {
		var headers []kafka.Header
		if r.Header != nil {
			headers = []kafka.Header{{Key: "__value_schema_id", Value: r.Header}}
		}
		check(deserializer(client, r.Format).DeserializeWithHeadersInto(r.Topic, headers, r.Payload, message))
		return decoded(message)
	}
	s, base := serializer(client, r.Format)
	if r.Format != "PROTOBUF" { // a schema derived from a struct would have no references
		must(client.Register(r.RefSubject, schemaregistry.SchemaInfo{SchemaType: r.Format, Schema: r.RefSchema}, false))
		must(client.Register(r.Topic+"-value", schemaregistry.SchemaInfo{SchemaType: r.Format, Schema: r.Schema,
			References: []schemaregistry.Reference{{Name: r.RefName, Subject: r.RefSubject, Version: 1}}}, false))
		base.Conf.AutoRegisterSchemas, base.Conf.UseLatestVersion = false, true
	}
	if !r.UseHeader {
		return record{Payload: must(s.Serialize(r.Topic, message))}
	}
	base.SchemaIDSerializer = serde.HeaderSchemaIDSerializer
	headers, payload, err := s.SerializeWithHeaders(r.Topic, message)
	check(err)
	return record{Payload: payload, Header: headers[0].Value}
}

func serializer(client schemaregistry.Client, format string) (serde.Serializer, *serde.BaseSerializer) {
	switch format {
	case "AVRO":
		s := must(avrov2.NewSerializer(client, serde.ValueSerde, avrov2.NewSerializerConfig()))
		return s, &s.BaseSerializer
	case "JSON":
		s := must(jsonschema.NewSerializer(client, serde.ValueSerde, jsonschema.NewSerializerConfig()))
		return s, &s.BaseSerializer
	}
	s := must(protobuf.NewSerializer(client, serde.ValueSerde, protobuf.NewSerializerConfig()))
	return s, &s.BaseSerializer
}

func deserializer(client schemaregistry.Client, format string) serde.Deserializer {
	switch format {
	case "AVRO":
		return must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	case "JSON":
		conf := jsonschema.NewDeserializerConfig()
		conf.EnableValidation = true
		return must(jsonschema.NewDeserializer(client, serde.ValueSerde, conf))
	}
	return must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
}
