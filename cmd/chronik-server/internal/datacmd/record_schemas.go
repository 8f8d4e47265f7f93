package datacmd

import (
	"bytes"
	"encoding/json"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaclient"
)

// recordSchemas encode the input of produce. Either may be nil.
type recordSchemas struct{ key, value *recordview.Encoder }

func newRecordSchemas(r *command.Run) (s recordSchemas, err error) {
	line, value := r.CLI, r.CLI.String("value-schema")
	switch {
	case line.Bool("schema") && line.IsSet("value-schema"):
		return s, term.Usage("--schema cannot be combined with --value-schema")
	case line.IsSet("key-schema") && !line.IsSet("key") && !line.IsSet("key-separator") && !line.Bool("json"):
		return s, term.Usage("--key-schema requires --key, --key-separator or --json")
	case line.Bool("schema"):
		value = line.Args().First() + "-value"
	case line.IsSet("schema-context") && value == "" && !line.IsSet("key-schema"):
		return s, term.Usage("--schema-context requires --schema, --value-schema or --key-schema")
	case r.NamesRegistry() && value == "" && !line.IsSet("key-schema"):
		return s, term.Usage("--registry requires --schema, --value-schema or --key-schema")
	}
	s.key, err = newEncoder(r, recordview.KeyPart, line.String("key-schema"))
	if err == nil {
		s.value, err = newEncoder(r, recordview.ValuePart, value)
	}
	return s, err
}

func newEncoder(r *command.Run, p recordview.Part, subject string) (*recordview.Encoder, error) {
	part := p.String()
	if subject == "" && (r.CLI.IsSet(part+"-schema") || r.CLI.IsSet(part+"-message")) {
		return nil, term.Usage("specify a subject with --%s-schema", part)
	} else if subject == "" {
		return nil, nil
	}
	subject, version, err := schemaclient.ParseSubjectVersion(subject)
	if err != nil {
		return nil, term.Usage("--%s-schema: %v", part, err)
	}
	registry, err := r.Registry()
	if err != nil {
		return nil, err
	}
	reader := recordview.NewDecoder(registry, r.DecoderOptions(registry, ""))
	return reader.EncoderFor(r.Ctx, r.CLI.Args().First(), p, subject, version, r.CLI.String(part+"-message"))
}

// cut splits a line into key and value. If keys have a schema, separators inside the key's JSON are skipped.
func (s recordSchemas) cut(line, separator []byte) (key, value []byte, found bool) {
	end := 0
	if s.key != nil {
		if d := json.NewDecoder(bytes.NewReader(line)); d.Decode(new(json.RawMessage)) == nil {
			end = int(d.InputOffset())
		}
	}
	key, value, found = bytes.Cut(line[end:], separator)
	return line[:end+len(key)], value, found
}

func (s recordSchemas) encode(r *admin.Record) error {
	return recordview.EncodeRecord(r, s.key, s.value)
}
