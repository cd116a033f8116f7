package machine

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// DebianPackage builds the package as make deb does, as if its commit were so many hours older.
func DebianPackage(t *testing.T, hours int) string {
	t.Helper()
	return buildPackage(t, "deb", "golem_*_amd64.deb", hours)
}

// RPMPackage is DebianPackage for make rpm.
func RPMPackage(t *testing.T, hours int) string {
	t.Helper()
	return buildPackage(t, "rpm", "golem-*.x86_64.rpm", hours)
}

func buildPackage(t *testing.T, format, pattern string, hours int) string {
	t.Helper()
	at, err := exec.Command("git", "log", "-1", "--format=%ct").Output()
	if err != nil {
		t.Fatal(err)
	}
	var epoch int
	if _, err := fmt.Sscan(string(at), &epoch); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cmd := exec.Command("../../.ci/package/build", dir, "amd64")
	cmd.Env = append(os.Environ(), "FORMAT="+format, fmt.Sprintf("SOURCE_DATE_EPOCH=%d", epoch-hours*3600))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the package: %v\n%s", err, out)
	}
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(files) != 1 {
		t.Fatal(err, files)
	}
	return files[0]
}
