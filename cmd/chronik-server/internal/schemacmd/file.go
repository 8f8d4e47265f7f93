package schemacmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
	"chronik/protocol/textfile"
)

const fileHelp = "FILE is a schema, the output of `schema get -o json`, or - for standard input."

func fileOptions() []command.Option {
	return []command.Option{
		command.String("type", "avro|protobuf|json", "the file's format, if neither its name nor its content tells"),
		command.Repeated("reference", "NAME=SUBJECT[@N]", "where to find an imported file, a named type or a $ref"),
	}
}

// readFile returns the schema in a file, with fileOptions applied.
func (r run) readFile(name string) (d schema.Definition, err error) {
	var format schema.Type
	if text := r.CLI.String("type"); text != "" {
		if format, err = schema.ParseType(text); err != nil {
			return d, term.Usage("invalid --type %q; use avro, protobuf or json", text)
		}
	}
	data, err := r.readInput(name)
	if err != nil {
		return d, err
	}
	if d, err = ParseFile(name, data, format); err != nil {
		return d, fmt.Errorf("%s: %w", name, err)
	}
	for _, text := range r.Values("reference") {
		ref, err := r.reference(text)
		if err != nil {
			return d, err
		}
		d.References = append(slices.DeleteFunc(d.References, func(old schema.Reference) bool { return old.Name == ref.Name }), ref)
	}
	return d, nil
}

// readInput reads a file, or standard input for "-". On Ctrl-C it returns at once and abandons the blocked read.
func (r run) readInput(name string) (_ []byte, err error) {
	in := os.Stdin
	if name != "-" {
		if in, err = os.Open(name); err != nil {
			return nil, err
		}
		defer func() { _ = in.Close() }()
	}
	var data bytes.Buffer
	done := make(chan error, 1)
	go func() {
		_, err := data.ReadFrom(io.LimitReader(in, schemaapi.MaxRequest+1))
		done <- err
	}()
	select {
	case err := <-done:
		return data.Bytes(), err
	case <-r.Ctx.Done():
		return nil, command.ErrInterrupted
	}
}

// reference parses a --reference value. It resolves "latest" to a version number, which not every registry would do.
func (r run) reference(text string) (ref schema.Reference, err error) {
	name, target, _ := strings.Cut(text, "=")
	ref.Subject, ref.Version, err = schemaclient.ParseSubjectVersion(target)
	if name == "" || err != nil {
		return ref, term.Usage("invalid --reference %q; use NAME=SUBJECT or NAME=SUBJECT@VERSION", text)
	}
	scope, _ := schemaapi.SplitSubject(r.subject)
	s, err := r.registry.Version(r.Ctx, schemaapi.Qualify(scope, ref.Subject), ref.Version, false)
	if err != nil {
		return ref, fmt.Errorf("--reference %s: %w", text, err)
	}
	ref.Name, ref.Version = name, s.Version
	return ref, nil
}

// ParseFile extracts the schema from a file's contents, and detects its format unless format is set.
func ParseFile(name string, data []byte, format schema.Type) (d schema.Definition, err error) {
	extension := strings.ToLower(filepath.Ext(name))
	switch {
	case len(data) > schemaapi.MaxRequest:
		return d, fmt.Errorf("a schema may have at most %s", term.SizeText(schema.MaxSize))
	case extension == ".avdl" || extension == ".avpr" || bytes.HasPrefix(data, []byte("Obj\x01")):
		return d, errors.New("not an Avro schema in JSON; extract one with avro-tools")
	}
	lines := textfile.Lines(data)
	if at := slices.IndexFunc(lines, func(s string) bool { return !utf8.ValidString(s) || strings.Contains(s, "\x00") }); at >= 0 {
		return d, fmt.Errorf("line %d is not UTF-8 text; save the file as UTF-8", at+1)
	}
	text := strings.Join(lines, "\n")
	if strings.TrimSpace(text) == "" {
		return d, errors.New("the file is empty")
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal([]byte(text), &fields) // the registry reports syntax errors
	if fields["schema"] != nil && fields["type"] == nil && fields["$schema"] == nil {
		if json.Unmarshal([]byte(text), &d) != nil || d.Text == "" {
			return d, errors.New(`expected a schema, or a registry's JSON with the schema as a string in "schema"`)
		}
		d.Type, err = schema.ParseType(string(cmp.Or(format, d.Type)))
		return d, err
	}
	byName := map[string]schema.Type{".avsc": schema.Avro, ".avro": schema.Avro, ".proto": schema.Protobuf}
	d.Text, d.Type = text, cmp.Or(format, byName[extension], formatOf(text, fields))
	if d.Type != "" {
		return d, nil
	}
	if bad, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage))); ok {
		return d, fmt.Errorf("line %d: invalid JSON: %w; correct it, or add --type", strings.Count(text[:bad.Offset], "\n")+1, bad)
	}
	return d, term.Usage("it could be Avro or JSON Schema; add --type avro or --type json")
}

// formatOf detects a schema's format from its content. It returns "" if the content is ambiguous.
func formatOf(text string, fields map[string]json.RawMessage) schema.Type {
	kind := strings.Trim(string(fields["type"]), `"`)
	switch {
	case slices.Contains([]string{"record", "enum", "fixed", "map", "int", "long", "float", "double", "bytes"}, kind):
		return schema.Avro
	case slices.Contains([]string{"object", "integer", "number"}, kind),
		slices.ContainsFunc([]string{"$schema", "$ref", "properties", "oneOf", "anyOf", "allOf"},
			func(keyword string) bool { return fields[keyword] != nil }):
		return schema.JSON
	case json.Valid([]byte(text)) && strings.ContainsAny(strings.TrimSpace(text)[:1], `"[`):
		return schema.Avro
	case regexp.MustCompile(`(?m)^\s*(syntax|edition|package|message)\b[^:]`).MatchString(text):
		return schema.Protobuf
	}
	return ""
}
