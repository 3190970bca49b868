package dispatch

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// DeadLetter asks the caller to write a dead letter, and then to call DeadLettered.
type DeadLetter struct {
	Failure
	job *job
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
	m.emit(DeadLetter{report, j})
}

// DeadLettered takes the result of a write. After an error, the record waits and the write is retried.
func (m *Machine) DeadLettered(now time.Duration, letter DeadLetter, err error) {
	j, report := letter.job, letter.Failure
	report.DeadLettered = err == nil
	switch {
	case j.state != deadLettering && err != nil:
		return
	case j.state != deadLettering:
	case err == nil:
		m.finish(j, protocol.AckAccept)
	default:
		h := j.source.failures[j.offset()]
		h.letterTries++
		report.Cause, report.RetryIn = err, m.config.Delay(h.letterTries)
		h.retryAt = now + report.RetryIn
		m.move(j, waiting)
	}
	m.emit(report)
}
