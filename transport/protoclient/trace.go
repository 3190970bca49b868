package protoclient

import "slices"

// traceHeaders are those of W3C Trace Context and Baggage. They pass between protoactor's message headers and record
// headers, and from the input of a durable actor to its output.
var traceHeaders = []string{"traceparent", "tracestate", "baggage"}

// Headers implements OpenTelemetry's TextMapCarrier for the headers of a record:
//
//	propagator.Inject(ctx, (*protoclient.Headers)(&produce.Headers))
//	ctx = propagator.Extract(ctx, (*protoclient.Headers)(&record.Headers))
type Headers []Header

// Get returns the last value of a header, or "".
func (h *Headers) Get(key string) string {
	for _, header := range slices.Backward(*h) {
		if header.Key == key {
			return string(header.Value)
		}
	}
	return ""
}

// Set replaces a header in a copy of the slice, which may be shared with other records.
func (h *Headers) Set(key, value string) {
	*h = slices.DeleteFunc(slices.Clone(*h), func(header Header) bool { return header.Key == key })
	*h = append(*h, Header{Key: key, Value: []byte(value)})
}

// Keys returns the names of the headers.
func (h *Headers) Keys() (keys []string) {
	for _, header := range *h {
		keys = append(keys, header.Key)
	}
	return keys
}

// traceOf returns the message headers of a batch. Several records belong to several traces, so they get none.
func traceOf(records []Record) (trace map[string]string) {
	if len(records) > 1 {
		return nil
	}
	for _, header := range records[0].Headers {
		if slices.Contains(traceHeaders, header.Key) {
			if trace == nil {
				trace = map[string]string{}
			}
			trace[header.Key] = string(header.Value)
		}
	}
	return trace
}

// withTrace adds the trace of a message to the headers of a record that has none.
func withTrace(headers Headers, message map[string]string) []Header {
	if len(message) == 0 || headers.Get(traceHeaders[0]) != "" {
		return headers
	}
	for _, key := range traceHeaders {
		if value := message[key]; value != "" && headers.Get(key) == "" {
			headers.Set(key, value)
		}
	}
	return headers
}
