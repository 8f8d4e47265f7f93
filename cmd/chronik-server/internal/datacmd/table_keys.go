package datacmd

import (
	"encoding/base64"
	"encoding/csv"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/textfile"
)

const maxKeysFile = 16 << 20

var keyFormats = map[string]func(string) ([]byte, error){
	"text": func(s string) ([]byte, error) {
		if !utf8.ValidString(s) || strings.Contains(s, "\x00") {
			return nil, errors.New("use UTF-8, or --key-format hex for binary keys")
		}
		return []byte(s), nil
	},
	"hex": func(s string) ([]byte, error) {
		return hex.DecodeString(strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(s, " ", "")), "0x"))
	},
	"base64": func(s string) ([]byte, error) { return base64.RawStdEncoding.DecodeString(strings.TrimRight(s, "=")) },
}

// keyList holds the keys to erase. Messages identify a key by its option or file line, so that the key never ends up in a log.
type keyList struct {
	format  string
	keys    [][]byte
	sources []string
}

func (l *keyList) add(text, source string) error {
	decode := keyFormats[l.format]
	if decode == nil {
		return term.Usage("invalid --key-format %q; use text, hex or base64", l.format)
	}
	key, err := decode(text)
	switch {
	case err != nil:
		return term.Usage("%s is not valid %s: %v", source, l.format, err)
	case text == "": // as from an unset variable
		return term.Usage("%s is empty; to erase the empty key, use --key-format hex --key 0x", source)
	case len(l.keys) == admincall.MaxEraseKeys:
		return term.Usage("there are more than %d keys; erase them in several runs", admincall.MaxEraseKeys)
	}
	l.keys, l.sources = append(l.keys, key), append(l.sources, source)
	return nil
}

// addFile reads one key from each line that is not blank. The path "-" is standard input.
func (l *keyList) addFile(path string) (err error) {
	in := os.Stdin
	if path != "-" {
		if in, err = os.Open(path); err != nil {
			return err
		}
		defer func() { _ = in.Close() }()
	}
	data, err := io.ReadAll(io.LimitReader(in, maxKeysFile+1))
	if err != nil {
		return err
	}
	if len(data) > maxKeysFile {
		return term.Usage("%s has more than %d MiB; split it", path, maxKeysFile>>20)
	}
	before := len(l.keys)
	for i, line := range textfile.Lines(data) {
		if key := unquoteCell(strings.TrimSpace(line)); key != "" {
			if err := l.add(key, fmt.Sprintf("line %d of %s", i+1, path)); err != nil {
				return err
			}
		}
	}
	if len(l.keys) == before {
		return term.Usage("%s has no keys; put one on each line", path)
	}
	return nil
}

// unquoteCell removes the CSV quoting that a spreadsheet adds. A JSON string with escapes is left as is, since it matches
// the same key as its content.
func unquoteCell(line string) string {
	if !strings.HasPrefix(line, `"`) || (strings.Contains(line, `\`) && json.Valid([]byte(line))) {
		return line
	}
	if cells, err := csv.NewReader(strings.NewReader(line)).Read(); err == nil && len(cells) == 1 {
		return cells[0]
	}
	return line
}
