package schemaapi

import "strings"

// AllContexts as a subject prefix selects every context.
const AllContexts = ":*:"

// SplitSubject splits ":.name:S" into the context ":.name:" and S. The default context is "".
func SplitSubject(subject string) (context, name string) {
	if !strings.HasPrefix(subject, ":.") {
		return "", subject
	}
	if end := strings.IndexByte(subject[1:], ':'); end < 0 {
		context = subject + ":"
	} else {
		context, name = subject[:end+2], subject[end+2:]
	}
	if context == ":.:" {
		context = ""
	}
	return context, name
}

// Qualify returns the full name of a subject that is mentioned within a context, such as by a reference.
func Qualify(context, subject string) string {
	if strings.HasPrefix(subject, ":.") {
		context, subject = SplitSubject(subject)
	}
	return context + subject
}

// TopicOf returns the topic name whose ACLs apply to a subject: its name without context, "-key" or "-value".
func TopicOf(subject string) string {
	_, name := SplitSubject(subject)
	for _, suffix := range [...]string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(name, suffix); ok && topic != "" {
			return topic
		}
	}
	return name
}
