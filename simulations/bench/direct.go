package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	directPiece    = 1 << 20
	directFileSize = 256 << 20
	directInFlight = 2 // writes of each connection
)

// directSink is the limit of a broker that acknowledges from the disk: it reads sockets into aligned memory, and
// overwrites one file with direct, synchronous writes.
func directSink(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, "recycled"), os.O_CREATE|os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0o600)
	if err != nil {
		return err
	}
	fill, err := contiguous(directPiece)
	for at := int64(0); err == nil && at < directFileSize; at += directPiece {
		_, err = f.WriteAt(fill, at)
	}
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", limitAddr)
	if err != nil {
		return err
	}
	var written atomic.Int64
	for {
		c, err := ln.Accept()
		if err != nil {
			return err
		}
		var reading sync.Mutex
		for range directInFlight {
			go func() {
				piece, err := contiguous(directPiece)
				for err == nil {
					reading.Lock()
					_, err = io.ReadFull(c, piece)
					if reading.Unlock(); err == nil {
						_, err = f.WriteAt(piece, (written.Add(directPiece)-directPiece)%directFileSize)
					}
				}
				if _ = c.Close(); !errors.Is(err, io.EOF) {
					fmt.Fprintln(os.Stderr, err)
				}
			}()
		}
	}
}

// contiguous returns aligned memory, in a huge page if possible: the device then gets one segment, not one per page.
func contiguous(size int) ([]byte, error) {
	const hugePage = 2 << 20
	b, err := unix.Mmap(-1, 0, max(size, hugePage), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, err
	}
	_ = unix.Madvise(b, unix.MADV_HUGEPAGE)
	return b[:size], nil
}
