package cluster

// ObjectStore identifies the prefix that a cluster has claimed. It is recorded once, at feature level 3.
type ObjectStore struct {
	// Marker is the id of the prefix's owner marker.
	Marker string `json:"Marker,omitempty"`
	// URL is where the prefix was at that time.
	URL string `json:"URL,omitempty"`
}
