package catalog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// Name identifies a table.
type Name struct{ Namespace, Table string }

func (n Name) String() string { return n.Namespace + "." + n.Table }

// Version is one state of a table.
type Version struct {
	*format.Metadata
	File string // the URL of the metadata file
}

var (
	// ErrNoTable means that the catalog responded and has no such table.
	ErrNoTable = errors.New("the table does not exist")
	// ErrConflict means that the table has changed. The commit may be that change, if its request was repeated.
	ErrConflict = errors.New("the table was changed concurrently")
	// ErrTransforms means that the catalog has refused a partition spec with transforms, as Unity Catalog does.
	ErrTransforms = errors.New("the catalog refuses this partitioning")
)

// Catalog has the current version of tables. After any error of Create and Commit, they may have taken effect.
type Catalog interface {
	// Read returns the metadata file of a table and its content, and changes nothing.
	Read(ctx context.Context, name Name) (file string, content []byte, err error)
	// Tables returns names that include those of all tables of a namespace.
	Tables(ctx context.Context, namespace string) ([]string, error)
	// Load is Read for a writer.
	Load(ctx context.Context, name Name) (Version, error)
	// Create creates a table unless it exists. The catalog may choose other field IDs.
	Create(ctx context.Context, name Name, schema format.Schema, properties map[string]string) error
	// Commit applies a change, unless the table is no longer base in what the change depends on.
	Commit(ctx context.Context, name Name, base Version, change format.Change) (Version, error)
}

func parse(file string, content []byte) (Version, error) {
	m, err := format.ParseMetadata(content)
	if err != nil {
		return Version{}, fmt.Errorf("cannot use %s: %w", file, err)
	}
	return Version{m, file}, nil
}

// Store is a catalog without a server, in the layout of Iceberg's Hadoop catalog. A commit creates the next
// WAREHOUSE/NAMESPACE/TABLE/metadata/vN.metadata.json, which fails if that exists. The highest N is current.
// version-hint.text repeats it for readers that cannot list.
type Store struct {
	Files     *Files
	Warehouse string // without a slash at the end

	fenced, unfenced atomic.Bool // the store has refused to create a file twice, or has done so
}

func (s *Store) location(name Name) string {
	return s.Warehouse + "/" + name.Namespace + "/" + name.Table
}

func (s *Store) directory(name Name) string { return s.location(name) + "/metadata" }

func versionName(n int) string { return fmt.Sprintf("v%d.metadata.json", n) }

var versionPattern = regexp.MustCompile(`(?:^|/)v(\d{1,15})(\.gz)?\.metadata\.json$`)

// numberOf returns 0 for other files.
func numberOf(file string) (n int) {
	if m := versionPattern.FindStringSubmatch(file); m != nil {
		n, _ = strconv.Atoi(m[1])
	}
	return n
}

