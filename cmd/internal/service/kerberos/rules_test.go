package kerberos

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

var ruleCases = []struct{ rules, name, want string }{
	{`DEFAULT`, "alice/admin@A", "alice"},
	{`DEFAULT`, "alice@B", "no rule"},
	{`RULE:[1:$1@$0](.*@B)s/@.*//L,DEFAULT`, "Alice@B", "alice"},
	{`RULE:[1:$1@$0](.*@B)s/@.*///U`, "Alice@B", "ALICE"},
	{`RULE:[1:$1@$0](a@B)s/@.*//`, "aa@B", "no rule"},
	{`RULE:[2:$1@$0]([nd]n@A)s/.*/hdfs/,DEFAULT`, "nn/host@A", "hdfs"},
	{`RULE:[2:$2]s/\./_/g`, "a/b.c.d@A", "b_c_d"},
	{`RULE:[2:$2]s/\./_/`, "a/b.c.d@A", "b_c.d"},
	{`RULE:[1:$1]s/(?<first>.)(.*)/$21${first}\$/`, "abc@A", "bc1a$"},
	{`RULE:[1:$1@$0],DEFAULT`, "alice@A", "has / or @"},
	{`RULE:[1:$1]s/.*//`, "alice@A", "empty"},
	{`RULE:[1:$2]`, "alice@A", "must be $0 to $1"},
	{`RULE:[1:$1]s/a/$1/`, "alice@A", "names no group"},
	{`RULE:[1:$1]s/.*/x/g`, "alice@A", "remove g"},
	{`RULE:[1:$1]s/a(?=l)/x/`, "alice@A", "RE2"},
	{`RULE:[1:$1]([a-z&&[^b]]+)`, "alice@A", "intersections"},
}

func mapped(list, name string) (string, error) {
	all, err := parseRules(strings.Split(list, ","), "A")
	if err != nil {
		return "", err
	}
	p, err := parsePrincipal(name, "A")
	if err != nil {
		return "", err
	}
	return all.user(p)
}

func TestRulesMapPrincipals(t *testing.T) {
	for _, c := range ruleCases {
		if got, err := mapped(c.rules, c.name); got != c.want &&
			(err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s of %s: %q, %v; want %s", c.rules, c.name, got, err, c.want)
		}
	}
}

func FuzzRules(f *testing.F) {
	for _, c := range ruleCases {
		f.Add(c.rules, c.name)
	}
	fuzztest.Run(f, func(t *testing.T, list, name string) {
		if got, err := mapped(list, name); err == nil && (got == "" || strings.ContainsAny(got, "/@")) {
			t.Fatalf("user %q", got)
		}
	})
}
