//go:build e2e

package admin

import (
	"errors"
	"fmt"
	"testing"
)

func TestParseExportedRecord(t *testing.T) {
	const line = `{"offset":4,"timestamp":3,"key":{"base64":"AP8="},"value":null,"transaction":%q,` +
		`"above_high_watermark":true}`
	r, err := ParseRecord(fmt.Appendf(nil, line, "committed"), false, false)
	if err != nil || string(r.Key) != "\x00\xff" || r.Value != nil || *r.Timestamp != 3 {
		t.Errorf("got %+v, %v", r, err)
	}
	for _, outcome := range []string{"aborted", "open"} {
		if _, err := ParseRecord(fmt.Appendf(nil, line, outcome), false, false); !errors.Is(err, ErrInvalid) {
			t.Errorf("a record of an %s transaction: %v", outcome, err)
		}
	}
}
