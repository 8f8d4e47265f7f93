package repair

import (
	"errors"
	"strings"
	"testing"

	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

func TestAdviceContinuesClusterSecureWhereItStands(t *testing.T) {
	disk := memfs.NewMem()
	if err := wal.ReplaceFile(disk, ".", auth.EnrollmentName, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	for want, security := range map[string]*cluster.Security{"a new --dir": nil, "--finish": {}} {
		p := &Plan{MetadataLost: true, o: Options{FS: disk, Dir: "."}, image: &cluster.Image{Security: security}}
		if err := p.checkSecurity(); !errors.Is(err, ErrUnsecured) || !strings.Contains(err.Error(), want) {
			t.Errorf("expected %q in %v", want, err)
		}
	}
}
