package raftnode

// WarmCPUCache loads the end of the log and Raft's state into the CPU's caches. The result means nothing.
func (n *Node) WarmCPUCache() (sum int) {
	if count := len(n.st.entries); count > 0 {
		sum = int(n.st.entries[count-1].Term)
	}
	if n.rn != nil && n.rn.HasReady() {
		sum++
	}
	return sum
}
