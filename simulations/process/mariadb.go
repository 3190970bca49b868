package process

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql" // the driver of that name
)

// MariaDB is a server from the system's packages, with a directory and a port of its own. It writes a row-based binary log. The superuser root has no password, and there
// is a database test.
type MariaDB struct {
	Addr string
	Log  string // the file that holds what the server printed

	program  string // of the server
	dir      string
	settings []string
	cmd      *exec.Cmd
}

// StartMariaDB makes an empty server that listens on addr; settings are those of my.cnf. Remove ends it. It needs Debian's package mariadb-server, or the programs
// mariadb-install-db and mariadbd in the PATH.
func StartMariaDB(addr string, settings map[string]string) (*MariaDB, error) {
	if _, err := exec.LookPath("mariadbd"); err != nil {
		return nil, fmt.Errorf("there is no MariaDB here (apt-get install mariadb-server): %w", err)
	}
	return makeServer("mariadbd", addr, settings, "mariadb-install-db", "--auth-root-authentication-method=normal", "--skip-name-resolve")
}

// StartMySQL is StartMariaDB with the program mysqld of MySQL 8 or later, which Debian does not have: conda-forge's package mysql-server does.
func StartMySQL(mysqld, addr string, settings map[string]string) (*MariaDB, error) {
	first, err := os.CreateTemp("", "mysql-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(first.Name())
	first.WriteString("CREATE USER root;\nGRANT ALL ON *.* TO root WITH GRANT OPTION;\n") // its own is for the socket alone
	first.Chmod(0o644)
	first.Close()
	settings = maps.Clone(settings)
	settings["mysqlx"] = "OFF"
	return makeServer(mysqld, addr, settings, mysqld, "--initialize-insecure", "--init-file="+first.Name())
}

func makeServer(program, addr string, settings map[string]string, installer string, args ...string) (*MariaDB, error) {
	dir, err := os.MkdirTemp("", "mariadb-")
	if err != nil {
		return nil, err
	}
	m := &MariaDB{Addr: addr, Log: filepath.Join(dir, "log"), program: program, dir: dir, settings: Properties(settings)}
	os.Chmod(dir, 0o755) // the server of root runs as another user
	// A starting server deletes every temporary table in its tmpdir, so servers must not share one.
	if err := errors.Join(os.Mkdir(m.tmpdir(), 0o777), os.Chmod(m.tmpdir(), 0o777)); err != nil {
		return nil, err
	}
	m.settings, args = append(m.settings, "tmpdir="+m.tmpdir()), append(args, "--tmpdir="+m.tmpdir())
	install := exec.Command(installer, m.as(append([]string{"--no-defaults", "--datadir=" + m.Data()}, args...)...)...)
	if out, failed := install.CombinedOutput(); failed != nil {
		err = fmt.Errorf("making a database directory: %w\n%s", failed, out)
	} else if err = m.Start(); err == nil {
		// Everybody may do everything in a database of that name, unless these rights are taken away.
		err = m.Exec("CREATE DATABASE IF NOT EXISTS test", "DELETE FROM mysql.db", "FLUSH PRIVILEGES")
	}
	if err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	return m, nil
}

// Data is the directory with its tables and its log.
func (m *MariaDB) Data() string { return filepath.Join(m.dir, "data") }

func (m *MariaDB) tmpdir() string { return filepath.Join(m.dir, "tmp") }

// as has the server run as the user that the package made for it, since it refuses to run as root.
func (m *MariaDB) as(args ...string) []string {
	if os.Getuid() == 0 {
		return append(args, "--user=mysql")
	}
	return args
}

// Start starts the server again after Stop or Kill, and waits until it answers. settings overrule those from before, as name=value.
func (m *MariaDB) Start(settings ...string) error {
	m.settings = append(m.settings, settings...)
	host, port, _ := strings.Cut(m.Addr, ":")
	args := m.as("--no-defaults", "--datadir="+m.Data(), "--bind-address="+host, "--port="+port, "--socket="+filepath.Join(m.Data(), "socket"),
		"--pid-file="+filepath.Join(m.Data(), "pid"), "--skip-name-resolve", "--log-bin=binlog", "--binlog-format=ROW", "--server-id=1", "--innodb-buffer-pool-size=64M")
	for _, s := range m.settings {
		args = append(args, "--"+s)
	}
	m.cmd = exec.Command(m.program, args...)
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return serve(m, m.cmd, m.Log)
}

// URL is how the superuser connects to a database; test is always there.
func (m *MariaDB) URL(database string) string { return "mysql://root@" + m.Addr + "/" + database }

// Exec runs statements in no database, one after the other.
func (m *MariaDB) Exec(statements ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	db, err := sql.Open("mysql", "root@tcp("+m.Addr+")/")
	if err != nil {
		return err
	}
	defer db.Close()
	for _, s := range statements {
		if _, err := db.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// Kill ends the server with SIGKILL.
func (m *MariaDB) Kill() {
	m.cmd.Process.Kill()
	m.cmd.Wait()
}

// Stop ends the server as a restart does.
func (m *MariaDB) Stop() {
	m.cmd.Process.Signal(syscall.SIGTERM)
	m.cmd.Wait()
}

// Remove kills the server and removes its directory.
func (m *MariaDB) Remove() {
	m.Kill()
	os.RemoveAll(m.dir)
}
