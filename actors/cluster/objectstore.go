package cluster

import "slices"

// ObjectStore identifies the prefix that a cluster has claimed. It needs feature level 3.
type ObjectStore struct {
	// Marker is the id of the prefix's owner marker.
	Marker string `json:"Marker,omitempty"`
	// URL is where the prefix was at that time.
	URL string `json:"URL,omitempty"`
	// Fence needs feature level 4.
	Fence *Fence `json:"Fence,omitempty"`
}

// TakeoverEpochs is how many epochs a takeover skips, so that it passes the claims that are under way.
const TakeoverEpochs = 1_000_000

// Claim is committed first, and then stored in the prefix. Copies of a cluster draw different tokens.
type Claim struct {
	Epoch uint64 `json:"Epoch,omitempty"`
	Token string `json:"Token,omitempty"`
}

// Fence tells this cluster from its copies, which share its id and marker (package storeowner). It is immutable.
type Fence struct {
	// Claims below the epoch Floor are void, whoever made them. Claims has this cluster's other ones, oldest first.
	Floor  uint64  `json:"Floor,omitempty"`
	Claims []Claim `json:"Claims,omitempty"`
	// TakenAt is the epoch of an operator's last takeover, which voids the earlier notices of copies.
	TakenAt uint64 `json:"TakenAt,omitempty"`
	// Eras has the epochs at which this history of the cluster took the prefix over or back, at most MaxEras. Each
	// begins an era, which the keys of tiered objects name. The first era is 0.
	Eras []uint64 `json:"Eras,omitempty"`
	// Copy is the name in this cluster's own notice, once it has been fenced.
	Copy string `json:"Copy,omitempty"`
	// Detached says that an operator has given up the prefix: the cluster only reads it.
	Detached bool `json:"Detached,omitempty"`
}

// MaxEras is how many eras a cluster remembers.
const MaxEras = 100

// Era returns the current era.
func (f Fence) Era() uint64 {
	if len(f.Eras) == 0 {
		return 0
	}
	return f.Eras[len(f.Eras)-1]
}

// HasEra reports whether an era is one of this history, or too old to tell.
func (f Fence) HasEra(era uint64) bool {
	return era == 0 || slices.Contains(f.Eras, era) || (len(f.Eras) == MaxEras && era < f.Eras[0])
}

// Newest returns the last claim, or the zero one.
func (f Fence) Newest() Claim {
	if len(f.Claims) == 0 {
		return Claim{}
	}
	return f.Claims[len(f.Claims)-1]
}

// Fence returns the cluster's fence, or the zero one.
func (im *Image) Fence() Fence {
	if im.ObjectStore == nil || im.ObjectStore.Fence == nil {
		return Fence{}
	}
	return *im.ObjectStore.Fence
}
