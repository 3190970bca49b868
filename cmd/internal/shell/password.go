package shell

import (
	"bufio"
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// passwordMax is the longest password taken from a file or standard input, in bytes.
const passwordMax = 4096

// NewPassword gets a password for somebody, from file, from a person who types it twice and does not see it, or from the first line of
// standard input. It never comes from the command line, which other users of the machine can see.
func (a *App) NewPassword(file string) (string, error) {
	if file != "" {
		return PasswordFile(file)
	}
	in, ok := a.terminalInput()
	if !ok {
		return awaitInput(a.Terminal, func() (string, error) { return FirstLine(a.In, "standard input") })
	}
	first, err := a.typed(in, "Password: ")
	if err != nil {
		return "", err
	}
	again, err := a.typed(in, "Again: ")
	if err == nil && first != again {
		err = problem.Usage("", "the passwords differ")
	}
	if err == nil && first == "" {
		err = problem.Usage("", "the password is empty")
	}
	return first, err
}

// terminalInput is the terminal on which somebody can type a password.
func (a *App) terminalInput() (*os.File, bool) {
	in, ok := a.In.(*os.File)
	return in, ok && a.InTTY && a.ErrTTY
}

func (a *App) typed(in *os.File, prompt string) (string, error) {
	fd := int(in.Fd())
	if before, err := term.GetState(fd); err == nil {
		defer term.Restore(fd, before) // a read that is left behind does not turn the echo on again
	}
	_, _ = io.WriteString(a.Err, prompt)
	b, err := awaitInput(a.Terminal, func() ([]byte, error) { return term.ReadPassword(fd) })
	a.Say("")
	return string(b), err
}

// PasswordFile is the first line of a file.
func PasswordFile(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", &problem.Error{What: "cannot read the password", Why: err.Error(), Kind: problem.Invalid, Cause: err}
	}
	defer f.Close()
	return FirstLine(f, name)
}

// FirstLine is a password; where is said if there is none.
func FirstLine(r io.Reader, where string) (string, error) {
	in := bufio.NewReader(io.LimitReader(r, passwordMax))
	data, err := in.ReadBytes('\n')
	encoding, _ := textfile.Detect(data)
	if err == nil && encoding != textfile.UTF8 {
		var rest []byte // in UTF-16 that byte is only part of a character
		rest, err = io.ReadAll(in)
		data = append(data, rest...)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", &problem.Error{What: "cannot read the password", Why: err.Error(), Kind: problem.Invalid, Cause: err}
	}
	text, err := textfile.Secret(data)
	if err != nil {
		return "", problem.Usage("", "cannot read the password in %s: %v", where, err)
	}
	line, _, _ := strings.Cut(text, "\n")
	if line = strings.TrimRight(line, "\r"); line == "" {
		return "", problem.Usage("put the password on the first line, or see --help", "no password in %s", where)
	}
	return line, nil
}
