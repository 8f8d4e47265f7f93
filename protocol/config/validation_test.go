package config

import "testing"

func TestValidationConfigs(t *testing.T) {
	got, err := EffectiveTopic(map[string]string{ValidateKeys: "false", ValidateValues: "True", ValidationContext: ".eu",
		KeyStrategy: strategyPackage + "RecordNameStrategy", ValueStrategy: "TopicRecordNameStrategy",
		ValidationLevel: "payload", ValidationMode: "report"}, Default())
	want := Validation{[2]bool{false, true}, [2]SubjectStrategy{RecordNameStrategy, TopicRecordNameStrategy}, true, true, ":.eu:"}
	if err != nil || got.Validation != want {
		t.Errorf("got %+v, %v", got.Validation, err)
	}
	for name, value := range map[string]string{ValidationLevel: "payload", KeyStrategy: "com.example.Own", ValidationContext: "a:b"} {
		if ValidateTopic(map[string]string{name: value}, Default()) == nil {
			t.Errorf("%s=%s is accepted", name, value)
		}
	}
}
