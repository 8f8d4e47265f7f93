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
)

var storeRows = []Entry{TakeOverStore, DetachStore, PutObjectBack, DeleteObject, DeleteObjects}
