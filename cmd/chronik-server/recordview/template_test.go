package recordview

import (
	"errors"
	"testing"

	"chronik/cmd/chronik-server/admin"
)

const everyVerb = `%t/%p@%o %d %k:%K %s:%S %h %{value.a + "}"} 5%%\t\xff\n`

func render(template string) (out string, err error) {
	segments, err := ParseTemplate(template)
	for _, s := range segments {
		out += s.Literal
		if s.Field != nil && err == nil {
			text, _ := s.Field(plainView(`{"a": "b"}`))
			out += text
		}
	}
	return out, err
}

func TestTemplate(t *testing.T) {
	if got, err := render(everyVerb); got != "t/2@7 86400000 042:3 {\"a\": \"b\"}:10 n=5 b} 5%\t\xff\n" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for _, template := range []string{"", "{{.value}}", "%", "%z", "%{key", "%{}", "%v{hex}", `%v\q`, `%v\`} {
		if _, err := render(template); !errors.Is(err, admin.ErrInvalid) {
			t.Errorf("%q: %v", template, err)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	f.Add(everyVerb)
	f.Fuzz(func(t *testing.T, template string) {
		if _, err := render(template); err != nil && !errors.Is(err, admin.ErrInvalid) {
			t.Error(err)
		}
	})
}
