package config

// DeliveryDelay is the topic config that makes consumers wait for each batch.
const DeliveryDelay = "delivery.delay.ms"

const maxDeliveryDelay = 366 * 24 * 60 * 60 * 1000

// DelayOf returns the delivery delay of a topic with these overrides, in milliseconds. It has no broker default.
func DelayOf(overrides map[string]string) int64 {
	text, set := overrides[DeliveryDelay]
	if !set {
		return 0
	}
	v, err := findTopic(DeliveryDelay).accept(text)
	if err != nil {
		return 0
	}
	return v.num
}

// fitDelay adjusts a delayed topic's configs. It forces LogAppendTime. If the topic uses the default retention, and that
// has dropped to the delay or below since validation, it adds the delay, so that retention starts when a record becomes
// readable.
func (t *Topic) fitDelay(overrides map[string]string) {
	if t.DelayMs == 0 {
		return
	}
	t.TimestampType = "LogAppendTime"
	if _, own := overrides["retention.ms"]; !own && t.RetentionMs >= 0 && t.RetentionMs <= t.DelayMs {
		t.RetentionMs += t.DelayMs
	}
}

// checkDelay refuses configs that contradict the delivery delay.
func (t *Topic) checkDelay(overrides map[string]string, b *Broker) error {
	retention := b.TopicDefaults.RetentionMs
	if _, own := overrides["retention.ms"]; own {
		retention = t.RetentionMs
	}
	switch {
	case t.DelayMs == 0:
	case t.Delete && retention >= 0 && retention <= t.DelayMs:
		return refuse("retention.ms", "retention.ms (%d) would delete records before %s (%d) lets consumers read them; "+
			"set a longer retention.ms", retention, DeliveryDelay, t.DelayMs)
	case overrides["message.timestamp.type"] == "CreateTime":
		return refuse("message.timestamp.type", "%s needs the append time in each batch; remove message.timestamp.type=CreateTime",
			DeliveryDelay)
	}
	return nil
}
