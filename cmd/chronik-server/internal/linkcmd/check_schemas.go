package linkcmd

import (
	"context"
	"fmt"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// checkSchemas adds findings for source schemas whose id or version this cluster's registry uses for a different schema.
func checkSchemas(r *command.Run, k *admin.LinkCheck, source *admin.Client) {
	if err := compareSchemas(r, k, source); err != nil {
		k.Add(admin.Warning, "schema ids could not be compared", "this command itself must read both registries", err.Error())
	}
}

func compareSchemas(r *command.Run, k *admin.LinkCheck, source *admin.Client) error {
	ours, theirs := r.Client.Schemas.Registry().WithTimeout(r.Timeout), source.Schemas.Registry().WithTimeout(r.Timeout)
	local, err := ours.Subjects(r.Ctx, "", true)
	if err != nil || len(local) == 0 {
		return err
	}
	if namesCluster(r, registryFlag) {
		if theirs, _, err = r.OutsideRegistry(registryFlag); err != nil {
			return err
		}
	} else if !k.Chronik {
		k.Add(admin.Warning, "subjects of this cluster's registry, whose ids may mean other schemas in the source's records",
			"if the source has a registry, add --source-registry to compare them", local...)
		return nil
	}
	job := schemaclient.Import{From: theirs, To: ours, DryRun: true, NoConfigs: true}
	report, err := job.Run(r.Ctx)
	if schemaclient.Is(err, schemaapi.RouteNotFound) && !namesCluster(r, registryFlag) { // a release without a registry
		return nil
	}
	if err == nil && k.Chronik && len(report.Failures) > 0 {
		job.Vacated, err = findMovable(r, k, job, report.Failures)
		if len(job.Vacated) > 0 {
			report, err = job.Run(r.Ctx)
		}
	}
	for _, f := range report.Failures {
		why, _, _ := strings.Cut(f.Error, "; ") // the rest is advice for `schema import`
		item := fmt.Sprintf("%q: %s", f.Subject, why)
		if f.Version != 0 {
			item = fmt.Sprintf("version %d of %s", f.Version, item)
		}
		if f.Version != 0 || f.Unlisted {
			k.Add(admin.Critical, "schemas that would not be copied",
				"keep both schemas of a conflict, since records may need them, and create the link on a cluster with an empty registry; "+
					"check the link's rights for one that cannot be read", item)
		}
	}
	return err
}

// findMovable returns the conflicting local versions that the link would move to another subject, and adds a warning for each.
func findMovable(r *command.Run, k *admin.LinkCheck, job schemaclient.Import, failures []schemaclient.Failure,
) (map[schemaapi.SubjectVersion]bool, error) {
	follows, err := followedSubjects(r, k)
	if err != nil {
		return nil, err
	}
	movable, tried := map[schemaapi.SubjectVersion]bool{}, map[string]bool{}
	for _, f := range failures {
		if f.Version == 0 || tried[f.Subject] || !follows(f.Subject) {
			continue
		}
		tried[f.Subject] = true
		versions, _ := job.Movable(r.Ctx, f.Subject) // otherwise, the failure stays critical
		for _, s := range versions {
			movable[schemaapi.SubjectVersion{Subject: f.Subject, Version: s.Version}] = true
			k.Add(admin.Warning, "schema versions here that the link would move to another subject, to make room for the source's",
				"keep that subject while records use their ids", fmt.Sprintf("version %d of %q", s.Version, f.Subject))
		}
	}
	return movable, nil
}

// followedSubjects returns a predicate for the subjects that would follow the source: those of the topics to be mirrored
// and, on a former primary or a cluster with no topics of its own, those without a topic.
func followedSubjects(r *command.Run, k *admin.LinkCheck) (func(subject string) bool, error) {
	topics, err := command.Query(r, func(ctx context.Context) ([]admin.Topic, error) { return r.Client.Topics.List(ctx, false) })
	own := map[string]bool{}
	mirrored := map[string]bool{}
	formerPrimary := false
	for _, t := range topics {
		own[t.Name] = true
	}
	for _, t := range k.Topics {
		if t.Problem == "" {
			delete(own, t.Name)
			mirrored[t.Name] = true
		}
		formerPrimary = formerPrimary || t.Demoted
	}
	return func(subject string) bool {
		topic := schemaapi.TopicOf(subject)
		if own[topic] {
			return false
		}
		return mirrored[topic] || formerPrimary || len(own) == 0
	}, err
}
