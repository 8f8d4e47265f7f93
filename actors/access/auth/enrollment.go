package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"strconv"
	"syscall"

	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/wal"
)

// EnrollmentName is the file in the data directory that stores the Enrollment.
const EnrollmentName = "security.json"

const enrollmentVersion = 1

// Enrollment is what `cluster secure` stores on a node outside the metadata log, because the node needs it before it
// can read that log.
type Enrollment struct {
	Version int `json:"Version"`
	// Secret is the cluster secret, unless the operator keeps it in the settings.
	Secret string `json:"Secret,omitempty"`
	// Required is set once peers must have the secret. From then on the cluster may be secured at any time.
	Required bool `json:"Required,omitempty"`
	// Checksum covers the two fields above. Earlier releases neither write nor read it.
	Checksum uint32 `json:"Checksum,omitempty"`
}

func (e *Enrollment) checksum() uint32 {
	return crc32.Checksum(strconv.AppendBool([]byte(e.Secret), e.Required), crc32.MakeTable(crc32.Castagnoli))
}

func (s *Service) loadEnrollment(settings *config.Settings) error {
	s.dataDir = settings.DataDir
	name := path.Join(s.dataDir, EnrollmentName)
	b, err := wal.ReadFile(s.env.FS, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	if err != nil {
		return err
	}
	var e Enrollment
	// The parser's error could quote the secret.
	if json.Unmarshal(b, &e) != nil || e.Version != enrollmentVersion || (e.Checksum != 0 && e.Checksum != e.checksum()) {
		return fmt.Errorf("%s is corrupt, or from a newer release; copy it from another node or from a backup", name)
	}
	if settings.Mode == config.RaftCluster && e.Secret == "" && settings.ClusterSecret == "" {
		return &SettingError{"--cluster-secret", errors.New("this node belongs to a secured cluster and needs its " +
			"secret; set CHRONIK_CLUSTER_SECRET at every start, or copy " + EnrollmentName + " from a node that needs none")}
	}
	s.enrollment.Store(&e)
	return nil
}

// CheckEnrolled returns an error if a cluster node has neither a secret nor an Enrollment. Call it when the metadata
// shows that the cluster is secured: without a secret, the peer port would be open to anyone.
func (s *Service) CheckEnrolled(settings *config.Settings) error {
	if settings.Mode != config.RaftCluster || settings.ClusterSecret != "" || s.Enrollment() != nil {
		return nil
	}
	return fmt.Errorf("the cluster is secured, but %s is missing; copy it from another node or from a backup, or %s",
		path.Join(s.dataDir, EnrollmentName), remedy.GiveSecret.With())
}

// Enrollment returns the stored enrollment, or nil if `cluster secure` has not reached the node. It is safe from any goroutine.
func (s *Service) Enrollment() *Enrollment {
	if s == nil {
		return nil
	}
	return s.enrollment.Load()
}

// Guarded reports whether the node must assume that its cluster is secured, unless fresh metadata says otherwise.
func (s *Service) Guarded() bool {
	e := s.Enrollment()
	return e != nil && e.Required
}

// Enroll stores an Enrollment durably. The broker actor calls it.
func (s *Service) Enroll(e Enrollment) error {
	e.Version, e.Checksum = enrollmentVersion, e.checksum()
	b, err := json.Marshal(e)
	if err == nil {
		err = wal.ReplaceFile(s.env.FS, s.dataDir, EnrollmentName, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path.Join(s.dataDir, EnrollmentName), err)
	}
	s.enrollment.Store(&e)
	return nil
}
