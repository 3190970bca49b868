package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/mattn/go-isatty"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// terminal is what a command sees of the shell that started it.
type terminal struct {
	in       io.Reader
	out, err io.Writer
	// inTTY, outTTY and errTTY say which of the three are terminals.
	inTTY, outTTY, errTTY bool
	colour                bool
	getenv                func(string) string
	clock                 func() time.Time // nil is the system's
	interrupted           <-chan struct{}  // closed by Ctrl-C
}

func hostTerminal() terminal {
	tty := func(f *os.File) bool { return isatty.IsTerminal(f.Fd()) }
	t := terminal{
		in: os.Stdin, out: os.Stdout, err: os.Stderr,
		inTTY: tty(os.Stdin), outTTY: tty(os.Stdout), errTTY: tty(os.Stderr),
		getenv: os.Getenv, clock: time.Now,
	}
	t.colour = t.errTTY && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	return t
}

// outColour reports whether standard output shows colours.
func (t terminal) outColour() bool {
	return t.outTTY && t.getenv("NO_COLOR") == "" && t.getenv("TERM") != "dumb"
}

// now is the time as the terminal's clock has it.
func (t terminal) now() time.Time {
	if t.clock == nil {
		return time.Now()
	}
	return t.clock()
}

// say writes one line, or several, of everything that is not data.
func (t terminal) say(format string, args ...any) {
	io.WriteString(t.err, display.VisibleBut(fmt.Sprintf(format+"\n", args...), "\n\t"))
}

// awaitInput is what read returns, or context.Canceled at an interrupt. A signal that is caught ends no read: that is left to the end of the process.
func awaitInput[T any](t terminal, read func() (T, error)) (none T, _ error) {
	select {
	case <-t.interrupted:
		return none, context.Canceled
	default:
	}
	var got T
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return got, err
	case <-t.interrupted:
		return none, context.Canceled
	}
}

// dryRunNote is said where what is printed does not show that it is one.
const dryRunNote = "a dry run: nothing is changed"

// confirm lets a person agree to what a command will destroy. yes is the value of --yes.
func (t terminal) confirm(yes bool, plan string) error {
	if yes {
		return nil
	}
	if !t.inTTY || !t.errTTY {
		return &problem.Error{What: "refused: this would " + plan, Why: "there is no terminal to ask on", Next: "add --yes, or --dry-run to see what would happen", Kind: problem.Invalid}
	}
	fmt.Fprintf(t.err, "This will %s.\nGo on? [y/N] ", display.Visible(plan))
	line, err := awaitInput(t, func() (string, error) { return bufio.NewReader(t.in).ReadString('\n') })
	if errors.Is(err, context.Canceled) {
		t.say("")
		return err
	}
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return nil
	}
	return &problem.Error{What: "nothing was done", Kind: problem.Failed}
}
