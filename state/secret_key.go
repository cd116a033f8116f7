package state

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The key for generated secrets is stored twice: in the key file, and in SecretKeyRow. The file takes precedence, and
// other programs may replace it at any time, without the journal's lock (docs/design/secrets.md).

// SecretKeySize is the length of a SecretKey in bytes.
const SecretKeySize = 32

// A SecretKey is the key that generated secrets are derived from. It is nil if there is none.
type SecretKey []byte

// Hex returns the key in its stored form.
func (k SecretKey) Hex() string { return hex.EncodeToString(k) }

// parseSecretKey returns nil unless text is one key. It accepts surrounding space, a byte order mark, and UTF-16, which
// PowerShell writes for a redirection.
func parseSecretKey(text string) SecretKey {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		text = strings.ReplaceAll(text[2:], "\x00", "")
	}
	key, err := hex.DecodeString(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")))
	if err != nil || len(key) != SecretKeySize {
		return nil
	}
	return key
}

// decodeKeyRow decodes the result of reading SecretKeyRow.
func decodeKeyRow(text string, err error) (SecretKey, error) {
	key := parseSecretKey(text)
	if err == nil && text != "" && key == nil {
		err = errors.New("read the key for secrets: the journal is damaged")
	}
	return key, err
}

type damagedKeyError struct{ file string }

func (e damagedKeyError) Error() string {
	return fmt.Sprintf("read the key for secrets: %s is damaged: it does not hold 64 hex digits", e.file)
}

// Hint returns the next step for the user.
func (damagedKeyError) Hint() string {
	return "golem state key import FILE replaces it; or move it away, and golem uses the journal's copy of the key, if there is one"
}

// ReadKeyFile returns the key in the key file of the journal at path, or nil if there is no such file.
func ReadKeyFile(path string) (SecretKey, error) {
	file := path + KeySuffix
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) { // a dangling link is an error below
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the key for secrets: %w", err)
	}
	if key := parseSecretKey(string(text)); key != nil {
		return key, nil
	}
	return nil, damagedKeyError{file}
}

// SecretKey returns the current key: the key file's, or else the journal's.
func (s *store) SecretKey() (SecretKey, error) {
	if key, err := ReadKeyFile(s.path); err != nil || key != nil {
		return key, err
	}
	return decodeKeyRow(SecretKeyRow.Text(s))
}

// AppliedSecretKey returns the key of the last run that applied secrets, or nil if no run has.
func (s *store) AppliedSecretKey() (SecretKey, error) {
	if secrets, err := SecretsRow.Text(s); err != nil || secrets == "" {
		return nil, err
	}
	return decodeKeyRow(SecretKeyRow.Text(s))
}

// SyncSecretKey creates a missing key file from the journal's key, or copies the key file's key into the journal.
func (j *Journal) SyncSecretKey() error {
	inFile, fileErr := ReadKeyFile(j.path)
	inRow, rowErr := SecretKeyRow.Text(j)
	if err := errors.Join(fileErr, rowErr); err != nil || inFile.Hex() == inRow {
		return err
	}
	if inFile == nil {
		return writeKeyFile(j.path, j.path+KeySuffix, inRow+"\n", os.Link)
	}
	if _, err := KeepReplacedKey(j.path, inRow+"\n"); err != nil {
		return err
	}
	return j.Do(func(tx *Tx) error { return SecretKeyRow.SetText(tx, inFile.Hex()) })
}

// ReplaceKeyFile writes the key file of the journal at path, which need not exist. If the file had other content, it
// returns the name of the file which now has that content.
func ReplaceKeyFile(path string, key SecretKey) (kept string, err error) {
	old, err := os.ReadFile(path + KeySuffix)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = makeJournalDir(filepath.Dir(path))
	case err == nil && !bytes.Equal(parseSecretKey(string(old)), key):
		kept, err = KeepReplacedKey(path, string(old))
	}
	if err != nil {
		return "", fmt.Errorf("replace the key for secrets: %w", err)
	}
	return kept, writeKeyFile(path, path+KeySuffix, key.Hex()+"\n", os.Rename)
}

