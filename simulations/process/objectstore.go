package process

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
)

// The bucket, region and keys of every ObjectServer.
const (
	ObjectBucket    = "troupe"
	ObjectRegion    = "us-east-1"
	ObjectAccessKey = "testkey"
	ObjectSecretKey = "testsecret"
)

// ObjectServer is an S3 server on loopback with one bucket.
type ObjectServer struct {
	Endpoint string // http://127.0.0.1:PORT

	subject Subject
	dir     string
	ready   func(context.Context) error // creates the bucket
	running *Broker                     // nil while it is stopped
}

// StartMinIO starts the program minio (need.MinIO) on port and port+1, with its data and log below dir.
func StartMinIO(program, dir string, port int) (*ObjectServer, error) {
	return startObjectServer("minio", dir, port, func(data string) *exec.Cmd {
		cmd := exec.Command(program, "server", "--quiet", "--address", loopback(port),
			"--console-address", loopback(port+1), "--certs-dir", filepath.Join(dir, "minio-certs"), data)
		cmd.Env = []string{
			"MINIO_ROOT_USER=" + ObjectAccessKey, "MINIO_ROOT_PASSWORD=" + ObjectSecretKey, "MINIO_UPDATE=off",
			"MINIO_BROWSER=off", "MINIO_CI_CD=1", // allows the root disk, and preallocates less memory
		}
		return cmd
	})
}

// StartSeaweedFS starts the program weed (need.SeaweedFS) on port to port+7, with its data and log below dir.
// flags take precedence over its own.
func StartSeaweedFS(program, dir string, port int, flags ...string) (*ObjectServer, error) {
	return startObjectServer("seaweedfs", dir, port, func(data string) *exec.Cmd {
		cmd := exec.Command(program, "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-dir="+data,
			"-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.preStopSeconds=0", "-master.telemetry=false",
			"-s3.port.iceberg=0")
		for i, part := range []string{"s3", "master", "volume", "filer"} {
			cmd.Args = append(cmd.Args, fmt.Sprintf("-%s.port=%d", part, port+2*i),
				fmt.Sprintf("-%s.port.grpc=%d", part, port+2*i+1))
		}
		cmd.Args = append(cmd.Args, flags...)
		cmd.Env = []string{"AWS_ACCESS_KEY_ID=" + ObjectAccessKey, "AWS_SECRET_ACCESS_KEY=" + ObjectSecretKey}
		return cmd
	})
}

func startObjectServer(name, dir string, port int, command func(data string) *exec.Cmd) (*ObjectServer, error) {
	s := &ObjectServer{}
	s.ready = s.prepare
	if err := s.launch(name, dir, port, command); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *ObjectServer) launch(name, dir string, port int, command func(data string) *exec.Cmd) error {
	if port < 1 || port+7 >= 32768 {
		return fmt.Errorf("%s: port %d is not below the range for outgoing connections", name, port)
	}
	s.Endpoint, s.dir = "http://"+loopback(port), filepath.Join(dir, name)
	s.subject = Subject{Name: name, Addr: loopback(port)}
	s.subject.Command = func(data string, _ map[string]string) (*exec.Cmd, error) {
		cmd := command(data)
		cmd.Dir, cmd.SysProcAttr = data, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cmd.Env = append(cmd.Env, "HOME="+dir, "AWS_EC2_METADATA_DISABLED=true")
		return cmd, nil
	}
	return s.Start()
}

// Config returns the settings for a prefix in the bucket. To go through an ObjectProxy, replace Endpoint.
func (s *ObjectServer) Config(prefix string) objectstore.Config {
	return objectstore.Config{
		URL: "s3://" + ObjectBucket + "/" + prefix, Endpoint: s.Endpoint, Region: ObjectRegion,
		AccessKeyID: ObjectAccessKey, SecretAccessKey: ObjectSecretKey,
	}
}

// Start starts the server again after Kill, with its objects, and waits until it accepts writes.
func (s *ObjectServer) Start() error {
	listener, err := net.Listen("tcp", s.subject.Addr) // or another process would be mistaken for the server
	if err != nil {
		return fmt.Errorf("starting %s: %w", s.subject.Name, err)
	}
	if err := listener.Close(); err != nil {
		return err
	}
	s.running, err = Start(s.subject, s.dir, nil)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	for err = s.ready(ctx); err != nil; err = s.ready(ctx) {
		if ctx.Err() != nil || exited(s.running.cmd.Process.Pid) {
			defer s.Kill()
			return fmt.Errorf("%s is not ready: %w; its log ends:\n%s", s.subject.Name, err, s.running.Tail())
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

// prepare creates the bucket and tests a write.
func (s *ObjectServer) prepare(ctx context.Context) error {
	client, err := minio.New(s.subject.Addr, &minio.Options{
		Creds: credentials.NewStaticV4(ObjectAccessKey, ObjectSecretKey, ""), Region: ObjectRegion, MaxRetries: 1,
	})
	if err != nil {
		return err
	}
	exists, err := client.BucketExists(ctx, ObjectBucket)
	if err == nil && !exists {
		err = client.MakeBucket(ctx, ObjectBucket, minio.MakeBucketOptions{})
	}
	if err != nil {
		return err
	}
	for range 3 { // SeaweedFS accepts a first write, and then none until its master has led for 15 s
		_, err = client.PutObject(ctx, ObjectBucket, "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		if err != nil {
			return err
		}
	}
	return client.RemoveObject(ctx, ObjectBucket, "ready", minio.RemoveObjectOptions{})
}

// Kill ends the server with SIGKILL, if it runs.
func (s *ObjectServer) Kill() {
	if s.running != nil {
		s.running.Kill()
		s.running = nil
	}
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// ListenLoopback listens on a free port from 32000 to 32767, above the ports that testkit and troupetest reserve.
func ListenLoopback() (listener net.Listener, err error) {
	for range 100 {
		if listener, err = net.Listen("tcp", loopback(32000+rand.IntN(768))); err == nil {
			break
		}
	}
	return listener, err
}
