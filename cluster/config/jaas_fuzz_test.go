package config

import "testing"

func FuzzJaas(f *testing.F) {
	f.Add(`org.apache.kafka.common.security.plain.PlainLoginModule required /* a */ username="a\"b" user_c='d';`)
	f.Fuzz(func(_ *testing.T, text string) { _, _ = ParseJaas(text) })
}
