// Command apidiff prints the incompatible changes between the modules in two directories:
//
//	apidiff OLD NEW PACKAGE...
//
// It is golang.org/x/exp/cmd/apidiff -m -incompatible, except that it follows aliases into other packages of the
// module. It has its own go.mod to keep its dependencies out of the product's.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: apidiff OLD NEW PACKAGE...")
	}
	// With the flags of the Makefile, the packages of a release are already in the build cache.
	old, errOld := load(os.Args[1], os.Args[3:], "-gcflags=./...=-l -dwarf=false")
	now, errNow := load(os.Args[2], os.Args[3:])
	if err := errors.Join(errOld, errNow); err != nil {
		log.Fatal(err)
	}
	followAliases(old, now)
	if err := apidiff.ModuleChanges(old, now).TextIncompatible(os.Stdout, false); err != nil {
		log.Fatal(err)
	}
}

// load returns the importable packages that match the patterns, sorted. They share one object for each type.
func load(dir string, patterns []string, buildFlags ...string) (*apidiff.Module, error) {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode, BuildFlags: buildFlags}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
		return nil, fmt.Errorf("cannot load the packages in %s", dir)
	}
	m := &apidiff.Module{Path: loaded[0].Module.Path}
	for _, p := range loaded {
		if !isInternal(p.Types) {
			m.Packages = append(m.Packages, p.Types)
		}
	}
	slices.SortFunc(m.Packages, func(a, b *types.Package) int { return strings.Compare(a.Path(), b.Path()) })
	return m, nil
}

func isInternal(p *types.Package) bool { return strings.Contains(p.Path()+"/", "/internal/") }

// followAliases gives each released type the same package and name in both versions. apidiff identifies a type of
// another package by these alone, and compares fields and methods only in the package that declares the type.
func followAliases(old, now *apidiff.Module) {
	current := map[string]*types.Scope{}
	for _, p := range now.Packages {
		current[p.Path()] = p.Scope()
	}
	for _, p := range old.Packages {
		for _, name := range p.Scope().Names() {
			released := p.Scope().Lookup(name)
			was := declaration(old, released)
			if was == nil {
				continue
			}
			if isInternal(was.Pkg()) { // the release has the alias too
				rename(was, released)
			}
			scope := current[p.Path()]
			if scope == nil || was.Pkg() != p || was.Name() != name {
				continue
			}
			alias := scope.Lookup(name)
			if is := declaration(now, alias); is != nil && is.Pkg() != alias.Pkg() {
				rename(is, alias)
			}
		}
	}
	seen := map[types.Type]bool{}
	for _, p := range old.Packages {
		for _, name := range p.Scope().Names() {
			if scope := current[p.Path()]; scope != nil && scope.Lookup(name) != nil {
				followInternal(p.Scope().Lookup(name).Type(), scope.Lookup(name).Type(), seen)
			}
		}
	}
}

// followInternal walks two versions of a type. An internal type without an alias, which no program can name, may move
// to another package if it keeps its name.
func followInternal(old, now types.Type, seen map[types.Type]bool) {
	old, now = types.Unalias(old), types.Unalias(now)
	if seen[old] {
		return
	}
	seen[old] = true
	was, _ := old.(*types.Named)
	is, _ := now.(*types.Named)
	if was != nil && is != nil && was.Obj().Pkg() != nil && isInternal(was.Obj().Pkg()) {
		if was.Obj().Name() == is.Obj().Name() {
			rename(is.Obj(), was.Obj())
		}
		return
	}
	current := parts(now)
	for name, part := range parts(old) {
		if current[name] != nil {
			followInternal(part, current[name], seen)
		}
	}
}

// parts returns the types that a program can reach from a type in one step, by their roles.
func parts(t types.Type) map[string]types.Type {
	out := map[string]types.Type{}
	add := func(member types.Object) {
		if member.Exported() {
			out[member.Name()] = member.Type()
		}
	}
	switch t := t.(type) {
	case *types.Named:
		out["underlying"] = t.Underlying()
		for method := range t.Methods() {
			add(method)
		}
	case *types.Struct:
		for field := range t.Fields() {
			add(field)
		}
	case *types.Signature:
		out["parameters"], out["results"] = t.Params(), t.Results()
	case *types.Tuple:
		for i := range t.Len() {
			out[fmt.Sprint(i)] = t.At(i).Type()
		}
	case interface{ Elem() types.Type }:
		out["element"] = t.Elem()
	}
	return out
}

// declaration returns that of the module's defined type for which obj is an exported name, or nil.
func declaration(m *apidiff.Module, obj types.Object) *types.TypeName {
	if name, ok := obj.(*types.TypeName); !ok || !name.Exported() {
		return nil
	}
	named, ok := types.Unalias(obj.Type()).(*types.Named)
	if !ok || named.Origin() != named || named.Obj().Pkg() == nil ||
		!strings.HasPrefix(named.Obj().Pkg().Path()+"/", m.Path+"/") {
		return nil
	}
	return named.Obj()
}

// rename changes a declaration in place, so that every use of the type has the alias's package and name.
func rename(declared *types.TypeName, alias types.Object) {
	*declared = *types.NewTypeName(declared.Pos(), alias.Pkg(), alias.Name(), declared.Type())
}
