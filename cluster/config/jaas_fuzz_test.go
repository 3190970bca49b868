package config

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzJaas(f *testing.F) {
	f.Add(`org.apache.kafka.common.security.plain.PlainLoginModule required /* a */ username="a\"b" user_c='d';`)
	fuzztest.Run(f, func(_ *testing.T, text string) { _, _ = ParseJaas(text) })
}
