package cluster

import "slices"

// ObjectStore identifies the prefix that a cluster has claimed. It needs feature level 3.
type ObjectStore struct {
	// Marker is the id of the prefix's owner marker.
	Marker string `json:"Marker,omitempty"`
	// URL is where the prefix was when it was claimed.
	URL string `json:"URL,omitempty"`
	// Fence needs feature level 4.
	Fence *Fence `json:"Fence,omitempty"`
}

// TakeoverEpochs is how many epochs a takeover skips, so that its epoch exceeds those of any claims in flight.
const TakeoverEpochs = 1_000_000

// Claim asserts ownership of the prefix at an epoch. It is committed to the metadata log first, and then stored in the
// prefix. Copies of a cluster choose different random tokens.
type Claim struct {
	Epoch uint64 `json:"Epoch,omitempty"`
	Token string `json:"Token,omitempty"`
}

// Fence is the fencing state of the prefix. It distinguishes this cluster from its copies, which share its id and marker
// (package storeowner). It is immutable.
type Fence struct {
	// Claims below the epoch Floor are void, whoever made them. Claims holds this cluster's valid claims, oldest first.
	Floor  uint64  `json:"Floor,omitempty"`
	Claims []Claim `json:"Claims,omitempty"`
	// TakenAt is the epoch of an operator's last takeover, which voids the earlier notices of copies.
	TakenAt uint64 `json:"TakenAt,omitempty"`
	// Eras holds the last MaxEras epochs at which this copy of the cluster took over or reclaimed the prefix. Each begins
	// an era: a period of ownership, whose number is part of the keys of tiered objects. The first era is 0.
	Eras []uint64 `json:"Eras,omitempty"`
	// Copy is the random name under which this cluster announces itself in the prefix once it has been fenced.
	Copy string `json:"Copy,omitempty"`
	// Detached is set if an operator has given up the prefix: the cluster only reads it.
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

// HasEra reports whether an era belongs to this copy of the cluster, or is too old to tell.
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
