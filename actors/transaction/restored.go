package transaction

// restored reports whether the id's producer belongs to the cluster from which this one was restored. That producer
// may still run, and may have written records after the restore point, which are lost. So its open transaction is
// aborted, it can neither begin nor end another, and the next producer gets a new producer id.
func (m *machine) restored() bool { return m.cur != nil && m.cur.producer < m.limits().firstProducer }
