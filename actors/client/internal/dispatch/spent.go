package dispatch

import "github.com/troupe-broker/troupe/actors/protocol"

// FullBatch is the most records that a consumer delivers at once.
const FullBatch = 128

// Spent returns the memory of a job to the consumer, which saves a quarter of all that a subscription allocates.
type Spent []protocol.Record

// spend notes a delivery that has retired. Only if it was its job's only one is nothing left that reads the records.
func (m *Machine) spend(d *Delivery) {
	if j := d.job; j.state == finished && j.sent == 1 && j.source.grant == nil && cap(j.records) >= FullBatch {
		m.spent = append(m.spent, d)
	}
}

// recycle runs in Poll, after which the caller no longer reads the Records of those deliveries.
func (m *Machine) recycle() {
	for _, d := range m.spent {
		m.emit(Spent(d.Records))
		d.Records, d.job.records = nil, nil
	}
	clear(m.spent)
	m.spent = m.spent[:0]
}
