package sasl

import (
	"reflect"
	"testing"
)

func FuzzJAASFile(f *testing.F) {
	f.Add("/* c */ A{a.B required x=\"\\\\\\\"};\" // c\n y=z; C optional;};\r\nB { };")
	f.Fuzz(func(t *testing.T, text string) {
		sections, _ := ParseJAASFile(text)
		for _, modules := range sections {
			for _, m := range modules {
				if again, err := ParseJAAS(m.Config()); err != nil || !reflect.DeepEqual(m, again) {
					t.Errorf("%+v became %+v, %v", m, again, err)
				}
			}
		}
	})
}
