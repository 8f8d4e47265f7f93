package repair

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"chronik/actors/access/auth"
	"chronik/actors/node/health/remedy"
	"chronik/wal"
)

// ErrUnsecured refuses a repair after which a secured node could serve everyone.
var ErrUnsecured = errors.New("the metadata of `cluster secure` may be lost")

// checkSecurity returns ErrUnsecured if the repair may undo `cluster secure`. It recognizes a secured node by its enrollment
// file, which survives a loss of metadata.
func (p *Plan) checkSecurity() error {
	if p.o.AcceptUnsecured || !p.MetadataLost || (p.image.Security != nil && p.image.Security.Closed) {
		return nil
	}
	if _, err := wal.ReadFile(p.o.FS, path.Join(p.o.Dir, auth.EnrollmentName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	command := remedy.Secure.With().String() + " with a new --dir"
	if p.image.Security != nil {
		command = remedy.FinishSecuring.With().String() + " with the same --dir as before"
	}
	advice := "so the repaired node would be open to everyone; add --accept-unsecured, start the node where no " +
		"client can reach it, and run " + command
	if p.Rejoin { // consent is still needed: nothing forces the node to rejoin
		advice = "but this node gets them back when it rejoins its cluster; add --accept-unsecured and start it as " +
			"usual. Do not start it standalone or recover from it before then: it would be open to everyone"
	}
	return fmt.Errorf("%w, %s", ErrUnsecured, advice)
}
