package main

import (
	"os"
	"path/filepath"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// variant is a subject under one setting.
type variant struct {
	label string
	process.Subject
	settings map[string]string
}

// variants are the brokers that the rows without interleaving compare, one after the other.
func (r *run) variants() []variant {
	out := []variant{
		{"troupe os", r.troupe, map[string]string{"log.durability": "os"}},
		{"troupe disk", r.troupe, map[string]string{"log.durability": "disk"}},
	}
	if r.kafka != nil {
		out = append(out, variant{"kafka", *r.kafka, nil})
	}
	return r.wanted(out)
}

// plain are the brokers with their defaults.
func (r *run) plain() []variant {
	out := []variant{{"troupe", r.troupe, nil}}
	if r.kafka != nil {
		out = append(out, variant{"kafka", *r.kafka, nil})
	}
	return r.wanted(out)
}

func (r *run) wanted(all []variant) (out []variant) {
	for _, v := range all {
		if r.wants(v.label) {
			out = append(out, v)
		}
	}
	return out
}

// fresh is a data directory that is not there yet.
func (r *run) fresh() string {
	_ = os.RemoveAll(r.data())
	return r.data()
}

func (r *run) data() string { return filepath.Join(r.work, "data") }

// with runs the variant on a fresh directory while measure runs.
func (r *run) with(v variant, settings map[string]string, measure func(b *process.Broker, c *client) error) error {
	all := merged(v.settings, settings)
	dir := r.fresh()
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := process.Start(v.Subject, dir, all)
	if err != nil {
		return err
	}
	defer b.Stop()
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return measure(b, c)
}

// each is with for one variant after the other.
func (r *run) each(
	variants []variant, settings map[string]string, measure func(v variant, b *process.Broker, c *client) error,
) error {
	for _, v := range variants {
		err := r.with(v, settings, func(b *process.Broker, c *client) error { return measure(v, b, c) })
		if err != nil {
			return err
		}
	}
	return nil
}

// warmUp is the fixed time that a variant runs before its first measurement.
func (r *run) warmUp(label string) time.Duration {
	if label[0] == 'k' {
		return max(12*r.span, 20*time.Second)
	}
	return r.span
}
