package plan

import (
	"bufio"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"filippo.io/age"
)

// A Saved is a plan file that was opened.
type Saved struct {
	Head SavedHead
	Body *SavedBody // nil until Unseal succeeds

	file       string
	headHash   string
	bodyOffset int64 // file offset of the encrypted part
}

// A FileError reports an invalid plan file.
type FileError struct{ File, Why string }

func (e *FileError) Error() string { return fmt.Sprintf("read the plan file %s: %s", e.File, e.Why) }

// Hint suggests how to resolve the error.
func (*FileError) Hint() string { return "golem plan --out makes a new one" }

// IsSaved reports whether path is a plan file, even a truncated one or one of another version.
func IsSaved(path string) bool {
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, len(planFileMagic)+1)
	n, err := io.ReadFull(f, head)
	isTruncated := n > 4 && strings.HasPrefix(planFileMagic, string(head[:n]))
	return (err == nil && string(head) == planFileMagic+" ") || isTruncated
}

const modifiedFileReason = "it was changed since golem wrote it"

// OpenSaved reads the unencrypted head of a plan file.
func OpenSaved(file string) (*Saved, error) {
	s := &Saved{file: file, Head: SavedHead{Document: &json.RawMessage{}}}
	if err := s.readHead(&s.Head); err != nil {
		return nil, err
	}
	if s.Head.View == nil {
		return nil, &FileError{file, modifiedFileReason}
	}
	return s, nil
}

// OpenToApply is like OpenSaved, but skips the View and the Document, which are large and which a run recomputes.
func OpenToApply(file string) (*Saved, error) {
	s := &Saved{file: file}
	head := struct {
		*SavedHead
		View     skippedValue `json:"view"`
		Document skippedValue `json:"document"`
	}{SavedHead: &s.Head}
	if err := s.readHead(&head); err != nil {
		return nil, err
	}
	if !head.View.isPresent {
		return nil, &FileError{file, modifiedFileReason}
	}
	return s, nil
}

// readHead validates the file's first line and decodes the JSON head after it. It sets s.headHash and s.bodyOffset.
func (s *Saved) readHead(into any) error {
	f, err := os.Open(s.file)
	if err != nil {
		return fmt.Errorf("read the plan file: %w", err)
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return fmt.Errorf("read the plan file: %w", err)
	}
	r := bufio.NewReader(f)
	first, err := r.ReadSlice('\n')
	if why := checkFirstLine(string(first), err == nil, st.Size()); why != "" {
		return &FileError{s.file, why}
	}
	line, hash := &lineReader{source: r}, sha256.New()
	if readStream(io.TeeReader(line, hash), into) != nil {
		return &FileError{s.file, modifiedFileReason}
	}
	s.headHash, s.bodyOffset = hex.EncodeToString(hash.Sum(nil)), int64(len(first))+line.length
	return nil
}

// checkFirstLine validates a plan file's first line and length. It returns the problem, or "" if there is none.
func checkFirstLine(line string, hasNewline bool, length int64) string {
	words := strings.Fields(line)
	endsInMagic := len(words) > 0 && !hasNewline && strings.HasPrefix(planFileMagic, words[0])
	if len(words) == 0 || (words[0] != planFileMagic && !endsInMagic) {
		return "it is none of golem's"
	}
	if len(words) > 1 && hasNewline {
		if version, err := strconv.Atoi(words[1]); err != nil || version != planFileVersion {
			return fmt.Sprintf("it has format version %s, and this golem reads %d", words[1], planFileVersion)
		}
	}
	if !hasNewline || len(words) != 3 {
		return "it is cut short"
	}
	size, err := strconv.ParseInt(words[2], 10, 64)
	switch {
	case err != nil:
		return modifiedFileReason
	case length < size:
		return fmt.Sprintf("it is cut short: it has %d of %d bytes", length, size)
	case length > size:
		return fmt.Sprintf("%s: it has %d bytes, not %d", modifiedFileReason, length, size)
	}
	return ""
}

