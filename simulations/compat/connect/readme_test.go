package connect_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestTheManualPutsATableOnATopic gives a shell the commands as they stand there, but for ports.
func TestTheManualPutsATableOnATopic(t *testing.T) {
	pgPort := testkit.PortText(t)
	broker, worker := testkit.Address(t), testkit.Address(t)
	commands := manualCommands(t, "## A Postgres table on a topic")
	if len(commands) != 3 {
		t.Fatalf("these are not three commands: %q", commands)
	}
	need.Postgres(t)
	pg, err := process.StartPostgres("127.0.0.1:"+pgPort, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer pg.Remove()
	if err := pg.Exec("CREATE DATABASE shop"); err != nil {
		t.Fatal(err)
	}
	db, err := pgx.Connect(t.Context(), pg.URL("shop"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	change := func(sql string) {
		t.Helper()
		if _, err := db.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	change("ALTER ROLE postgres PASSWORD 'secret'; CREATE TABLE customers (id int PRIMARY KEY, name text); INSERT INTO customers VALUES (1, 'alice')")
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(filepath.Dir(binary), filepath.Join(dir, "bin")); err != nil {
		t.Fatal(err)
	}
	shell := func(line string) *exec.Cmd {
		cmd := exec.Command("sh", "-c", "exec env "+strings.ReplaceAll(line, "=5432", "="+pgPort))
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TROUPE_BROKERS=" + broker, "TROUPE_CONNECT=" + worker}
		return cmd
	}

	dev, _ := inTerminal(t, shell(commands[0]+" --port "+strconv.Itoa(testkit.PortOf(broker))+" --http-port "+
		testkit.PortText(t)+" --set connect.listeners=http://"+worker))
	testkit.Until(t, "the worker answers", func() bool { return states(worker) == "{}\n<nil>" })
	if said, err := shell(commands[1]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	_, shown := inTerminal(t, shell(commands[2]))
	testkit.Until(t, "the row that was there", func() bool {
		return strings.Contains(shown(), `"after":{"id":1,"name":"alice"}`)
	})
	change("UPDATE customers SET name = 'bob'")
	testkit.Until(t, "its change", func() bool { return strings.Contains(shown(), `"after":{"id":1,"name":"bob"}`) })
	dev.Kill()
	testkit.Until(t, "the slot is dropped", func() bool {
		_, err := db.Exec(t.Context(), "SELECT pg_drop_replication_slot('debezium')")
		return err == nil
	})
}

// manualCommands are those of the first block under a heading.
func manualCommands(t *testing.T, heading string) []string {
	page, err := os.ReadFile("../../../docs/connect.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n"+heading+"\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, _ = strings.Cut(block, "\n```")
	return strings.Split(strings.ReplaceAll(block, "\\\n", ""), "\n")
}

// inTerminal starts a command that runs until the test ends; shown is what it has printed so far.
func inTerminal(t *testing.T, cmd *exec.Cmd) (_ *os.Process, shown func() string) {
	out, err := os.Create(filepath.Join(t.TempDir(), "terminal"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	shown = func() string { text, _ := os.ReadFile(out.Name()); return string(text) }
	t.Cleanup(func() {
		cmd.Process.Kill()
		if cmd.Wait(); t.Failed() {
			t.Logf("%s\n%s", cmd, shown())
		}
	})
	return cmd.Process, shown
}
