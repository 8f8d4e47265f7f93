package iceberg

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// rewritingCatalog replaces a text in the responses of a catalog.
type rewritingCatalog struct {
	Catalog
	from, to string
}

func (c rewritingCatalog) Do(method, path string, body []byte) (int, []byte, error) {
	status, response, err := c.Catalog.Do(method, path, body)
	return status, []byte(strings.ReplaceAll(string(response), c.from, c.to)), err
}

func TestPublishIgnoresTheCaseOfNames(t *testing.T) {
	f := newFixture(t, 1)
	c := &fakeCatalog{fixture: f}
	publish := func(from, to string) error {
		e := c.entry()
		e.Catalog = rewritingCatalog{c, from, to}
		return f.table.Publish(e)
	}
	s := testSchema(Int)
	evolve := func() {
		id := s.LastID() + 1
		s.Fields = append(s.Fields, Field{ID: id, Name: fmt.Sprint("orderId", id),
			Type: Type{Kind: Struct, Fields: []Field{{ID: id + 1, Name: "orderId", Type: Type{Kind: String}}}}})
		f.commit(Change{Schema: new(s), Append: []DataFile{f.file(1, epoch, epoch)}, ExpireBefore: f.now.Add(time.Hour)})
	}
	for range 3 {
		evolve()
		evolve() // the published schema has expired
		f.ok(publish("orderId", "orderid"))
	}
	for _, release := range []string{"this release", "an older release"} {
		f.ok(publish("orderId", "orderid"))
		for from, to := range map[string]string{"orderId": "other", `"string"`: `"binary"`, `"id":5`: `"id":99`} {
			if err := publish(from, to); !errors.Is(err, ErrForeign) {
				t.Errorf("%s instead of %s in an entry of %s: %v", to, from, release, err)
			}
		}
		delete(c.meta.Properties, publishedColumns)
	}
}
