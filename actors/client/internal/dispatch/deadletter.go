package dispatch

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// DeadLetter asks the caller to write a dead letter, and then to call DeadLettered.
type DeadLetter struct {
	Failure
	job     *job
	history *history
}

func (m *Machine) giveUp(j *job, h history) {
	report := j.failure(j.source.earlierDeliveries()+h.deliveries, h.cause)
	if j.source.grant != nil { // the broker writes it
		report.DeadLettered = true
		m.emit(report)
		m.finish(j, protocol.AckReject)
		return
	}
	j.chain.writing = j
	m.move(j, deadLettering)
	stored := j.source.failures[j.offset()]
	stored.writingLetter = true
	m.emit(DeadLetter{report, j, stored})
}

// DeadLettered takes the result of a write. After an error, the record waits and the write is retried.
func (m *Machine) DeadLettered(now time.Duration, letter DeadLetter, err error) {
	j, report := letter.job, letter.Failure
	report.DeadLettered = err == nil
	h := letter.history
	h.writingLetter = false
	switch {
	case j.state != deadLettering: // the lease has ended, and the next one must not write the letter again
		h.acknowledged = h.acknowledged || err == nil
		m.wakePartition(j.source.partition)
		if err != nil {
			return
		}
	case err == nil:
		m.finish(j, protocol.AckAccept)
	default:
		h.letterTries++
		report.Cause, report.RetryIn = err, m.config.Delay(h.letterTries)
		h.retryAt = now + report.RetryIn
		m.move(j, waiting)
	}
	m.emit(report)
}

// wakePartition has Poll visit every chain in which a job of the partition waits.
func (m *Machine) wakePartition(p *partition) {
	for _, s := range m.sources {
		if s.partition != p {
			continue
		}
		for j := s.first; j != nil; j = j.next {
			m.wake(j.chain)
		}
	}
}
