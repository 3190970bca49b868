package main

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/simulations/process"
)

// produceLoad is a closed loop of pre-encoded batches.
type produceLoad struct {
	Topic      string
	Partitions int32
	BatchBytes int // of one encoded batch, about
	Conns      int // to each broker
	Depth      int // requests in flight on each connection
	// Led are the partitions that each broker leads, where there are several.
	Led       [][]int32
	Warm, For time.Duration
	TLS       *tls.Config // nil: plaintext
	// MBps is the rate to send at; 0 means as fast as possible.
	MBps float64
	// Bytes, unless 0, ends the load once that much is acknowledged. For is then a timeout.
	Bytes int64
}

// throughput is what moved in one run of a load after its warm-up: encoded batches, or bytes of the limits.
type throughput struct {
	MBps     float64 // 10^6 bytes per second
	CPUPerGB float64 // the broker's or helper's CPU-seconds per 10^9 bytes
}

func moved(bytes float64, span, cpu time.Duration) throughput {
	return throughput{MBps: bytes / span.Seconds() / 1e6, CPUPerGB: cpu.Seconds() / (bytes / 1e9)}
}

func (t throughput) sample() sample { return sample{"MB/s": t.MBps, "CPU s/GB": t.CPUPerGB} }

// produceResult is what one run of a load reached after its warm-up, counting what was acknowledged.
type produceResult struct {
	throughput
	MachineCPUPerGB float64 // see usage.machine
	RecordsPS       float64
	P50, P99        float64 // ms from the send of a request to its acknowledgement
	// SlowestMBps is the rate of the slowest second, PeakRSSBytes the largest RSS at the end of one.
	SlowestMBps  float64
	PeakRSSBytes int64
}

func (p produceResult) sample() sample {
	s := p.throughput.sample()
	s["M records/s"], s["machine CPU s/GB"] = p.RecordsPS/1e6, p.MachineCPUPerGB
	return s
}

// run drives the load against a broker, or the brokers of a cluster.
func (l produceLoad) run(brokers ...*process.Broker) (produceResult, error) {
	batch, records := encodeBatch(l.BatchBytes)
	var stop atomic.Bool
	var conns []*produceConn
	for i, b := range brokers {
		frames := l.frames(i, batch)
		if len(frames) == 0 {
			return produceResult{}, fmt.Errorf("%s leads no partition of %s", b.Name, l.Topic)
		}
		for n := range l.Conns {
			c, err := connect(b.Addr, l.TLS)
			if err != nil {
				return produceResult{}, err
			}
			defer c.Close()
			conns = append(conns, &produceConn{conn: c, frames: frames, next: n * len(frames) / l.Conns, depth: l.Depth, topicLen: len(l.Topic),
				hist: hdrhistogram.New(1, 60_000_000, 2), credit: make(chan struct{}, l.Depth), issued: make(chan struct{}, l.Depth), sent: make([]time.Time, l.Depth)})
		}
	}
	errs := make(chan error, 2*len(conns))
	var wg sync.WaitGroup
	for _, c := range conns {
		if l.MBps > 0 {
			c.interval = time.Duration(float64(len(batch)*len(conns)) / l.MBps * float64(time.Microsecond))
		}
		wg.Add(2)
		go func() { defer wg.Done(); errs <- c.send(&stop) }()
		go func() { defer wg.Done(); errs <- c.receive(&stop) }()
	}
	time.Sleep(l.Warm)
	acked0, before := total(conns), readUsage(brokers)
	for _, c := range conns {
		c.measuring.Store(true)
	}
	enough := func() bool { return l.Bytes > 0 && (total(conns)-acked0)*int64(len(batch)) >= l.Bytes }
	slowest, peak := watchSeconds(l.For, conns, brokers, func() bool { return stop.Load() || enough() })
	acked, used := total(conns)-acked0, readUsage(brokers).since(before)
	stop.Store(true)
	wg.Wait()
	close(errs)
	for err := range errs {
		if err != nil && !errors.Is(err, net.ErrClosed) { // a closed connection is the consequence of what its receiver found
			return produceResult{}, fmt.Errorf("producing to %s: %w", brokers[0].Name, err)
		}
	}
	bytes := float64(acked) * float64(len(batch))
	if l.Bytes > 0 && !enough() {
		return produceResult{}, fmt.Errorf("%s took only %.0f of %d bytes in %v", brokers[0].Name, bytes, l.Bytes, l.For)
	}
	hist := hdrhistogram.New(1, 60_000_000, 3)
	for _, c := range conns {
		hist.Merge(c.hist)
	}
	ms := func(q float64) float64 { return float64(hist.ValueAtQuantile(q)) / 1000 }
	return produceResult{throughput: moved(bytes, used.elapsed, used.brokers), P50: ms(50), P99: ms(99),
		MachineCPUPerGB: used.machine().Seconds() / (bytes / 1e9),
		RecordsPS:       float64(acked) * float64(records) / used.elapsed.Seconds(),
		SlowestMBps:     slowest * float64(len(batch)) / 1e6, PeakRSSBytes: peak}, nil
}

