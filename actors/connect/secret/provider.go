package secret

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/actors/textfile"
)

// environment has the variables whose whole name allowlist.pattern matches.
func environment(params connect.Config, _ bool) (provider, error) {
	expression, limited := params["allowlist.pattern"]
	if !limited { // an empty pattern allows nothing
		expression = ".*"
	}
	allowed, err := pattern.Whole(expression)
	if err != nil {
		return nil, fmt.Errorf("param.allowlist.pattern: %w", err)
	}
	return func(path, key string) (string, error) {
		if path != "" {
			return "", errors.New("environment variables take no path: use ${env:NAME}")
		}
		if expression == "" {
			return "", errors.New("not allowed by the empty allowlist.pattern, which allows no variable: " +
				"to allow all, set it to .*")
		}
		if !allowed.MatchString(key) {
			return "", fmt.Errorf("not allowed by allowlist.pattern %s", expression)
		}
		value, set := os.LookupEnv(key)
		if !set {
			return "", errors.New("the environment has no such variable")
		}
		return value, nil
	}, nil
}

// propertiesFiles has the keys of properties files.
func propertiesFiles(params connect.Config, strict bool) (provider, error) {
	read, err := files(params, strict)
	return func(path, key string) (string, error) {
		text, err := read(path, "")
		if err != nil {
			return "", err
		}
		values, err := properties.Map(text)
		if errors.Is(err, textfile.ErrEncoding) {
			return "", err
		}
		if err != nil { // which quotes the file
			return "", errors.New("not a valid properties file: double each backslash in a value")
		}
		value, ok := values[key]
		if !ok {
			return "", errors.New("the file has no such key")
		}
		return value, nil
	}, err
}

// directories has whole files, as they are.
func directories(params connect.Config, strict bool) (provider, error) {
	read, err := files(params, strict)
	return func(path, key string) (string, error) {
		if key == "" || strict && path == "" || filepath.Base(key) != key || key == ".." {
			return "", errors.New("invalid file name: use ${directory:PATH:FILE}")
		}
		return read(path, key)
	}, err
}

// files reads the file at path, or the file name in the directory path, if allowed.paths has it.
func files(params connect.Config, strict bool) (read func(path, name string) (string, error), err error) {
	allowed := connect.SplitList(strings.TrimRight(params.Text("allowed.paths"), ","))
	limited := len(params.List("allowed.paths")) > 0
	for i, path := range allowed {
		if !filepath.IsAbs(path) {
			return nil, fmt.Errorf("param.allowed.paths: %q does not begin with /", path)
		}
		allowed[i] = filepath.Clean(path)
	}
	return func(path, name string) (string, error) {
		file := path
		if name != "" && path != "" {
			file += "/" // filepath.Join would drop a link that is followed by ..
		}
		if file += name; file == "" {
			return "", errors.New("missing file path: use ${file:PATH:KEY}")
		}
		// Kafka checks only the directory. A worker may also allow single files in it.
		if limited && !below(allowed, path) && (strict || !below(allowed, file)) {
			return "", notAllowed(allowed, file)
		}
		text, err := bounded.ReadFile(file, properties.SizeMax)
		if strict && err == nil && !utf8.Valid(text) {
			return "", errors.New("the file is not UTF-8 text: convert it")
		}
		return string(text), err
	}, nil
}

func notAllowed(allowed []string, file string) error {
	err := fmt.Errorf("not allowed by allowed.paths %s", strings.Join(allowed, ","))
	seemsInside := slices.ContainsFunc(allowed, func(dir string) bool { return contains(dir, file) })
	if seemsInside && !below(allowed, file) {
		return fmt.Errorf("%w: a symbolic link leads out of them; add its target to allowed.paths", err)
	}
	return err
}

// below reports whether path is in an allowed one, with symbolic links followed in both, as in Kafka 4.4.
func below(allowed []string, path string) bool {
	if wd, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		path = wd + "/" + path
	}
	target, missing := filepath.EvalSymlinks(path)
	return slices.ContainsFunc(allowed, func(dir string) bool {
		if missing != nil { // reading it fails with a better error
			return contains(dir, path)
		}
		dir, err := filepath.EvalSymlinks(dir)
		return err == nil && contains(dir, target)
	})
}

func contains(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}
