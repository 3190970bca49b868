//go:build linux

// Package faultydisk mounts file systems whose device can hang or fail writes. It needs root, /dev/fuse, loop
// devices and mkfs.ext4. A hang ends by itself, and the device fails when the process that serves it ends.
package faultydisk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	imageName = "image"
	hangPoll  = 10 * time.Millisecond
)

// Disk is ext4 on a block device that can hang, so that the page cache and the journal behave as on a real one.
// The device is a loop device over a FUSE file, whose content is in this process's memory.
type Disk struct {
	fs.Inode
	content   []byte
	hangsTill atomic.Int64           // Unix nanoseconds
	failing   atomic.Pointer[[]byte] // writes that contain these bytes fail
	server    *fuse.Server
	Path      string // of the mounted file system
}

// Mount creates a disk of a size in bytes and mounts it at path.
func Mount(path string, size int) (*Disk, error) {
	content, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, err
	}
	_ = unix.Madvise(content, unix.MADV_DONTFORK) // only makes starting a process faster
	d, device, root := &Disk{content: content, Path: path}, path+".device", &fs.Inode{}
	err = errors.Join(os.MkdirAll(path, 0o755), os.MkdirAll(device, 0o755))
	if err != nil {
		return nil, err
	}
	addImage := func(ctx context.Context) {
		root.AddChild(imageName, root.NewPersistentInode(ctx, d, fs.StableAttr{Mode: syscall.S_IFREG}), false)
	}
	d.server, err = fs.Mount(device, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, DisableXAttrs: true}, OnAdd: addImage,
	})
	if err != nil {
		return nil, err
	}
	// go-fuse opens /dev/fuse without O_CLOEXEC. If this process is killed, a broker that has inherited the descriptor
	// keeps the device alive without a server, and waits for it forever.
	const firstAfterStderr = 3
	err = unix.CloseRange(firstAfterStderr, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC)
	if err != nil {
		return nil, err
	}
	image := filepath.Join(device, imageName)
	err = command("mkfs.ext4", "-qF", "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", image)
	if err != nil {
		return nil, err
	}
	return d, d.mount()
}

// Close needs all users of the file system to have ended.
func (d *Disk) Close() error {
	d.Heal()
	err := command("umount", d.Path)
	if err == nil {
		err = d.server.Unmount()
	}
	if err == nil {
		err = unix.Munmap(d.content)
	}
	return err
}

// Hang makes all I/O wait. That ends by itself.
func (d *Disk) Hang(span time.Duration) { d.hangsTill.Store(time.Now().Add(span).UnixNano()) }

// FailWrites makes the writes fail that contain mark, which spares the file system's own journal.
func (d *Disk) FailWrites(mark []byte) { d.failing.Store(&mark) }

// Heal ends a hang and the failure of writes.
func (d *Disk) Heal() {
	d.Hang(0)
	d.failing.Store(nil)
}

// Remount empties the page cache. It needs all users of the file system to have ended.
func (d *Disk) Remount() error {
	if err := command("umount", d.Path); err != nil {
		return err
	}
	return d.mount()
}

func (d *Disk) mount() error {
	return command("mount", "-o", "loop,noinit_itable", filepath.Join(d.Path+".device", imageName), d.Path)
}

func (d *Disk) awaitEndOfHang() {
	for time.Now().UnixNano() < d.hangsTill.Load() {
		time.Sleep(hangPoll)
	}
}

// Getattr implements fs.NodeGetattrer.
func (d *Disk) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, uint64(len(d.content))
	out.SetTimeout(time.Hour)
	return 0
}

// Open implements fs.NodeOpener.
func (d *Disk) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

// Read implements fs.NodeReader.
func (d *Disk) Read(_ context.Context, _ fs.FileHandle, dst []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	d.awaitEndOfHang()
	n := copy(dst, d.content[min(int(off), len(d.content)):])
	return fuse.ReadResultData(dst[:n]), 0
}

// Write implements fs.NodeWriter.
func (d *Disk) Write(_ context.Context, _ fs.FileHandle, data []byte, off int64) (uint32, syscall.Errno) {
	d.awaitEndOfHang()
	if mark := d.failing.Load(); mark != nil && bytes.Contains(data, *mark) {
		return 0, syscall.EIO
	}
	return uint32(copy(d.content[min(int(off), len(d.content)):], data)), 0
}

// Fsync implements fs.NodeFsyncer. The loop device calls it for each cache flush.
func (d *Disk) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.awaitEndOfHang()
	return 0
}

func command(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}