// watchSeconds waits for span, or until done holds at the end of a second. It returns the acknowledgements per second
// of the slowest second and the peak RSS.
func watchSeconds(
	span time.Duration, conns []*produceConn, brokers []*process.Broker, done func() bool,
) (slowest float64, rss int64) {
	slowest = math.Inf(1)
	for ; span > 0 && !done(); span -= time.Second {
		acked, began := total(conns), time.Now()
		time.Sleep(min(span, time.Second))
		slowest = min(slowest, float64(total(conns)-acked)/time.Since(began).Seconds())
		rss = max(rss, rssOf(brokers))
	}
	return slowest, rss
}

// frames are the requests for what broker i leads.
func (l produceLoad) frames(i int, batch []byte) (out [][]byte) {
	if l.Led != nil {
		for _, p := range l.Led[i] {
			out = append(out, produceFrame(l.Topic, p, batch))
		}
		return out
	}
	for p := range l.Partitions {
		out = append(out, produceFrame(l.Topic, p, batch))
	}
	return out
}

func total(conns []*produceConn) (n int64) {
	for _, c := range conns {
		n += c.acked.Load()
	}
	return n
}

// produceConn keeps depth requests in flight on one connection: send fills, receive frees.
type produceConn struct {
	conn      net.Conn
	frames    [][]byte
	next      int // partition of the next request
	depth     int
	topicLen  int
	interval  time.Duration // between requests; 0: none
	credit    chan struct{} // a token is held by every request in flight
	issued    chan struct{} // a token for every request written, for receive to wait for
	sent      []time.Time   // by correlation id modulo depth; written before the request is issued
	acked     atomic.Int64
	measuring atomic.Bool
	hist      *hdrhistogram.Histogram // microseconds; owned by receive
}

// send writes requests while there is credit, many per system call when they are small. Only the head of a frame (with its
// correlation id) is copied; the frames are shared between connections.
func (c *produceConn) send(stop *atomic.Bool) error {
	defer close(c.issued)
	w := bufio.NewWriterSize(c.conn, min(256<<10, c.depth*len(c.frames[0])))
	start := time.Now()
	for corr := uint32(0); !stop.Load(); corr++ {
		due := start.Add(time.Duration(corr) * c.interval)
		if c.interval > 0 {
			if err := w.Flush(); err != nil {
				return err
			}
			time.Sleep(time.Until(due))
		}
		select {
		case c.credit <- struct{}{}:
		default:
			if err := w.Flush(); err != nil {
				return err
			}
			c.credit <- struct{}{}
		}
		frame := c.frames[c.next]
		c.next = (c.next + 1) % len(c.frames)
		c.sent[corr%uint32(c.depth)] = time.Now()
		var head [12]byte
		copy(head[:], frame)
		binary.BigEndian.PutUint32(head[8:], corr)
		w.Write(head[:])
		if _, err := w.Write(frame[12:]); err != nil {
			return err
		}
		c.issued <- struct{}{}
	}
	return w.Flush()
}

// receive checks every answer and frees its credit until all that was sent is answered.
func (c *produceConn) receive(stop *atomic.Bool) (err error) {
	defer func() {
		if err != nil { // let send end
			stop.Store(true)
			c.conn.Close()
			for range c.issued {
				<-c.credit
			}
		}
	}()
	r := bufio.NewReaderSize(c.conn, 64<<10)
	var buf []byte
	corr := uint32(0)
	for range c.issued {
		c.conn.SetReadDeadline(time.Now().Add(60 * time.Second))
		if buf, err = readFrame(r, buf); err != nil {
			return err
		}
		if got := binary.BigEndian.Uint32(buf); got != corr {
			return fmt.Errorf("answer %d arrived where %d was due", got, corr)
		}
		if code := produceError(buf, c.topicLen); code != 0 {
			return kerr.ErrorForCode(code)
		}
		if c.measuring.Load() {
			c.hist.RecordValue(time.Since(c.sent[corr%uint32(c.depth)]).Microseconds())
		}
		c.acked.Add(1)
		<-c.credit
		corr++
	}
	return nil
}