// KeepReplacedKey saves a key's text beside the journal, unless the text is blank or already saved. It returns the file.
func KeepReplacedKey(path, text string) (string, error) {
	earlier, err := filepath.Glob(escapeGlob(path+replacedKeyInfix) + "*")
	if err != nil || strings.TrimSpace(text) == "" {
		return "", err
	}
	for _, file := range earlier {
		if saved, err := os.ReadFile(file); err == nil && string(saved) == text {
			return file, nil
		}
	}
	file := path + replacedKeyInfix + time.Now().UTC().Format("20060102T150405Z")
	if _, err := os.Lstat(file); err == nil { // another key was replaced within this second
		file += fmt.Sprintf("-%d", len(earlier))
	}
	return file, writeKeyFile(path, file, text, os.Link)
}

// writeKeyFile writes a file beside the journal at path, atomically and durably, with mode 0600. publish is os.Rename
// to replace an existing file, or os.Link to fail on one.
func writeKeyFile(path, file, text string, publish func(from, to string) error) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new-key-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	defer os.Remove(tmp.Name())
	_, err = tmp.WriteString(text)
	if err = errors.Join(err, tmp.Sync(), tmp.Close()); err == nil {
		err = publish(tmp.Name(), file)
	}
	if err == nil {
		err = syncPath(filepath.Dir(path))
	}
	return wrap(err, "write %s", file)
}

// storeKeyInCopy writes the key file's key into a copy of the database, where every version of golem restores it from.
func storeKeyInCopy(path, database string) error {
	key, err := ReadKeyFile(path)
	if err != nil || key == nil {
		return err
	}
	c, err := connect(path, database, "mode=rw")
	if err != nil {
		return err
	}
	return errors.Join(c.setMeta(SecretKeyRow.name, key.Hex()), c.close())
}

// readKeyInCopy returns the key in a copy of the database. name identifies the copy in errors.
func readKeyInCopy(name, database string) (SecretKey, error) {
	c, err := connect(name, database, "mode=ro&immutable=1"+readerParams)
	if err != nil {
		return nil, err
	}
	defer c.close()
	return decodeKeyRow(c.meta(SecretKeyRow.name))
}

// restoreKeyFile writes the key file from a copy of the database, if the copy has a key.
func restoreKeyFile(path, database string) error {
	key, err := readKeyInCopy(path, database)
	if err == nil && key != nil {
		_, err = ReplaceKeyFile(path, key)
	}
	return err
}

// ExtractSecretKey reads an exported key, or the key in a backup of a journal. name identifies the input in errors.
func ExtractSecretKey(name string, in io.Reader) (key SecretKey, err error) {
	buffered := bufio.NewReader(in)
	start, err := buffered.Peek(buffered.Size())
	if errors.Is(err, io.EOF) { // too short for a backup
		key, err = parseSecretKey(string(start)), nil
	} else if err == nil {
		key, err = readKeyInBackup(name, buffered)
	}
	if err == nil && key == nil {
		err = errors.New("it is neither a key of 64 hex digits, nor a backup of a journal that has one")
	}
	return key, wrap(err, "read the key for secrets from %s", name)
}

// readKeyInBackup returns the key in a backup. It needs space for the database in the temporary directory.
func readKeyInBackup(name string, in io.Reader) (SecretKey, error) {
	archive := tar.NewReader(in)
	if head, err := archive.Next(); err != nil || head.Name != backupDatabaseName {
		return nil, errors.New("it is neither a key nor a backup of a journal")
	}
	database, err := os.CreateTemp("", ".golem-*.db")
	if err != nil {
		return nil, err
	}
	defer os.Remove(database.Name())
	if _, err = io.Copy(database, archive); err == nil {
		_, err = io.Copy(io.Discard, in) // or a program that pipes the backup in would fail
	}
	if err = errors.Join(err, database.Close()); err != nil {
		return nil, err
	}
	return readKeyInCopy(name, database.Name())
}
