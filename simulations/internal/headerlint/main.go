// Command headerlint reports the if and switch statements of Go files that hide a state change in their header.
//
// A header may declare variables, or assign one result to variables that its condition tests.
package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
)

func main() {
	flag.Parse()
	status := 0
	for _, name := range flag.Args() {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(2)
		}
		for _, at := range hiddenChanges(file) {
			fmt.Printf("%s: state change in a header: make it a statement of its own\n", positions.Position(at))
			status = 1
		}
	}
	os.Exit(status)
}

func hiddenChanges(file *ast.File) (found []token.Pos) {
	for node := range ast.Preorder(file) {
		var header ast.Stmt
		var condition ast.Expr
		switch s := node.(type) {
		case *ast.IfStmt:
			header, condition = s.Init, s.Cond
		case *ast.SwitchStmt:
			header, condition = s.Init, s.Tag
		case *ast.TypeSwitchStmt:
			header = s.Init
		}
		if header != nil && !allowed(header, condition) {
			found = append(found, header.Pos())
		}
	}
	return found
}

func allowed(header ast.Stmt, condition ast.Expr) bool {
	assignment, ok := header.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assignment.Tok == token.DEFINE {
		return true
	}
	if assignment.Tok != token.ASSIGN || len(assignment.Rhs) > 1 || condition == nil {
		return false
	}
	if call, ok := assignment.Rhs[0].(*ast.CallExpr); ok && isName(call.Fun, "append") {
		return false
	}
	tested := false
	for _, target := range assignment.Lhs {
		variable, ok := target.(*ast.Ident)
		if !ok {
			return false
		}
		for node := range ast.Preorder(condition) {
			tested = tested || isName(node, variable.Name)
		}
	}
	return tested
}

func isName(node ast.Node, name string) bool {
	identifier, ok := node.(*ast.Ident)
	return ok && identifier.Name == name
}
