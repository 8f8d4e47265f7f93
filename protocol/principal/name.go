// Package principal derives the user names of Kafka principals from certificates and from Kerberos names, with
// the mapping rules of Kafka's settings. Regular expressions have RE2's syntax, and so run in linear time.
package principal

import (
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// keywords are the attribute types that Java's X500Principal.getName writes by name.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
	"2.5.4.11": "OU", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// attributeSET is a relative distinguished name. Package asn1 reads types whose name ends in SET as sets.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// DistinguishedName formats a certificate's RawSubject as Kafka does, so that its ACLs keep their meaning.
// pkix.Name.String would reorder the attributes, and does not know DC and UID.
func DistinguishedName(rawSubject []byte) (string, error) {
	var sequence []attributeSET
	if rest, err := asn1.Unmarshal(rawSubject, &sequence); err != nil || len(rest) > 0 {
		return "", errors.New("malformed certificate subject")
	}
	var names []string
	for _, set := range slices.Backward(sequence) {
		var attributes []string
		for _, a := range set {
			attributes = append(attributes, formatAttribute(a.Type.String(), a.Value))
		}
		names = append(names, strings.Join(attributes, "+"))
	}
	return strings.Join(names, ","), nil
}

func formatAttribute(oid string, value asn1.RawValue) string {
	keyword, known := keywords[oid]
	if !known {
		return fmt.Sprintf("%s=#%x", oid, value.FullBytes)
	}
	var text string
	if _, err := asn1.Unmarshal(value.FullBytes, &text); err != nil || value.Tag == asn1.TagNumericString {
		return fmt.Sprintf("%s=#%x", keyword, value.FullBytes)
	}
	out := []byte(keyword + "=")
	lead, trail := len(text)-len(strings.TrimLeft(text, " \r")), len(strings.TrimRight(text, " \r"))
	for i, c := range []byte(text) {
		switch {
		case c == 0:
			out = append(out, `\00`...)
		case i < lead || i >= trail || strings.IndexByte(`,=+<>#;"\`, c) >= 0:
			out = append(out, '\\', c)
		default:
			out = append(out, c)
		}
	}
	return string(out)
}
