package codec

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// Retry says how requests are repeated after a transient error. The zero value tries once, without a timeout.
type Retry struct {
	Max     int           // retries after the first attempt
	Backoff time.Duration // before the first retry; it doubles with each
	Timeout time.Duration // of an attempt, which may be several requests; no attempt starts after this long
}

// Do calls attempt until it returns anything but a transient ErrRegistry.
func (r Retry) Do(ctx context.Context, attempt func(context.Context) error) error {
	for began := time.Now(); ; r.Max, r.Backoff = r.Max-1, 2*r.Backoff {
		err := r.once(ctx, attempt)
		if r.Max <= 0 || !IsTransient(err) || r.Timeout > 0 && time.Since(began)+r.Backoff > r.Timeout {
			return err
		}
		select {
		case <-time.After(r.Backoff):
		case <-ctx.Done():
			return err
		}
	}
}

func (r Retry) once(ctx context.Context, attempt func(context.Context) error) error {
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	return attempt(ctx)
}

// IsTransient reports an ErrRegistry without a response, or with one that is not about the request: a server error,
// a timeout, a rate limit, or credentials that may not have reached every node yet.
func IsTransient(err error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	if !ok {
		return errors.Is(err, ErrRegistry)
	}
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	}
	return response.StatusCode >= http.StatusInternalServerError
}
