package storage

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
)

// shutdownName is a text file: version 0, an incarnation in hex, and a CRC-32C in hex, one a line.
// It proves that a log directory is as that process left it in a clean shutdown. A snapshot of the disk has the proof
// of an earlier incarnation; the CRC covers the checkpoints, against which each log is checked when it is opened.
const shutdownName = "shutdown-checkpoint"

func shutdownProof(files env.FS, incarnation [16]byte) ([]byte, error) {
	var sum uint32
	for _, name := range []string{cleanShutdownName, PositionsName, LogStartsName, SiblingsName, metaName} {
		b, err := ReadFile(files, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		sum = crc32.Update(sum, castagnoli, b)
	}
	return fmt.Appendf(nil, "0\n%x\n%08x\n", incarnation, sum), nil
}

// WriteShutdownProof follows WriteCleanShutdown. Blocks.
func WriteShutdownProof(files env.FS, incarnation [16]byte) error {
	proof, err := shutdownProof(files, incarnation)
	if err != nil {
		return err
	}
	return ReplaceFile(files, ".", shutdownName, proof)
}

// ShutDownBy returns the incarnation whose clean shutdown left all these directories as they are, or zero. Blocks.
func ShutDownBy(dirs ...env.FS) (incarnation [16]byte) {
	for i, files := range dirs {
		found, _ := ReadFile(files, shutdownName) // an unreadable proof is no proof
		if i == 0 {
			var named []byte
			_, _ = fmt.Sscanf(string(found), "0\n%x\n", &named)
			copy(incarnation[:], named)
		}
		if len(found) == 0 {
			return [16]byte{}
		}
		if proof, err := shutdownProof(files, incarnation); err != nil || !bytes.Equal(found, proof) {
			return [16]byte{}
		}
	}
	return incarnation
}
