package config

import (
	"maps"
	"testing"
)

func TestRecordedConfig(t *testing.T) {
	t.Parallel()
	type set = map[string]string
	broker := func(static set) *Broker {
		b, err := EffectiveBroker(&Settings{Kafka: static}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	forever := set{"log.retention.hours": "-1"}
	for _, c := range []struct {
		lost, now, want set
		refused         bool
	}{
		{lost: forever, now: forever},
		{now: forever},
		{lost: forever, want: set{"retention.ms": "-1"}},
		{now: set{"log.retention.bytes": "5"}, want: set{"retention.bytes": "-1"}},
		{lost: set{"log.cleanup.policy": "compact"}, want: set{"cleanup.policy": "compact"}},
		{now: set{"log.cleanup.policy": "compact"}, want: set{"cleanup.policy": "delete"}},
		{lost: set{"message.max.bytes": "5"}, want: set{"max.message.bytes": "5"}},
		{lost: set{"message.max.bytes": "5"}, now: set{"message.max.bytes": "6"}},
		{lost: set{"log.cleaner.enable": "false"}, refused: true},
		{lost: set{"offsets.retention.minutes": "99999"}, refused: true},
		{lost: set{"offsets.retention.minutes": "99999"}, now: set{"offsets.retention.minutes": "5"}},
	} {
		r, now := broker(c.lost).Record(), broker(c.now)
		if got, err := r.Overrides(now), r.Check(now); !maps.Equal(got, c.want) || (err != nil) != c.refused {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestRecordedAccessControl(t *testing.T) {
	t.Parallel()
	open := (&Settings{}).Excerpt()
	for _, static := range []map[string]string{
		{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		{"listeners": "SASL_PLAINTEXT://:9092"},
		{"listeners": "SSL://:9092", "listener.name.ssl.ssl.client.auth": "required"},
	} {
		lost, err := EffectiveBroker(&Settings{Kafka: static}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if r := lost.Record(); r.CheckAccess(open, false) == nil || r.CheckAccess(lost.settings.Excerpt(), true) != nil {
			t.Errorf("%v: wrong verdict on %+v", static, r)
		}
	}
	if r := (*Recorded)(nil); r.CheckAccess(open, true) == nil || r.CheckAccess(open, false) != nil {
		t.Error("a point without a record is not judged by its ACLs")
	}
}
