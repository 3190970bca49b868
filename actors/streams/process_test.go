package streams

import (
	"fmt"
	"strings"
	"testing"
)

// The record went nowhere, after it had changed the stores on its way.
func TestAProcessorThatEmitsWhileItStartsIsToldSo(t *testing.T) {
	b := NewBuilder("app")
	To(Process(From(b, words), "early", func(_ *Context, emit func(Record[string, string])) func(Record[string, string]) error {
		emit(Record[string, string]{Key: "k", Value: "hello"})
		return func(Record[string, string]) error { return nil }
	}), Topic[string, string]{Name: "out"})
	defer func() {
		if said := fmt.Sprint(recover()); !strings.Contains(said, "processor early emits") {
			t.Errorf("it is told: %s", said)
		}
	}()
	onePartition(b)
}
