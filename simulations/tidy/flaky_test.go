package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// literalPortsAllowed are the files and folders whose literal ports cannot collide, with the reason.
var literalPortsAllowed = map[string]string{
	"simulations/internal/deploy":              "has its own network namespace",
	"simulations/tidy/flaky_test.go":           "the examples of the rule",
	"simulations/chaos/backup_runbook_test.go": "replaces the address in the manual",
	"actors/connect/worker/swarm_test.go":      "uses an in-memory network",
	"cmd/cli/console_test.go":                  "occupies a default port, unless it is busy already",
	"cmd/cli/registry_security_test.go":        "occupies a default port, unless it is busy already",
	"cluster/config":                           "opens no sockets",
	"cluster/controller":                       "opens no sockets",
	"transport/icebergcatalog/catalog_test.go": "opens no socket at the address",
	"transport/kafka/authentication_test.go":   "opens no socket at the address",
	"transport/kafka/world_test.go":            "opens no socket at the address",
}

// timeLimitsAllowed are the files that may set an upper limit on elapsed time, with the reason.
var timeLimitsAllowed = map[string]string{
	"actors/connect/worker/worker_test.go":            "measures inside inVirtualTime",
	"simulations/compat/connect/mirror_scale_test.go": "a measurement that runs only on request",
	"simulations/compat/strangers_test.go":            "applies only to the measurement with STRANGERS=1",
}

var (
	// reservedPort matches an address or flag with a port in the range of testkit and troupetest.
	reservedPort = regexp.MustCompile(`(127\.0\.0\.1:|localhost:|\[::1\]:|://:|-port[ =])[123]\d{4}\b`)
	portArgument = regexp.MustCompile(`^[1-9][\d_]{3,}$|:[1-9]\d*"$`)
	listens      = regexp.MustCompile(`^((net|tls)\.Listen|kfake\.Ports|testkit\.Loopback|process\.\w+)$`)
	hangGuard    = regexp.MustCompile(`testkit\.Timeout|time\.(Minute|Hour)`)
)

func literalPorts(f *source) (found []token.Pos) {
	for node := range ast.Preorder(f.file) {
		switch n := node.(type) {
		case *ast.BasicLit:
			if reservedPort.MatchString(n.Value) {
				found = append(found, n.Pos())
			}
		case *ast.CallExpr:
			literal := slices.ContainsFunc(n.Args, isLiteralPort) && listens.MatchString(types.ExprString(n.Fun))
			if literal || hasPortFlag(n.Args) {
				found = append(found, n.Pos())
			}
		case *ast.CompositeLit:
			if hasPortFlag(n.Elts) {
				found = append(found, n.Pos())
			}
		}
	}
	return found
}

func literalText(e ast.Expr) string {
	if literal, ok := e.(*ast.BasicLit); ok {
		return literal.Value
	}
	return ""
}

func isLiteralPort(e ast.Expr) bool { return portArgument.MatchString(literalText(e)) }

func hasPortFlag(args []ast.Expr) bool {
	for i := 1; i < len(args); i++ {
		value := strings.Trim(literalText(args[i]), `"`)
		if strings.HasSuffix(literalText(args[i-1]), `-port"`) && portArgument.MatchString(value) {
			return true
		}
	}
	return false
}

// timeLimits finds upper limits on time.Since, except in files that use virtual time. Limits in minutes end tests that
// hang.
func timeLimits(f *source) (found []token.Pos) {
	if _, virtual := f.imports()["testing/synctest"]; virtual {
		return nil
	}
	variables := map[string]bool{}
	elapsed := func(e ast.Expr) bool {
		if name, ok := e.(*ast.Ident); ok {
			return variables[name.Name]
		}
		call, ok := e.(*ast.CallExpr)
		return ok && types.ExprString(call.Fun) == "time.Since"
	}
	for node := range ast.Preorder(f.file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			clear(variables)
		case *ast.AssignStmt:
			if elapsed(n.Rhs[0]) {
				variables[types.ExprString(n.Lhs[0])] = true
			}
		case *ast.BinaryExpr:
			if n.Op == token.GTR && elapsed(n.X) && !hangGuard.MatchString(types.ExprString(n.Y)) {
				found = append(found, n.Pos())
			}
		}
	}
	return found
}

// banInTests reports what find finds in test files, and the exceptions that no file needs.
func banInTests(t *testing.T, find func(*source) []token.Pos, allowed map[string]string, advice string) {
	tree, needed := load(t), map[string]bool{}
	for _, f := range tree.files {
		if !f.test {
			continue
		}
		for _, pos := range find(f) {
			needed[f.path], needed[f.pkg] = true, true
			if allowed[f.path] == "" && allowed[f.pkg] == "" {
				t.Errorf("%s: %s", tree.at(pos), advice)
			}
		}
	}
	for where := range allowed {
		if !needed[where] {
			t.Errorf("%s needs no exception", where)
		}
	}
}

func TestNoTestListensOnALiteralPort(t *testing.T) {
	banInTests(t, literalPorts, literalPortsAllowed, "literal port: use testkit.Address or testkit.Ports")
}

func TestNoTestLimitsWallClockTime(t *testing.T) {
	banInTests(t, timeLimits, timeLimitsAllowed, "limit on wall-clock time: use testing/synctest or testkit.LimitCPU")
}

func TestPortAndTimeRulesCanFail(t *testing.T) {
	for code, want := range map[string]int{
		`start("listeners=PLAINTEXT://127.0.0.1:20669")`:  1,
		`start("dev", "--port", "9092")`:                  1,
		`net.Listen("tcp", ":8080")`:                      1,
		`net.Listen("tcp", "127.0.0.1:0")`:                0,
		`process.Members(binary, 3, 21_130)`:              1,
		`process.Members(binary, 3, port)`:                0,
		`if took := time.Since(a); took > time.Second {}`: 1,
		`if time.Since(a) < time.Second {}`:               0,
		`if time.Since(a) > testkit.Timeout {}`:           0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package x; func f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		f := &source{file: file}
		if got := len(literalPorts(f)) + len(timeLimits(f)); got != want {
			t.Errorf("%s: %d findings, want %d", code, got, want)
		}
	}
}
