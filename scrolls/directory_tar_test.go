package scrolls

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
)

var longFileName = strings.Repeat("n", 120) + "é"

// cloneWithUmask creates the same files as a checkout with that umask would.
func cloneWithUmask(t *testing.T, umask os.FileMode) string {
	t.Helper()
	dir := t.TempDir()
	err := errors.Join(
		os.Mkdir(dir+"/empty", 0o700), os.Chmod(dir+"/empty", 0o777&^umask), os.Chmod(dir, 0o777&^umask),
		os.WriteFile(dir+"/run", []byte("run\n"), 0o600), os.Chmod(dir+"/run", 0o777&^umask),
		os.WriteFile(dir+"/"+longFileName, bytes.Repeat([]byte("x"), 512), 0o600),
		os.WriteFile(dir+"/.git", []byte(dir), 0o600), os.Symlink("run", dir+"/link"),
	)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestADirectoryHasTheSameTarInEveryClone(t *testing.T) {
	var want bytes.Buffer
	w := tar.NewWriter(&want)
	for _, e := range []struct {
		tar.Header
		text string
	}{
		{tar.Header{Name: "./", Mode: 0o755}, ""},
		{tar.Header{Name: "empty/", Mode: 0o755}, ""},
		{tar.Header{Name: "link", Mode: 0o777, Typeflag: tar.TypeSymlink, Linkname: "run"}, ""},
		{tar.Header{Name: longFileName, Mode: 0o600}, strings.Repeat("x", 512)},
		{tar.Header{Name: "run", Mode: 0o755}, "run\n"},
	} {
		e.Format, e.Size = tar.FormatGNU, int64(len(e.text))
		if err := w.WriteHeader(&e.Header); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, e.text); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for _, umask := range []os.FileMode{0o022, 0o002} {
		dir := cloneWithUmask(t, umask)
		content, err := OpenContent(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(iotest.TestReader(content, want.Bytes()), content.Close()); err != nil {
			t.Errorf("umask %03o: %v", umask, err)
		}
		const stored = "98e35a5adb34502d44050781ce1aca93719530f4b4f6c25e3ca70c96add5dd1c" // content ids in journals depend on it
		if a, err := hashDirectory(dir, "", func(string) {}); err != nil || a.Files[0].SHA256 != stored {
			t.Errorf("umask %03o: the hashes are %v (%v), want %s", umask, a.Files, err, stored)
		}
	}
}

func TestAFileThatChangesWhileItsDirectoryIsReadIsAnError(t *testing.T) {
	for _, text := range []string{"", "longer than before"} {
		dir := cloneWithUmask(t, 0o022)
		content, err := OpenContent(dir)
		if err := errors.Join(err, os.WriteFile(dir+"/run", []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(io.Discard, content)
		if err := errors.Join(err, content.Close()); !errors.Is(err, errChangedWhileRead) {
			t.Errorf("with the new content %q, the error is %v", text, err)
		}
	}
}
