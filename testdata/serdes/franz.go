package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"os"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/santhosh-tekuri/jsonschema/v5"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

// franz uses franz-go's registry client and framing. It has no codecs, so these are built from what the registry returns.
func franz(r request) record {
	opts := []sr.ClientOpt{sr.URLs(r.URLs...)}
	if r.CA != "" {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(must(os.ReadFile(r.CA)))
		opts = append(opts, sr.DialTLSConfig(&tls.Config{RootCAs: roots}), sr.BasicAuth(r.User, r.Password))
	}
	client := must(sr.NewClient(opts...))
	if r.Payload != nil {
		return decoded(franzRead(context.Background(), client, r))
	}
	return franzWrite(context.Background(), client, r)
}

func franzWrite(ctx context.Context, client *sr.Client, r request) record {
	var format sr.SchemaType
	check(format.UnmarshalText([]byte(r.Format)))
	ref := must(client.CreateSchema(ctx, r.RefSubject, sr.Schema{Type: format, Schema: r.RefSchema}))
	s := must(client.CreateSchema(ctx, r.Topic+"-value", sr.Schema{Type: format, Schema: r.Schema,
		References: []sr.SchemaReference{{Name: r.RefName, Subject: ref.Subject, Version: ref.Version}}}))
	var index []int
	encode := json.Marshal
	switch format {
	case sr.TypeAvro:
		encode = func(v any) ([]byte, error) { return avro.Marshal(parseAvro(s.Schema, ref.Schema), v) }
	case sr.TypeProtobuf:
		index = []int{r.message().(proto.Message).ProtoReflect().Descriptor().Index()}
		encode = func(v any) ([]byte, error) { return proto.Marshal(v.(proto.Message)) }
	}
	if r.UseHeader {
		return record{Payload: must(encode(r.message())), Header: must(new(sr.ConfluentHeader).AppendEncodeGUID(nil, s.GUID, index))}
	}
	var serde sr.Serde
	serde.Register(s.ID, r.message(), sr.EncodeFn(encode), sr.Index(index...))
	return record{Payload: must(serde.Encode(r.message()))}
}

func franzRead(ctx context.Context, client *sr.Client, r request) any {
	var framing sr.ConfluentHeader
	id, guid, payload, err := framing.DecodeIDOrGUID(append(r.Header, r.Payload...))
	check(err)
	var s sr.Schema
	if guid != "" {
		s = must(client.SchemaByGUID(ctx, guid)).Schema
	} else {
		s = must(client.SchemaByID(ctx, id))
	}
	link := s.References[0]
	ref := must(client.SchemaByVersion(ctx, link.Subject, link.Version)).Schema
	var value any
	switch s.Type {
	case sr.TypeAvro:
		check(avro.Unmarshal(parseAvro(s, ref), payload, &value))
	case sr.TypeJSON:
		c := jsonschema.NewCompiler()
		check(c.AddResource(link.Name, strings.NewReader(ref.Schema)))
		check(c.AddResource("root", strings.NewReader(s.Schema)))
		check(json.Unmarshal(payload, &value))
		check(must(c.Compile("root")).Validate(value))
	case sr.TypeProtobuf:
		index, payload, err := framing.DecodeIndex(payload, 1)
		check(err)
		sources := protocompile.SourceAccessorFromMap(map[string]string{"root": s.Schema, link.Name: ref.Schema})
		c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})}
		m := dynamicpb.NewMessage(must(c.Compile(ctx, "root"))[0].Messages().Get(index[0]))
		check(proto.Unmarshal(payload, m))
		value = m
	}
	return value
}

func parseAvro(s, ref sr.Schema) avro.Schema {
	var names avro.SchemaCache
	must(avro.ParseWithCache(ref.Schema, "", &names))
	return must(avro.ParseWithCache(s.Schema, "", &names))
}
