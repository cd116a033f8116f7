package state

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"sync"
)

const copyChunkSize = 1 << 20

// copyAndHash copies src to dst, and returns the SHA-256 and size of the content. It hashes each chunk while it writes that
// chunk and reads the next, because hashing is the slower part on a processor without SHA instructions.
func copyAndHash(dst *os.File, src io.Reader) (hash string, size int64, err error) {
	sum := sha256.New()
	var hashing sync.WaitGroup
	for chunk, spare := new(bytes.Buffer), new(bytes.Buffer); ; chunk, spare = spare, chunk {
		chunk.Reset()
		n, readErr := chunk.ReadFrom(io.LimitReader(src, copyChunkSize))
		data := chunk.Bytes()
		hashing.Wait()
		hashing.Go(func() { sum.Write(data) })
		_, writeErr := dst.Write(data)
		if err := errors.Join(readErr, writeErr); err != nil || n < copyChunkSize {
			hashing.Wait()
			return hex.EncodeToString(sum.Sum(nil)), size + n, err
		}
		startWriteback(dst, size, n)
		size += n
	}
}
