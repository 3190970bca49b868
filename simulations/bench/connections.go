package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	idleConns, busyConns, fewConns = 10_000, 1_000, 10
	// So many come when the broker has all that it may have, refusedWave of them at a time.
	refusedConns, refusedWave = 20_000, 2_000
)

func (r *run) connectionsRow() error {
	return r.each(r.variants(), rolling, func(v variant, b *process.Broker, c *client) error {
		before := b.RSS()
		idle, err := greetAll(b.Addr, idleConns)
		defer func() { closeAll(idle) }()
		if err != nil {
			return err
		}
		time.Sleep(r.span)
		r.report.add("10,000 idle connections", v.label, sample{"idle CPU %": 100 * idleCPU(b), "more RSS MB": float64(b.RSS()-before) / 1e6})
		if v.Name == "troupe" { // Apache Kafka leaves them waiting
			if err := r.refuse(v.label, b, c, idle); err != nil {
				return err
			}
		}
		closeAll(idle)
		return r.busyRounds(v.label, b, c)
	})
}

// greetAll opens connections, each of which asks once for ApiVersions.
func greetAll(addr string, n int) (out []net.Conn, err error) {
	for range n {
		nc, err := net.Dial("tcp", addr)
		if err != nil {
			return out, err
		}
		out = append(out, nc)
		if err := greet(nc); err != nil {
			return out, fmt.Errorf("connection %d: %w", len(out), err)
		}
	}
	return out, nil
}

func greet(nc net.Conn) error {
	_, err := (&client{conn: nc, r: bufio.NewReaderSize(nc, 16)}).do(kmsg.NewPtrApiVersionsRequest())
	return err
}

func closeAll(conns []net.Conn) {
	for _, c := range conns {
		c.Close()
	}
}

// refuse lets those that the broker has be all that it may have, and has many more come. Each must be closed without an answer, and the first ones still be served.
func (r *run) refuse(label string, b *process.Broker, c *client, served []net.Conn) error {
	limit := func(op kmsg.IncrementalAlterConfigOp) error {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "max.connections", Op: op, Value: new(fmt.Sprint(len(served) + 1))},
		}}}
		_, err := c.do(req)
		return err
	}
	if err := limit(kmsg.IncrementalAlterConfigOpSet); err != nil {
		return err
	}
	began, before := time.Now(), b.RSS()
	for range refusedConns / refusedWave {
		var wave []net.Conn
		for range refusedWave {
			if nc, err := net.Dial("tcp", b.Addr); err == nil {
				wave = append(wave, nc)
			}
		}
		for _, nc := range wave {
			if err := greet(nc); err == nil || os.IsTimeout(err) {
				closeAll(wave)
				return fmt.Errorf("a connection above the limit is not closed: %v", err)
			}
		}
		closeAll(wave)
	}
	r.report.add("20,000 connections above the limit", label, sample{"refused in ms": float64(time.Since(began).Milliseconds()), "more RSS MB": float64(b.RSS()-before) / 1e6})
	for _, nc := range served {
		if err := greet(nc); err != nil {
			return fmt.Errorf("a connection from before the flood: %w", err)
		}
	}
	return limit(kmsg.IncrementalAlterConfigOpDelete)
}

// busyRounds compares many connections, each with one request under way, with a few that have as many in all, and with a few that have one each.
func (r *run) busyRounds(label string, b *process.Broker, c *client) error {
	const row = "1,000 busy connections"
	if err := c.ready("load", 8); err != nil {
		return err
	}
	r.report.Notes[row] = "each connection has one 16 KiB request in flight, which needs its own\n" +
		"read and write. The ten deep connections have 100 requests in flight each and share system calls."
	load := func(conns, depth int, warm time.Duration) (produceResult, error) {
		return produceLoad{Topic: "load", Partitions: 8, BatchBytes: 16 << 10, Conns: conns, Depth: depth, Warm: warm, For: r.span}.run(b)
	}
	if _, err := load(busyConns, 1, r.warmUp(label)); err != nil {
		return err
	}
	for round := range r.rounds {
		deep, err := load(fewConns, busyConns/fewConns, r.span/2)
		if err != nil {
			return err
		}
		few, err := load(fewConns, 1, r.span/2)
		if err != nil {
			return err
		}
		many, err := load(busyConns, 1, r.span/2)
		if err != nil {
			return err
		}
		shown := many.sample()
		shown["of ten"], shown["of ten deep"] = many.MBps/few.MBps, many.MBps/deep.MBps
		r.report.add(row, label, shown)
		r.progress("1,000 connections %s round %d/%d: %.0f MB/s, ten have %.0f, or deep %.0f", label, round+1, r.rounds, many.MBps, few.MBps, deep.MBps)
	}
	return nil
}
