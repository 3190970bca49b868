package process

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// Postgres is a PostgreSQL server from the system's packages, with a directory, a port and a superuser of its own: postgres, whose password is postgres. It takes
// logical replication. Root has it run as another user, since it refuses to run as root.
type Postgres struct {
	Addr string
	Log  string // the file that holds what the server printed

	bin, dir string
	settings []string
	account  *syscall.Credential // nil: that of this process
	cmd      *exec.Cmd
}

// StartPostgres makes an empty server that listens on addr; settings are those of postgresql.conf. Remove ends it. It needs Debian's package postgresql, or the
// programs initdb and postgres in the PATH.
func StartPostgres(addr string, settings map[string]string) (*Postgres, error) {
	bin, err := postgresPrograms()
	if err != nil {
		return nil, err
	}
	return StartPostgresFrom(bin, addr, settings)
}

// StartPostgresFrom is StartPostgres with the programs in the directory bin.
func StartPostgresFrom(bin, addr string, settings map[string]string) (*Postgres, error) {
	dir, err := os.MkdirTemp("", "postgres-")
	if err != nil {
		return nil, err
	}
	p := &Postgres{Addr: addr, Log: filepath.Join(dir, "log"), bin: bin, dir: dir, settings: Properties(settings)}
	if err = p.create(); err == nil {
		err = p.Start()
	}
	if err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	return p, nil
}

// postgresPrograms is the directory of initdb and postgres, of the newest release that is installed.
func postgresPrograms() (string, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) > 0 {
		release := func(name string) int { n, _ := strconv.Atoi(strings.Split(name, "/")[4]); return n }
		newest := slices.MaxFunc(found, func(a, b string) int { return release(a) - release(b) })
		return filepath.Dir(newest), nil
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		return "", fmt.Errorf("there is no PostgreSQL here (apt-get install postgresql): %w", err)
	}
	return filepath.Dir(initdb), nil
}

func (p *Postgres) create() error {
	password := filepath.Join(p.dir, "password")
	if err := os.WriteFile(password, []byte("postgres\n"), 0o600); err != nil {
		return err
	}
	if os.Getuid() == 0 {
		if err := p.giveAway(p.dir, password); err != nil {
			return err
		}
	}
	initdb := p.command("initdb", "-D", p.data(), "-U", "postgres", "-A", "scram-sha-256", "--pwfile", password, "-N", "-E", "UTF8", "--locale", "C")
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("making a database directory: %w\n%s", err, out)
	}
	return nil
}

// giveAway has the server run as the user that the package made for it, or nobody, who then owns files.
func (p *Postgres) giveAway(files ...string) error {
	u, err := user.Lookup("postgres")
	if err != nil {
		u, err = user.Lookup("nobody")
	}
	if err != nil {
		return fmt.Errorf("PostgreSQL does not run as root, and there is no other user for it: %w", err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	p.account = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	for _, f := range files {
		if err := os.Chown(f, uid, gid); err != nil {
			return err
		}
	}
	return nil
}

func (p *Postgres) data() string { return filepath.Join(p.dir, "data") }

func (p *Postgres) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, program), args...)
	cmd.Dir = p.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.account, Pdeathsig: syscall.SIGQUIT}
	return cmd
}

// Start starts the server again after Stop or Kill, and waits until it answers. settings overrule those from before, as name=value.
func (p *Postgres) Start(settings ...string) error {
	host, port, _ := strings.Cut(p.Addr, ":")
	p.settings = append(p.settings, settings...)
	args := []string{"-D", p.data(), "-h", host, "-p", port, "-k", p.dir, "-c", "wal_level=logical", "-c", "fsync=off"}
	for _, s := range p.settings {
		args = append(args, "-c", s)
	}
	p.cmd = p.command("postgres", args...)
	return serve(p, p.cmd, p.Log)
}

// URL is how the superuser connects to a database; postgres is always there.
func (p *Postgres) URL(database string) string {
	return fmt.Sprintf("postgres://postgres:postgres@%s/%s?sslmode=disable", p.Addr, database)
}

// Exec runs statements in the database postgres, each text in a transaction of its own unless it says otherwise.
func (p *Postgres) Exec(sql ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := pgx.Connect(ctx, p.URL("postgres"))
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	for _, statements := range sql {
		if _, err := c.PgConn().Exec(ctx, statements).ReadAll(); err != nil {
			return fmt.Errorf("%s: %w", statements, err)
		}
	}
	return nil
}

// Kill ends the server and all its processes with SIGKILL.
func (p *Postgres) Kill() {
	p.cmd.Process.Signal(syscall.SIGSTOP) // so that there will be no more of them
	all := children(p.cmd.Process.Pid)
	p.cmd.Process.Kill()
	for _, pid := range all {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	p.cmd.Wait()
	for _, pid := range all { // they share memory that the next server would find in use
		for end := time.Now().Add(10 * time.Second); syscall.Kill(pid, 0) == nil && !exited(pid) && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}
}

// children are the processes that a process has started and that still run.
func children(of int) (pids []int) {
	found, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, name := range found {
		raw, err := os.ReadFile(name)
		if err != nil {
			continue // it has ended
		}
		fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+2:]))
		if parent, _ := strconv.Atoi(fields[1]); parent == of {
			pid, _ := strconv.Atoi(strings.Split(name, "/")[2])
			pids = append(pids, pid)
		}
	}
	return pids
}

// Stop ends the server as a restart does: connections are closed, what was committed is on disk.
func (p *Postgres) Stop() {
	p.cmd.Process.Signal(syscall.SIGINT)
	p.cmd.Wait()
}

// Remove kills the server and removes its directory.
func (p *Postgres) Remove() {
	p.Kill()
	os.RemoveAll(p.dir)
}
