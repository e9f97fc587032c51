package compat

import (
	"errors"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// exportedTypes returns the types of the promised packages of v, by import path and name. It reads the source, which
// is much faster than compiling. The importer provides the standard library, and the types of other projects are invalid.
func exportedTypes(t *testing.T, v version, standard types.Importer) map[string]types.Type {
	t.Helper()
	source := &sourceTree{v.dir, standard, token.NewFileSet(), make(map[string]*types.Package)}
	exported := make(map[string]types.Type)
	for _, dir := range v.promisedPackages(t) {
		pkg, err := source.Import(path.Join(rootModule, dir))
		must(t, err)
		for _, name := range pkg.Scope().Names() {
			if declared, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && declared.Exported() {
				exported[pkg.Path()+"."+name] = declared.Type()
			}
		}
	}
	if len(exported) == 0 {
		t.Fatalf("found no exported types in %s", v.dir)
	}
	return exported
}

// A sourceTree imports the declarations of one version's packages.
type sourceTree struct {
	dir      string
	standard types.Importer
	files    *token.FileSet
	packages map[string]*types.Package
}

// Import implements [types.Importer].
func (s *sourceTree) Import(name string) (*types.Package, error) {
	dir, own := strings.CutPrefix(name, rootModule)
	switch {
	case !strings.Contains(name, "."):
		return s.standard.Import(name)
	case !own:
		return nil, errors.New("the package belongs to another project")
	case s.packages[name] != nil:
		return s.packages[name], nil
	}
	files, err := s.parse(filepath.Join(s.dir, dir))
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
	s.packages[name], _ = config.Check(name, s.files, files, nil) // each import of another project is an error
	return s.packages[name], nil
}

// parse returns the files of the package in dir, without its tests.
func (s *sourceTree) parse(dir string) (files []*ast.File, err error) {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	for _, name := range pkg.GoFiles {
		file, err := parser.ParseFile(s.files, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}
