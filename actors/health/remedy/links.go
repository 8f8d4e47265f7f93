package remedy

// Remedies for cluster links.
var (
	ResumeLink = Safe{
		Name:    "resume-link",
		Command: "link resume {LINK}",
		When:    "A link is paused, or a mirror has stopped.",
	}
)

var linkRows = []Entry{ResumeLink}
