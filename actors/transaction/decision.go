package transaction

import "chronik/protocol/kafka"

// Decision is the stored outcome of a transaction, for a repair of its markers.
type Decision struct {
	Producer         kafka.ProducerID
	Epoch            kafka.ProducerEpoch // of its markers
	Commit           bool
	Started, Decided kafka.Timestamp

	parts map[part]bool
}

// ParseDecision reads a record of TopicName. ok is false if it decides no transaction.
func ParseDecision(key, value []byte) (d Decision, ok bool, err error) {
	_, f, err := decode(key, value)
	if f == nil || !f.state.prepared() {
		return d, false, err
	}
	return Decision{Producer: f.producer, Epoch: f.epoch, Commit: f.state == prepareCommit,
		Started: kafka.Timestamp(f.started), Decided: kafka.Timestamp(f.updated), parts: f.parts}, true, nil
}

// Includes reports whether a partition gets a marker of the transaction.
func (d Decision) Includes(topic string, index int32) bool { return d.parts[part{topic, index}] }