// Unseal decrypts the body, and verifies that the file was not modified.
func (s *Saved) Unseal(key SealKey) error {
	r, err := s.openBody(key)
	if err != nil {
		return err
	}
	defer r.file.Close()
	changed := &FileError{s.file, modifiedFileReason}
	body := &SavedBody{}
	if err := readStream(&lineReader{source: r.Reader}, body); err != nil {
		return changed
	}
	if s.headHash != body.HeadHash || subtle.ConstantTimeCompare([]byte(body.Token), []byte(key.Token)) != 1 {
		return changed
	}
	if _, err := io.Copy(io.Discard, r); err != nil || body.restoreExactAttrs() != nil {
		return changed
	}
	s.Body = body
	return nil
}

// A decryptingReader streams the encrypted part of a plan file, which may contain large files.
type decryptingReader struct {
	*bufio.Reader
	file *os.File
}

func (s *Saved) openBody(key SealKey) (*decryptingReader, error) {
	id, err := age.ParseX25519Identity(key.Identity)
	if err != nil {
		return nil, fmt.Errorf("read the journal's key for plan files: %w", err)
	}
	f, err := os.Open(s.file)
	if err == nil {
		_, err = f.Seek(s.bodyOffset, io.SeekStart)
	}
	if err != nil {
		return nil, fmt.Errorf("read the plan file: %w", err)
	}
	r, err := age.Decrypt(bufio.NewReader(f), id)
	if err == nil {
		return &decryptingReader{bufio.NewReader(r), f}, nil
	}
	f.Close()
	if noMatch := new(age.NoIdentityMatchError); errors.As(err, &noMatch) {
		return nil, &FileError{s.file, "it is sealed to another journal"}
	}
	return nil, &FileError{s.file, modifiedFileReason}
}

// Unpack extracts the embedded files into dir, and points the glyphs at the extracted copies.
func (s *Saved) Unpack(dir string, key SealKey) error {
	r, err := s.openBody(key)
	if err != nil {
		return err
	}
	defer r.file.Close()
	if _, err = io.Copy(io.Discard, &lineReader{source: r.Reader}); err != nil {
		return &FileError{s.file, modifiedFileReason}
	}
	for _, blob := range s.Body.Blobs {
		if err := unpackBlob(r, filepath.Join(dir, filepath.Base(blob.Hash)), blob); err != nil {
			return fmt.Errorf("unpack the plan file %s: %w", s.file, err)
		}
	}
	if s.Body.Scroll != nil {
		for _, g := range s.Body.Scroll.Glyphs() {
			for name, hash := range g.Files {
				g.Files[name] = filepath.Join(dir, filepath.Base(hash))
			}
		}
	}
	return nil
}

func unpackBlob(r io.Reader, file string, blob SavedBlob) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	h := sha256.New()
	_, err = io.CopyN(io.MultiWriter(f, h), r, blob.Size)
	if err == nil && hex.EncodeToString(h.Sum(nil)) != blob.Hash {
		err = errors.New("its bytes are not those that were saved")
	}
	return errors.Join(err, f.Close())
}

// Elsewhere describes each way in which the journal, machine and root differ from those that the plan was made for.
func (s *Saved) Elsewhere(journal, machine, root string) []string {
	var why []string
	if s.Head.Machine != machine {
		why = append(why, fmt.Sprintf("it was made on another host: %s, with machine id %q, not %q", Printable(s.Head.Host), Printable(s.Head.Machine), machine))
	}
	if s.Head.Root != root {
		why = append(why, fmt.Sprintf("it was made for the root %s, not %s", Printable(s.Head.Root), root))
	}
	if s.Head.Journal != journal {
		why = append(why, "it was made with another journal")
		if journal == "" {
			why[len(why)-1] = "it was made with a journal, and there is none here"
		}
	}
	return why
}
