package storage

import (
	"errors"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzTextFiles: the files that say whose a directory is, which people edit, are read or called damaged; what was read can be written down again.
func FuzzTextFiles(f *testing.F) {
	f.Add("#Tue\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\ndirectory.id=d\nnode.id=1\ntroupe.format=1\nversion=1\ntroupe.joined=true\n")
	f.Add("broker.id=1\nversion=0\n")
	f.Add("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\ntopic_name: \"t\"\n")
	f.Add("0\nd \"/data\"\ne \"/more\\n\"\n")
	f.Add(`{"version":0,"brokerEpoch":7,"directoryId":"d"}`)
	fuzztest.Run(f, func(t *testing.T, text string) {
		files := newMemFS()
		read := func(err error) bool {
			t.Helper()
			if err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrNotOurs) {
				t.Fatal(err)
			}
			return err == nil
		}
		for _, name := range []string{metaName, partitionMetadataName, SiblingsName, cleanShutdownName} {
			read(ReplaceFile(files, ".", name, []byte(text)))
		}
		_, err := Whose(files)
		read(err)
		_, _, err = TakeCleanShutdown(files)
		read(err)
		if m, err := ReadMetaProperties(files); read(err) && read(WriteMetaProperties(files, m)) {
			m.Format = DirectoryFormat
			if again, err := ReadMetaProperties(files); again != m {
				t.Errorf("%+v is read again as %+v, %v", m, again, err)
			}
		}
		if m, err := ReadPartitionMetadata(files, "."); read(err) && read(files.Remove(partitionMetadataName)) && read(WritePartitionMetadata(files, ".", m)) {
			if again, err := ReadPartitionMetadata(files, "."); again != m {
				t.Errorf("%+v is read again as %+v, %v", m, again, err)
			}
		}
		if all, err := ReadSiblings(files); read(err) && read(WriteSiblings(files, all)) {
			if again, err := ReadSiblings(files); !slices.Equal(again, all) {
				t.Errorf("%+v are read again as %+v, %v", all, again, err)
			}
		}
	})
}
