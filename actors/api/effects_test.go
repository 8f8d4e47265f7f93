package api

import (
	"regexp"
	"testing"
)

func TestEveryChangeIsAudited(t *testing.T) {
	t.Parallel()
	changes := regexp.MustCompile(`Alter|Create|Delete|Elect|Expire|Initialize|Renew|Unregister|Update|Voter|Write`)
	for _, row := range registry {
		if e := row.effect; e == nil || changes.MatchString(row.Key.Name()) && e != commands && e.list == nil {
			t.Errorf("%s is not audited", row.Key.Name())
		}
	}
}
