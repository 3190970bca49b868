package bucket

import (
	"errors"
	"fmt"
	"io/fs"
)

// CheckDistinct fails if another client reaches the same store. It writes only through c.
func (c Client) CheckDistinct(other Client, then func(error)) {
	key := fmt.Sprintf("%s%016x", probePrefix, c.ctx.Rand())
	c.Upload(key, probeData, func(err error) {
		if err != nil {
			then(err)
			return
		}
		other.Read(key, int64(len(probeData)), func(_ []byte, err error) {
			switch {
			case err == nil:
				err = &Error{MoveBlocked, "remote.storage.previous.url is another name of the same store: " +
					"remove that setting, and delete nothing"}
			case errors.Is(err, fs.ErrNotExist):
				err = nil
			}
			c.Delete([]string{key}, func(failure error) { then(errors.Join(err, failure)) })
		})
	})
}
