package command

import (
	"fmt"
	"strings"

	"chronik/actors/node/health/remedy"
)

// WithRemedy returns the text of an error, and on a second line the remedy if one is known.
func WithRemedy(err error) string {
	text := err.Error()
	atSource := strings.Contains(text, "grant the link's user") // the source refused the link's user, not the caller
	if atSource || !strings.Contains(text, "_AUTHORIZATION_FAILED") {
		return text
	}
	return text + "\nlog in as a user who may do this; `chronik-server acl why` shows the ACL that you lack"
}

// adviseUpgrade adds a remedy if the broker lacks a Kafka API, and is Chronik. It matches the text, since the Kafka client
// does not export that error.
func adviseUpgrade(err error, runsChronik func() (bool, error)) error {
	if err == nil || !strings.Contains(err.Error(), "broker is too old") {
		return err
	}
	if chronik, _ := runsChronik(); !chronik {
		return err
	}
	return fmt.Errorf("%w\na node runs an older release: upgrade every node, then run %s", err, remedy.Upgrade.With())
}
