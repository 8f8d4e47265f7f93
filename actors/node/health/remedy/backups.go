package remedy

// Remedies for restore points.
var (
	CreateBackup = Safe{
		Name:    "create-backup",
		Command: "backup create",
		When:    "The newest restore point is late or partial.",
	}
	CreateFullBackup = Safe{
		Name:    "create-full-backup",
		Command: "backup create --full",
		When:    "A restore point is corrupt, so the next must share nothing with it.",
	}
	VerifyBackup = Safe{
		Name:    "verify-backup",
		Command: "backup verify {ID}",
		When:    "A restore point has failed verification, or could not be verified.",
	}
	DeleteBackup = Lossy{
		Name:    "delete-backup",
		Command: "backup delete {ID...}",
		When:    "A restore point is corrupt, misdated or without a manifest.",
		GivesUp: "records that only this point has",
	}
)

var backupRows = []Entry{CreateBackup, CreateFullBackup, VerifyBackup, DeleteBackup}
