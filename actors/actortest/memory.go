package actortest

// checkMemory fails the run if the node's replicas hold more entries than its budget allows.
func (n *Node) checkMemory() {
	if n.Handle == nil {
		return
	}
	node := n.Handle.Node
	b, kept := node.Budget, node.Usage.Kept.Used()
	if kept < 0 || kept > b.Kept() {
		n.world.Fail("node %d keeps %d bytes for followers; its budget is %d", n.ID, kept, b.Kept())
	}
	if held, limit := n.unflushed(), 2*b.Backlog()+b.Proposed(); held < 0 || held > limit {
		n.world.Fail("node %d holds %d bytes that are not in segments; its budget is %d", n.ID, held, limit)
	}
}

// unflushed returns the memory of the entries that are not in segments.
func (n *Node) unflushed() int64 {
	b := &n.Handle.Node.Backlog
	return b.Bytes.Load() + b.Proposed.Load() + b.Received.Load()
}
