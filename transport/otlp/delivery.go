package otlp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

const (
	attemptsMax    = 5 // for one batch, which is then dropped
	backoffFirst   = time.Second
	retryAfterMax  = 5 * time.Minute
	responseMax    = 64 << 10 // bytes
	reportInterval = time.Minute
)

// deliver posts a batch, and retries with exponential backoff and jitter. Close does not wait for a backoff.
// Source: the OTLP specification, "OTLP/HTTP Response".
func (e *Exporter) deliver(ctx context.Context, body []byte) error {
	err := errors.New("the exporter was closed during a backoff")
	for attempt := range attemptsMax {
		if wait := time.Until(e.notBefore); wait > 0 {
			select {
			case <-time.After(wait):
			case <-e.closing:
				return err
			}
		}
		var retry bool
		var after time.Duration
		if retry, after, err = e.post(ctx, body); !retry {
			break
		}
		backoff := backoffFirst << attempt
		e.notBefore = time.Now().Add(max(after, backoff/2+rand.N(backoff/2)))
	}
	return err
}

// post makes one attempt, and reports whether and how soon another is allowed.
func (e *Exporter) post(ctx context.Context, body []byte) (retry bool, after time.Duration, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.config.Endpoint, bytes.NewReader(body))
	if err != nil {
		return false, 0, err
	}
	maps.Copy(req.Header, *e.headers)
	req.Header.Set("Content-Type", "application/x-protobuf")
	resp, err := e.web.Do(req)
	if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
		if redirect.Location != nil {
			redirect.Location.Path = "" // it may repeat the secret path of the endpoint
		}
		return false, 0, redirect
	}
	if err != nil {
		return true, 0, errors.Unwrap(err) // without the URL, which is a secret
	}
	response, _ := io.ReadAll(resp.Body) // the status alone decides
	_ = resp.Body.Close()
	if resp.StatusCode/100 == 2 {
		e.reportPartialSuccess(response)
		return false, 0, nil
	}
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		retry = true
	}
	return retry, retryAfter(resp.Header.Get("Retry-After")), fmt.Errorf("the collector responded with %s", resp.Status)
}

// retryAfter reads a number of seconds or an HTTP date.
func retryAfter(header string) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return min(time.Until(date), retryAfterMax)
	}
	seconds, _ := strconv.ParseUint(header, 10, 32) // 0 if invalid, the maximum if too large
	return min(time.Duration(seconds)*time.Second, retryAfterMax)
}

// reportPartialSuccess logs the partial_success of an ExportTraceServiceResponse, at most once in reportInterval.
// The generated type would link gRPC.
func (e *Exporter) reportPartialSuccess(response []byte) {
	partial, _ := protowire.ConsumeBytes(field(response, 1, protowire.BytesType))
	rejected, _ := protowire.ConsumeVarint(field(partial, 1, protowire.VarintType))
	message, _ := protowire.ConsumeString(field(partial, 2, protowire.BytesType))
	e.rejected += rejected
	if (e.rejected > 0 || message != "") && time.Since(e.reported) >= reportInterval {
		e.config.Logger.Warn("tracing.endpoint reported a partial success",
			slog.Uint64("rejected_spans", e.rejected), slog.String("reason", fmt.Sprintf("%.500s", message)))
		e.rejected, e.reported = 0, time.Now()
	}
}

// field returns the encoded value of a field of a Protobuf message; nil if it is absent or the message is malformed.
func field(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		n, k, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && k == kind {
			return message[protowire.SizeTag(n):size]
		}
		message = message[size:]
	}
}
