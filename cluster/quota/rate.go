package quota

import "time"

// Window is over what something is measured: so many samples, the last of which is under way.
type Window struct {
	Samples int           // quota.window.num, 1 to samplesMax
	Sample  time.Duration // quota.window.size.seconds
}

// samplesMax bounds the samples of a Window: everybody who is measured has as many.
const samplesMax = 60

// NewWindow is one of so many samples of that length, or of fewer and longer ones if they are very many.
func NewWindow(samples int, sample time.Duration) Window {
	if samples > samplesMax {
		samples, sample = samplesMax, sample*time.Duration(samples)/samplesMax
	}
	return Window{samples, sample}
}

// span is the time that a sum of all samples stands for. Never 0: one sample that has just begun stands for a millisecond.
func (w Window) span(now time.Duration) time.Duration {
	return max(time.Duration(w.Samples-1)*w.Sample+now%w.Sample, time.Millisecond)
}

// whole is the time after which nothing is left of what was measured.
func (w Window) whole() time.Duration { return time.Duration(w.Samples) * w.Sample }

// Rate is how much somebody used lately. The zero value is nothing.
type Rate struct {
	sums []float64 // of samples, by their number modulo len
	last int64     // the number of the newest sample
	all  float64   // of sums
}

// Add counts what is used now.
func (r *Rate) Add(w Window, now time.Duration, amount float64) {
	r.turn(w, now)
	r.sums[r.last%int64(len(r.sums))] += amount
	r.all += amount
}

// Wait is how long nothing may be used, for the average to be limit a second. Source: QuotaUtils.throttleTime.
func (r *Rate) Wait(w Window, now time.Duration, limit float64) time.Duration {
	r.turn(w, now)
	return beyond(r.all/limit, w.span(now))
}

// Take counts what is used now if there is room for it, or says how long it will be until there is.
func (r *Rate) Take(w Window, now time.Duration, limit, amount float64) (wait time.Duration) {
	r.Add(w, now, amount)
	if wait = r.Wait(w, now, limit); wait > 0 {
		r.Add(w, now, -amount)
	}
	return wait
}

// Room is how much may be used now without having to wait.
func (r *Rate) Room(w Window, now time.Duration, limit float64) float64 {
	r.turn(w, now)
	return max(0, limit*w.span(now).Seconds()-r.all)
}

// turn forgets the samples that are out of the window.
func (r *Rate) turn(w Window, now time.Duration) {
	number := int64(now / w.Sample)
	if r.sums == nil {
		r.sums, r.last = make([]float64, w.Samples), number
	}
	if number-r.last >= int64(len(r.sums)) {
		clear(r.sums)
		r.last = number
	}
	for r.last < number {
		r.last++
		r.sums[r.last%int64(len(r.sums))] = 0
	}
	r.all = 0
	for _, n := range r.sums { // and not by difference, which would pile up errors
		r.all += n
	}
}

// waitMax bounds what somebody waits, whatever the numbers. Who is not read from is not seen to go, either; Kafka ends such a connection after
// connections.max.idle.ms, ten minutes.
const waitMax = 10 * time.Minute

// beyond is by how much so many seconds are more than what is free.
func beyond(seconds float64, free time.Duration) time.Duration {
	return max(0, time.Duration(min(seconds, (free+waitMax).Seconds())*float64(time.Second))-free)
}
