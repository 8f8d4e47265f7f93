package linksync

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// surplus maps the subjects of mirrors to a description of versions or configs that exist only here, as after a drill. An
// import does not remove them.
type surplus map[string]string

// update refreshes the entries after an import. A visited subject that cannot be read keeps its entry.
func (u surplus) update(ctx context.Context, job schemaclient.Import, visited, live []string, theirs, ours catalog,
	mirrored func(string) bool) {
	maps.DeleteFunc(u, func(subject, _ string) bool { return theirs[subject] == 0 || !mirrored(subject) })
	for _, subject := range live {
		if theirs[subject] == 0 && mirrored(subject) {
			u[subject] = "all versions"
		}
	}
	for _, subject := range visited {
		if !mirrored(subject) {
			continue
		}
		switch extra, err := onlyHere(ctx, job, subject, theirs[subject] != ours[subject]); {
		case err != nil:
		case extra == "":
			delete(u, subject)
		default:
			u[subject] = extra
		}
	}
}

// onlyHere describes the first thing that the source's subject lacks, or returns "".
func onlyHere(ctx context.Context, job schemaclient.Import, subject string, versionsDiffer bool) (string, error) {
	if versionsDiffer {
		here, err := job.To.Versions(ctx, subject, false)
		if err != nil {
			return "", err
		}
		there, err := job.From.Versions(ctx, subject, true)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(here, func(n int32) bool { return !slices.Contains(there, n) }); i >= 0 {
			return fmt.Sprint("version ", here[i]), nil
		}
	}
	here, err := job.To.OwnConfig(ctx, subject)
	if err != nil || here == (schemaapi.Config{}) {
		return "", err
	}
	there, err := job.From.OwnConfig(ctx, subject)
	if err != nil || there != (schemaapi.Config{}) {
		return "", err
	}
	return "its config", nil
}

func (u surplus) details() (lines []string) {
	for subject, extra := range u {
		lines = append(lines, fmt.Sprintf("%q (%s)", subject, extra))
	}
	return lines
}
