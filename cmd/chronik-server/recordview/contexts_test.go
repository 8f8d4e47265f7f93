package recordview

import "testing"

func TestSpellingsOfAContext(t *testing.T) {
	for name, want := range map[string]string{".": "", "default": "", ".default": ":.default:", "c": ":.c:"} {
		got, err := NewDecoder(nil, Options{Context: name}).ContextOf(t.Context(), "t", ValuePart, 1)
		if got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", name, got, err, want)
		}
	}
}