// versions returns the numbers in ascending order.
func (s *Store) versions(ctx context.Context, name Name) (numbers []int, err error) {
	files, err := s.Files.List(ctx, s.directory(name), "v")
	for _, file := range files {
		if n := numberOf(file); n > 0 && file != versionName(n) {
			return nil, fmt.Errorf("%s/%s is compressed, which is not supported", s.directory(name), file)
		} else if n > 0 {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// Read implements Catalog.
func (s *Store) Read(ctx context.Context, name Name) (string, []byte, error) {
	numbers, err := s.versions(ctx, name)
	if err != nil {
		return "", nil, err
	} else if numbers == nil {
		return "", nil, ErrNoTable
	}
	file := s.directory(name) + "/" + versionName(slices.Max(numbers))
	content, err := s.Files.Read(ctx, file)
	return file, content, err
}

// Load also repairs the hint, which a crash or a slower writer leaves behind.
func (s *Store) Load(ctx context.Context, name Name) (Version, error) {
	file, content, err := s.Read(ctx, name)
	if err != nil {
		return Version{}, err
	}
	v, err := parse(file, content)
	if err != nil {
		return v, err
	}
	if strings.TrimSuffix(Normalize(v.Location), "/") != s.location(name) {
		return v, fmt.Errorf("the table at %s was moved or copied from %s, where its metadata still points",
			s.location(name), v.Location)
	}
	if hint, _ := s.Files.Read(ctx, s.hint(name)); string(hint) != strconv.Itoa(numberOf(file)) {
		err = s.announce(ctx, name, numberOf(file))
	}
	if err != nil {
		return v, err
	}
	return v, s.checkFencing(ctx, name, numberOf(file))
}

// checkFencing notes if the store overwrites a file that it is asked to create, because two writers could then commit
// the same version. It tries the hint, which is harmless to overwrite, and twice, in case that was just deleted.
func (s *Store) checkFencing(ctx context.Context, name Name, number int) error {
	if s.fenced.Load() || s.unfenced.Load() {
		return nil
	}
	for range 2 {
		err := s.Files.create(ctx, s.hint(name), []byte(strconv.Itoa(number)))
		if errors.Is(err, fs.ErrExist) {
			s.fenced.Store(true)
			return nil
		} else if err != nil {
			return err
		}
	}
	s.unfenced.Store(true)
	return nil
}

// Warning is empty unless the store is known to be unable to reject a stale writer's commit.
func (s *Store) Warning() string {
	if !s.unfenced.Load() {
		return ""
	}
	return fmt.Sprintf("%s ignores conditional writes (If-None-Match: *), so commits could be lost: set "+
		"iceberg.storage.url to another store (gs:// for Google Cloud Storage), or set iceberg.rest.url", s.Warehouse)
}

func (s *Store) hint(name Name) string { return s.directory(name) + "/version-hint.text" }

func (s *Store) announce(ctx context.Context, name Name, number int) error {
	return s.Files.replace(ctx, s.hint(name), []byte(strconv.Itoa(number)))
}

// Create implements Catalog.
func (s *Store) Create(ctx context.Context, name Name, schema format.Schema, properties map[string]string) error {
	m := format.NewMetadata(uuid.New().String(), s.location(name), schema, properties, time.Now().UnixMilli())
	if _, err := s.write(ctx, name, 1, m); !errors.Is(err, ErrConflict) {
		return err
	}
	return nil
}

// Commit implements Catalog.
func (s *Store) Commit(ctx context.Context, name Name, base Version, change format.Change) (Version, error) {
	return s.write(ctx, name, numberOf(base.File)+1, base.Apply(change, base.File, time.Now().UnixMilli()))
}

func (s *Store) write(ctx context.Context, name Name, number int, m *format.Metadata) (Version, error) {
	directory := s.directory(name)
	v := Version{m, directory + "/" + versionName(number)}
	content, err := m.Encode()
	if err != nil {
		return v, err
	}
	if err := s.Files.create(ctx, v.File, content); errors.Is(err, fs.ErrExist) {
		return v, ErrConflict
	} else if err != nil {
		return v, err
	}
	// The name was also free if the writer is so far behind that this version has been deleted, or if the whole table
	// has been.
	numbers, err := s.versions(ctx, name)
	switch {
	case err != nil:
		return v, err
	case numbers == nil || slices.Max(numbers) != number:
		return v, ErrConflict
	case number > 1 && !slices.Contains(numbers, number-1):
		return v, errors.Join(ErrConflict, s.deleteVersions(ctx, directory, numbers, []string{versionName(number)}))
	}
	if err := s.announce(ctx, name, number); err != nil {
		return v, err
	}
	var old []string
	for _, n := range numbers {
		if n < number-format.MetadataLogMax {
			old = append(old, versionName(n))
		}
	}
	_ = s.deleteVersions(ctx, directory, numbers, old) // or the next commit does
	return v, nil
}

// deleteVersions removes metadata files. listed is the result of versions.
func (s *Store) deleteVersions(ctx context.Context, directory string, listed []int, files []string) error {
	proof := proveUnneeded(listed, files)
	invariant.Check(proof == nil, "deleting metadata files in %s: %v", directory, proof)
	return s.Files.Delete(ctx, directory, files)
}

// proveUnneeded fails unless each file is a version that has left the metadata log of the last one, or is a last one
// that continues no other.
func proveUnneeded(listed []int, files []string) error {
	for _, file := range files {
		n := numberOf(file)
		i, found := slices.BinarySearch(listed, n)
		if !found {
			return fmt.Errorf("%s is not a listed version", file)
		}
		last := listed[len(listed)-1]
		detached := n == last && n > 1 && (i == 0 || listed[i-1] < n-1)
		if !detached && last-n <= format.MetadataLogMax {
			return fmt.Errorf("version %d needs %s", last, file)
		}
	}
	return nil
}
