package protocol

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResponseDecoder decodes another broker's responses at bounded cost. The zero value is ready for one goroutine.
type ResponseDecoder struct {
	layouts map[[2]int16]*layout // by API key and version
}

// Decode fills resp, whose version must be set, unless that would take more than budget bytes. Its byte fields point
// into payload.
func (d *ResponseDecoder) Decode(payload []byte, correlation int32, resp kmsg.Response, budget int64) error {
	key, version := resp.Key(), resp.GetVersion()
	request := layoutOf(key, version)
	if request == nil {
		return fmt.Errorf("%w: %s version %d", ErrUnsupportedVersion, Name(key), version)
	}
	if len(payload) < 4 || int32(binary.BigEndian.Uint32(payload)) != correlation {
		return fmt.Errorf("the %s response has a wrong correlation id", Name(key))
	}
	l := d.layouts[[2]int16{key, version}]
	if l == nil {
		if d.layouts == nil {
			d.layouts = map[[2]int16]*layout{}
		}
		l = buildLayout(responseFields[key], version, request.flexible)
		d.layouts[[2]int16{key, version}] = l
	}
	c := checker{b: payload, at: 4, budget: budget, flexible: l.flexible, response: true}
	header := !l.flexible || key == kmsg.ApiVersions.Int16() || c.tags(&layout{})
	body := payload[c.at:]
	if !header || !c.structure(l) {
		return fmt.Errorf("malformed %s v%d response: %s at byte %d", Name(key), version,
			strings.ReplaceAll(c.reason, "request", "response"), c.at)
	}
	return resp.ReadFrom(body)
}
