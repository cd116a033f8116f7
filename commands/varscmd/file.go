package varscmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golem/internal/bounded"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls/agefile"
)

// maxFileSize is the size of the largest file that a scroll can read.
const maxFileSize = 64 << 20

// A varFile is a file of variables, as it was when golem read it.
type varFile struct {
	name    string      // as the user wrote it
	path    string      // absolute, and without symbolic links
	info    fs.FileInfo // nil if the file does not exist
	content []byte
}

// readVarFile reads the named file, which need not exist.
func readVarFile(name string) (*varFile, error) {
	f := &varFile{name: name}
	if err := f.read(); err != nil {
		if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
			err = pathErr.Err
		}
		return nil, fmt.Errorf("read variables %s: %w", name, err)
	}
	return f, nil
}

// readExistingFile is like readVarFile, but the file must exist.
func readExistingFile(name string) (*varFile, error) {
	f, err := readVarFile(name)
	if err == nil && f.info == nil {
		return nil, phrases.WithHint("read variables "+name+": there is no such file", "check the path")
	}
	return f, err
}

func (f *varFile) read() (err error) {
	if _, err := os.Lstat(f.name); errors.Is(err, fs.ErrNotExist) {
		dir, base := filepath.Split(f.name)
		if dir, err = realPath(dir + "."); err != nil || base == "" {
			return phrases.WithHint("its directory does not exist", "check the path, or create the directory")
		}
		f.path = filepath.Join(dir, base)
		return nil
	}
	if f.path, err = realPath(f.name); err != nil {
		return err
	}
	switch f.info, err = os.Stat(f.path); {
	case err != nil:
		return err
	case !f.info.Mode().IsRegular():
		return phrases.WithHint("it is not a regular file", "name a file of variables, like secrets.auto.vars.hcl")
	case f.info.Size() > maxFileSize:
		return bounded.TooLargeError(maxFileSize)
	}
	f.content, err = os.ReadFile(f.path)
	return err
}

func realPath(path string) (string, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil || filepath.IsAbs(path) {
		return path, err
	}
	here, err := os.Getwd()
	if err == nil {
		here, err = filepath.EvalSymlinks(here)
	}
	return filepath.Join(here, path), err
}

func (f *varFile) isEncrypted() bool { return agefile.IsEncrypted(f.content) }

var errChangedMeanwhile = errors.New("somebody has changed it since golem read it")

// save encrypts text in the file's present format, and replaces the file.
func (f *varFile) save(text []byte, r *agefile.Recipients) error {
	content, err := r.Encrypt(text, agefile.IsBinary(f.content))
	if err != nil {
		return err
	}
	return f.replace(content)
}

// replace gives the file a new content in one step. The file keeps its mode, ACL and owner.
func (f *varFile) replace(content []byte) error {
	err := host.ReplaceFile(f.path, ".golem-vars-*", func(tmp *os.File) error {
		if _, err := tmp.Write(content); err != nil {
			return errors.Unwrap(err) // without the temporary name
		}
		if err := errors.Join(f.copyAccess(tmp), tmp.Sync()); err != nil {
			return err
		}
		now, err := os.ReadFile(f.path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !bytes.Equal(now, f.content) {
			return errChangedMeanwhile
		}
		return nil
	})
	if err == nil {
		err = host.SyncDir(filepath.Dir(f.path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", f.name, err)
	}
	return nil
}

// copyAccess gives tmp the mode and ACL of f, and its owner if the user may. A new file is readable by all, since it is encrypted.
func (f *varFile) copyAccess(tmp *os.File) error {
	if f.info == nil {
		return tmp.Chmod(0o644)
	}
	old := f.info.Sys().(*syscall.Stat_t)
	if err := tmp.Chown(int(old.Uid), int(old.Gid)); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return errors.Join(copyACL(f.path, tmp), tmp.Chmod(f.info.Mode().Perm()))
}

// draftInfix follows the file's name in the name of a draft. So no scroll loads a draft.
const draftInfix = ".draft-"

// saveDraft writes content to a new file in dir, and returns its path.
func (f *varFile) saveDraft(dir string, content []byte) (string, error) {
	draft, err := os.CreateTemp(dir, filepath.Base(f.path)+draftInfix)
	if err != nil {
		return "", err
	}
	_, err = draft.Write(content)
	if err = errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return "", errors.Join(err, os.Remove(draft.Name()))
	}
	return draft.Name(), nil
}
