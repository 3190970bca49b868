package clienttime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Restore has nothing to do.
//
// Deprecated: franz-go reads every timestamp correctly from v1.22.5 on, which this module requires.
func Restore(context.Context, *kgo.Client, []*kgo.Record) error { return nil }

// RestoreFetches has nothing to do.
//
// Deprecated: see Restore.
func RestoreFetches(context.Context, *kgo.Client, kgo.Fetches) error { return nil }
