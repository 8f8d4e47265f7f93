package remedy

// Remedies for the object store.
var (
	TakeOverStore = Safe{
		Name:    "take-over-store",
		Command: "cluster take-over-store",
		When:    "The prefix is fenced, and this copy of the cluster is the one to continue.",
	}
	DetachStore = Safe{
		Name:    "detach-store",
		Command: "cluster detach-store",
		When:    "The prefix is fenced, and another copy of the cluster continues.",
	}
	PutObjectBack = Safe{
		Name:   "put-object-back",
		Action: "put {OBJECT} back from an older version or a copy of the bucket",
		When:   "An object is corrupt or missing.",
	}
	DeleteObject = Lossy{
		Name:    "delete-object",
		Action:  "delete the object {OBJECT} from the store",
		When:    "An object is not part of its partition's log.",
		GivesUp: "the records in the object",
	}
	DeleteObjects = Lossy{
		Name:    "delete-objects",
		Action:  "delete the directory {DIR} from the store",
		When:    "No partition or restore point needs any object of a directory.",
		GivesUp: "the records in its objects",
	}
	CopyMirrorAgain = Lossy{
		Name:    "copy-mirror-again",
		Command: "topic delete {TOPIC}",
		When:    "A mirror has stopped, differs from its source, or has lost a tiered object.",
		GivesUp: "the records that the source no longer has",
	}
	StopUploads = Lossy{
		Name: "stop-uploads",
		Command: "topic alter {TOPIC} --config remote.log.copy.disable=true --config local.retention.ms=-2 " +
			"--config local.retention.bytes=-2",
		When:    "A surviving replica cannot search the store for the records that it lacks.",
		GivesUp: "the offsets of those records; their objects are kept",
	}
	DisableTiering = Lossy{
		Name:    "disable-tiering",
		Command: "topic alter {TOPIC} --config remote.storage.enable=false --config remote.log.delete.on.disable=true",
		When:    "A surviving replica cannot adopt tiered records, below feature level 4.",
		GivesUp: "the topic's records that only the store has",
	}
)

var storeRows = []Entry{TakeOverStore, DetachStore, PutObjectBack, DeleteObject, DeleteObjects, CopyMirrorAgain,
	StopUploads, DisableTiering}
