package linksync

import (
	"context"
	"math"
	"net/http"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// idMargin exceeds the schemas that a source can have registered since the last pass.
const idMargin = 100_000

// raiseIDs advances the next schema id by idMargin in every context. Further calls do nothing until the source has answered
// again.
func (s *schemaSync) raiseIDs(done func(Result)) {
	if !s.enabled() || s.raised {
		done(Result{})
		return
	}
	s.worker.stop()
	var err error
	c := &coroutine{}
	c.start(func(ctx context.Context) {
		local := c.client(s.local, false)
		err = endImports(ctx, local)
		if err == nil {
			err = addMargin(ctx, local)
		}
	}, func() {
		s.raised = err == nil
		done(Result{Err: err})
	})
}

// endImports reopens the subjects that an interrupted import has left in mode IMPORT, since no pass will follow.
func endImports(ctx context.Context, registry *schemaclient.Client) error {
	subjects, err := registry.Subjects(ctx, "", true)
	for _, subject := range subjects {
		mode, err := registry.OwnMode(ctx, subject)
		if mode == schemaapi.Import {
			err = registry.DeleteMode(ctx, subject)
		}
		if err != nil {
			return err
		}
	}
	return err
}

func addMargin(ctx context.Context, registry *schemaclient.Client) error {
	var contexts []string
	if err := registry.Do(ctx, http.MethodGet, "/contexts", nil, &contexts); err != nil {
		return err
	}
	prefixes := []string{""}
	for _, name := range contexts {
		if name != "." {
			prefixes = append(prefixes, schemaclient.SubjectPath("/contexts/", name))
		}
	}
	for _, prefix := range prefixes {
		var next schemaapi.NextID
		if err := registry.Do(ctx, http.MethodGet, prefix+"/schemas/next-id", nil, &next); err != nil {
			return err
		}
		next.ID = min(next.ID+idMargin, math.MaxInt32)
		if err := registry.Do(ctx, http.MethodPut, prefix+"/schemas/next-id", next, nil); err != nil {
			return err
		}
	}
	return nil
}
