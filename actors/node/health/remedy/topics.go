package remedy

// Remedies for topics and transactions.
var (
	PreviewTrim = Safe{
		Name:    "preview-trim",
		Command: "topic trim {TOPIC} --all --dry-run",
		When:    "A disk is full. It shows how many records a trim would delete.",
	}
	Trim = Lossy{
		Name:    "trim",
		Command: "topic trim {TOPIC} --partition {P} --before-offset {OFFSET}",
		When:    "The live partition cannot read a tiered object, a segment blocks a full disk, or records lack timestamps.",
		GivesUp: "all records before the offset, readable or not",
	}
	TrimAll = Lossy{
		Name:    "trim-all",
		Command: "topic trim {TOPIC} --all",
		When:    "A disk is full. The command counts the records, and asks.",
		GivesUp: "all records of the topic, on all replicas",
	}
	DeleteTopic = Lossy{
		Name:    "delete-topic",
		Command: "topic delete {TOPIC}",
		When:    "Nobody needs a topic that fills a disk, has diverged, or blocks a link or a sweep. The command asks.",
		GivesUp: "the topic, on all replicas",
	}
	RestoreTopic = Safe{
		Name:    "restore-topic",
		Command: "backup restore-topic {TOPIC} --as {NEW-NAME} --at {POINT}",
		When:    "A restore point has records that the live topic lacks.",
	}
	UndoReset = Safe{
		Name:    "undo-reset",
		Command: "group reset {GROUP} --undo",
		When:    "A group's offsets were reset by mistake.",
	}
	AcknowledgeExpired = Safe{
		Name:    "acknowledge-expired",
		Command: "group acknowledge {GROUP}",
		When:    "A loss of unread records is handled, or their group has stopped for good.",
	}
	SetUpRetries = Safe{
		Name:    "set-up-retries",
		Command: "group setup-retries {GROUP}",
		When:    "A share group discards failed records.",
	}
	ResetGroup = Safe{
		Name:    "reset-group",
		Command: "group reset {GROUP} --topic {TOPIC}:{PARTITIONS} --to-time {TIME}",
		When:    "A group's offsets are beyond the end of some partitions.",
	}
	ResetToStart = Safe{
		Name:    "reset-to-start",
		Command: "group reset {GROUP} --topic {TOPIC}:{PARTITIONS} --to-start",
		When:    "Consumers would skip retained records.",
	}
	SetTopicConfig = Safe{
		Name:    "set-topic-config",
		Command: "topic alter {TOPIC} --config {KEY}={VALUE}",
		When:    "A restore or a link has not taken over one of a topic's configs.",
	}
	NameTable = Safe{
		Name:    "name-table",
		Command: "topic alter {TOPIC} --config iceberg.table.name={NAME}",
		When:    "An engine cannot open an Iceberg table whose name has dots or capitals.",
	}
	PublishTables = Safe{
		Name:    "publish-tables",
		Command: "table publish",
		When:    "A restored or copied cluster is to replace the original in the outside catalog. The command asks.",
	}
	ReplaceEntry = Lossy{
		Name:    "replace-catalog-entry",
		Command: "table publish {TOPIC} --replace",
		When:    "The outside catalog has another table of that name, or one that was changed or is unreadable. The command asks.",
		GivesUp: "that entry with its grants and others' changes, but no files",
	}
	FreezeTable = Lossy{
		Name:    "freeze-table",
		Command: "topic alter {TOPIC} --config iceberg.enable=false",
		When:    "An Iceberg table is stalled or cannot keep up, and its topic's retention waits for it.",
		GivesUp: "the rows of records that expire while the table is frozen",
	}
	RepairTable = Lossy{
		Name:    "repair-table",
		Command: "table repair {TOPIC}",
		When:    "Files of an Iceberg table are lost or corrupt. The command shows what is lost, and asks.",
		GivesUp: "the rows of those files whose records the topic no longer has",
	}
	DropTable = Lossy{
		Name:    "drop-table",
		Command: "table drop {TOPIC}",
		When:    "An Iceberg table cannot be repaired. The command asks.",
		GivesUp: "the rows of records that the topic no longer has",
	}
	AbortHanging = Lossy{
		Name:    "abort-hanging",
		Command: "transaction abort --topic {TOPIC} --partition {P} --start-offset {OFFSET}",
		When:    "No coordinator knows an open transaction.",
		GivesUp: "the transaction's records in that partition",
	}
	AbortTransaction = Lossy{
		Name:    "abort-transaction",
		Command: "transaction abort {ID}",
		When:    "A producer leaves its transaction open.",
		GivesUp: "the transaction's uncommitted records",
	}
)

var topicRows = []Entry{PreviewTrim, Trim, TrimAll, DeleteTopic, RestoreTopic, SetTopicConfig,
	NameTable, PublishTables, ReplaceEntry,
	FreezeTable, RepairTable, DropTable, AbortHanging, AbortTransaction, UndoReset, AcknowledgeExpired,
	SetUpRetries, ResetGroup, ResetToStart}
