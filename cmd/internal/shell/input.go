package shell

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// inputBytesMax bounds a file that is read as a whole: a million exported offsets and more.
	inputBytesMax = 256 << 20
	// byteOrderMark is what editors and spreadsheets of Windows put before text in UTF-8.
	byteOrderMark = "\ufeff"
)

// FileOrInput has all the text of a file, or of standard input if the name is -.
func (a *App) FileOrInput(name string) ([]byte, error) {
	in := a.In
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	raw, err := awaitInput(a.Terminal, func() ([]byte, error) { return io.ReadAll(io.LimitReader(in, inputBytesMax+1)) })
	if err == nil && len(raw) > inputBytesMax {
		err = &problem.Error{What: fmt.Sprintf("%s has more than %d MiB", name, inputBytesMax>>20)}
	}
	return bytes.TrimPrefix(raw, []byte(byteOrderMark)), err
}
