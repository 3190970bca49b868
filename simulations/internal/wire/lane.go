package wire

import (
	"io"
	"time"
)

// queueMax bounds the packets that wait on one way. What comes then is lost, as in any switch.
const queueMax = 1000

// lane keeps the packets of a slow way in order until they are due.
type lane struct {
	to    io.Writer
	queue chan packet
	done  chan struct{}
	free  time.Time // when the way has sent what came before; who carries packets from its host alone uses it
}

type packet struct {
	due   time.Time
	bytes []byte
}

// enqueue takes a copy of p.
func (l *lane) enqueue(p []byte, way Way) {
	now := time.Now()
	if l.free.Before(now) {
		l.free = now
	}
	sent := l.free
	if way.Rate > 0 {
		sent = sent.Add(time.Duration(len(p)) * time.Second / time.Duration(way.Rate))
	}
	select {
	case l.queue <- packet{sent.Add(way.Delay), append([]byte(nil), p...)}:
		l.free = sent
	default:
	}
}

func (l *lane) run() {
	for {
		select {
		case p := <-l.queue:
			time.Sleep(time.Until(p.due))
			_, _ = l.to.Write(p.bytes)
		case <-l.done:
			return
		}
	}
}
