package broker

// logMissingObjectStore reports once that the cluster has an object store and this node has none.
func (b *Broker) logMissingObjectStore() {
	if s := b.node.View.Image().ObjectStore; s != nil && b.node.Env.Objects == nil && !b.loggedMissingStore {
		b.loggedMissingStore = true
		b.log.Error("the cluster uses an object store, but this node has none; it cannot upload or serve tiered data "+
			"until it is restarted with --object-store", "url", s.URL)
	}
}
