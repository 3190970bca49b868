package quota

import "time"

// Bucket holds what somebody may still change of the metadata. It fills at the rate of the quota, up to what a Window gives, and may be overdrawn by one
// request, so that large ones are possible. The zero value is full. Source: KIP-599, TokenBucket.
type Bucket struct {
	used float64 // of a full one
	at   time.Duration
}

// Take takes an amount, unless the bucket is overdrawn: then it says how long it will be.
func (b *Bucket) Take(w Window, now time.Duration, limit, amount float64) (wait time.Duration) {
	if wait = b.Wait(w, now, limit); wait == 0 {
		b.used += amount
	}
	return wait
}

// Force takes an amount whatever there is, and says how long the bucket will be overdrawn.
func (b *Bucket) Force(w Window, now time.Duration, limit, amount float64) (wait time.Duration) {
	b.fill(now, limit)
	b.used += amount
	return b.Wait(w, now, limit)
}

// Wait is how long the bucket will be overdrawn.
func (b *Bucket) Wait(w Window, now time.Duration, limit float64) time.Duration {
	b.fill(now, limit)
	return beyond(b.used/limit, w.whole())
}

func (b *Bucket) fill(now time.Duration, limit float64) {
	b.used = max(0, b.used-limit*(now-b.at).Seconds())
	b.at = now
}
