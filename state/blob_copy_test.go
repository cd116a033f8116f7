package state

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"testing"
	"testing/iotest"
)

func TestAStreamIsStoredWholeWhereverItsChunksEnd(t *testing.T) {
	j := open(t, filepath.Join(t.TempDir(), "planroom.db"), Options{})
	for _, size := range []int{2*copyChunkSize - 1, 2 * copyChunkSize, 3*copyChunkSize + 1} {
		data := make([]byte, size)
		for i := range data {
			data[i] = byte(i % 251) // a prime, so that no two chunks are equal
		}
		hash, stored, err := j.PutStream(iotest.HalfReader(bytes.NewReader(data)))
		if err != nil || hash != hashOf(data) || stored != int64(size) {
			t.Fatalf("%d bytes were stored as %d with the hash %s: %v", size, stored, hash, err)
		}
		if !bytes.Equal(fileBytes(t, blobFile(j.blobs.dir, hash)), data) {
			t.Errorf("the blob of %d bytes has other content", size)
		}
	}
}

func TestAStreamThatBreaksOffIsNotStored(t *testing.T) {
	path := filepath.Join(t.TempDir(), "planroom.db")
	cut := io.MultiReader(bytes.NewReader(make([]byte, 2*copyChunkSize+1)), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, _, err := open(t, path, Options{}).PutStream(cut); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("PutStream returned %v", err)
	}
	if files := blobFiles(t, path); len(files) > 0 {
		t.Errorf("the journal has the blobs %q", files)
	}
}
