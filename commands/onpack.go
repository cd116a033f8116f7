package commands

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golem/scrolls"
)

// maxCarried bounds what goes to a host beside golem itself. The files of a scroll are small; a home directory is not.
const maxCarried = 256 << 20

// runScript is what a host runs, in the directory where all of this was unpacked.
const runScript = `cd "$(dirname "$0")" || exit 1
here=$(pwd)
echo $$ >pid
%sgolem() { exec "$here/golem" %s "$@"; }
case $1 in
plan) golem plan --detailed-exitcode --out "$here/plan" %s "$here/files"%s ;;
apply) golem apply --json "$here/plan" ;;
esac
`

// pack makes the archive that goes to each host: this program, the files of the scroll where they lie here, and what to run.
func (s *session) pack(ctx context.Context) ([]byte, error) {
	path, err := s.scrollPath()
	if err == nil {
		path, err = scrolls.Abs(path)
	}
	if err != nil {
		return nil, err
	}
	files, err := s.carried(ctx, path)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	zip, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	w := tar.NewWriter(zip)
	script, err := s.script(path)
	if err == nil {
		err = w.WriteHeader(&tar.Header{Name: "run", Mode: 0o600, Size: int64(len(script))})
	}
	if err == nil {
		_, err = io.WriteString(w, script)
	}
	if err == nil {
		err = carry(w, "/proc/self/exe", "golem", 0o700)
	}
	for _, file := range files {
		if err == nil {
			err = carry(w, file, filepath.Join("files", file), 0o600)
		}
	}
	if err == nil {
		err = s.carryPiped(w)
	}
	if err = errors.Join(err, w.Close(), zip.Close()); err != nil {
		return nil, fmt.Errorf("pack the scroll: %w", err)
	}
	return b.Bytes(), nil
}

// carried lists what the scroll is made of: all that loading it here looks for, and the scroll's own directory. What
// only another host's facts lead to is in that.
func (s *session) carried(ctx context.Context, path string) ([]string, error) {
	found := map[string]bool{}
	var mu sync.Mutex
	o := s.loadOptions(ctx)
	o.HostPolicy = "" // the other host has its own
	o.Note = func(file string) {
		mu.Lock()
		defer mu.Unlock()
		if st, err := os.Stat(file); err == nil && st.Mode().IsRegular() {
			found[file] = true
		}
	}
	// A scroll may be made for other hosts than this one, so a mistake here need not be one there.
	if _, err := scrolls.Load(path, o); err != nil && !errors.As(err, new(*scrolls.Diagnostics)) {
		return nil, err
	}
	if st, err := os.Stat(path); err == nil && st.IsDir() {
		if err := filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() && entry.Name() == ".git" {
				return fs.SkipDir
			}
			if err == nil && entry.Type().IsRegular() {
				found[file] = true
			}
			return err
		}); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
	}
	files := slices.Sorted(maps.Keys(found))
	size := int64(0)
	for _, file := range files {
		if st, err := os.Stat(file); err == nil {
			size += st.Size()
		}
	}
	if size > maxCarried {
		return nil, fmt.Errorf("bring the scroll to other hosts: its directory holds %d MB, and at most %d go along", size>>20, maxCarried>>20)
	}
	return files, nil
}

// carryPiped adds the variables that pipes brought, each under its place among the --var-file flags.
func (s *session) carryPiped(w *tar.Writer) error {
	for i, file := range s.StringSlice("var-file") {
		text, err := s.readPiped(file)
		if err != nil {
			return err
		}
		if text == nil {
			continue
		}
		if err := w.WriteHeader(&tar.Header{Name: fmt.Sprintf("piped-%d", i), Mode: 0o600, Size: int64(len(text))}); err != nil {
			return err
		}
		if _, err := w.Write(text); err != nil {
			return err
		}
	}
	return nil
}

func carry(w *tar.Writer, file, name string, mode int64) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err == nil {
		err = w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, "/"), Mode: mode, Size: st.Size(), ModTime: st.ModTime()})
	}
	if err == nil {
		_, err = io.Copy(w, f)
	}
	return err
}

// script is what runs there, with the flags and variables of this command.
func (s *session) script(path string) (string, error) {
	exports := ""
	for _, v := range os.Environ() {
		if name, value, _ := strings.Cut(v, "="); strings.HasPrefix(name, "GOLEM_VAR_") {
			exports += fmt.Sprintf("export %s=%s\n", name, quotedWord(value))
		}
	}
	if s.color(s.out) {
		exports += "export CLICOLOR_FORCE=1\n"
	}
	from, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("bring the scroll to other hosts: %w", err)
	}
	common := []string{"--from", from + ":" + path, "--columns", fmt.Sprint(columns(s.out))}
	for _, name := range []string{"state", "root", "name"} {
		if s.IsSet(name) {
			common = append(common, "--"+name, s.String(name))
		}
	}
	if s.IsSet("lock-timeout") {
		common = append(common, "--lock-timeout", s.Duration("lock-timeout").String())
	}
	var args []string
	for _, name := range []string{"var", "target", "exclude"} {
		for _, value := range s.StringSlice(name) {
			args = append(args, "--"+name, value)
		}
	}
	for _, name := range []string{"json", "brief", "verbose", "no-observe", "destroy"} {
		if s.Bool(name) {
			args = append(args, "--"+name)
		}
	}
	if s.Name == "destroy" {
		args = append(args, "--destroy")
	}
	files := ""
	for i, file := range s.StringSlice("var-file") {
		if isPipe(file) {
			files += fmt.Sprintf(` --var-file "$here/piped-%d"`, i)
			continue
		}
		abs, err := scrolls.Abs(file)
		if err != nil {
			return "", err
		}
		files += ` --var-file "$here/files"` + quotedWord(abs)
	}
	return fmt.Sprintf(runScript, exports, quotedWords(common), quotedWords(args)+files, quotedWord(path)), nil
}

func quotedWords(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quotedWord(word)
	}
	return strings.Join(quoted, " ")
}
