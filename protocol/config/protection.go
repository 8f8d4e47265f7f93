package config

import "fmt"

// DeletedTopicRetention is the setting that makes the deletion of a topic reversible.
const DeletedTopicRetention = "deleted.topic.retention.ms"

// NewPartitionsFromStart is the setting that keeps groups from skipping the first records of added partitions.
const NewPartitionsFromStart = "offsets.new.partitions.from.start"

// DeletionProtection is the topic config that makes DeleteTopics and DeleteRecords fail.
const DeletionProtection = "deletion.protection"

// CheckDeletable returns an error if a topic with these overrides is protected.
func CheckDeletable(topic string, overrides map[string]string) error {
	var t Topic
	_ = t.override(overrides) // an invalid config does not affect the others
	if !t.Protected {
		return nil
	}
	return fmt.Errorf("topic %q has %s=true; set it to false first", topic, DeletionProtection)
}

func (t *Topic) dropsTieredData() bool { return !t.Tier.Enabled && t.Tier.DeleteOnDisable }
