package linksync

import (
	"fmt"
	"net/http"
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	schemasPerPage = 200
	maxSchemaPages = 5000
	subjectsAtOnce = 8
)

// catalog maps each subject to a digest of its versions, so that only subjects that differ are imported.
type catalog map[string]uint64

// readCatalog lists schemas in bulk where the registry can. For other subjects it hashes the version numbers with salt,
// since equal numbers in two registries prove nothing.
func readCatalog(t transport, salt uint64, done func(catalog, error)) {
	get(t, "/subjects?deleted=true", func(subjects []string, err error) {
		c := catalog{}
		if err != nil || len(subjects) == 0 {
			done(c, err)
			return
		}
		c.readPages(t, 0, 0, func(err error) {
			if err != nil {
				done(nil, err)
				return
			}
			unlisted := slices.DeleteFunc(subjects, func(s string) bool { return c[s] != 0 })
			forEach(unlisted, subjectsAtOnce, func(subject string, next func(error)) {
				get(t, schemaclient.SubjectPath("/subjects/", subject)+"/versions", func(versions []int32, err error) {
					c[subject] = cluster.Fingerprint(versions) + salt
					if !schemaclient.Is(err, schemaapi.SubjectNotFound, schemaapi.Forbidden) {
						next(err)
						return
					}
					next(nil) // soft-deleted, or for the import to report
				})
			}, func(err error) { done(c, err) })
		})
	})
}

// readPages fills the catalog from the paginated schema listing. If the listing fails or ignores the offset, the catalog is
// left empty, and the caller reads subjects one by one. Only throttling is an error, since that fallback would make it worse.
func (c catalog) readPages(t transport, page int, previous uint64, done func(error)) {
	path := fmt.Sprintf("/schemas?deleted=true&offset=%d&limit=%d", page*schemasPerPage, schemasPerPage)
	get(t, path, func(schemas []schemaapi.Schema, err error) {
		var sum uint64
		for _, s := range schemas {
			digest := cluster.Fingerprint(fmt.Sprintln(s.Subject, s.Version, s.ID, s.Deleted, s.References, s.Text))
			c[s.Subject] += digest
			sum += digest
		}
		switch {
		case schemaclient.Is(err, http.StatusTooManyRequests):
			done(err)
		case err != nil || sum == previous || page == maxSchemaPages:
			clear(c)
			done(nil)
		case len(schemas) == schemasPerPage:
			c.readPages(t, page+1, sum, done)
		default:
			done(nil)
		}
	})
}
