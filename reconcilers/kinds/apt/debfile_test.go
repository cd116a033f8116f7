package apt_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// TestADebFromAURLIsInstalledStoredForRepairsAndUndone has a version at a URL that no archive has. The journal keeps it for a repair, and the
// version that was there before comes back.
func TestADebFromAURLIsInstalledStoredForRepairsAndUndone(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("tool", "1.0"), applytest.Pkg("tool", "2.0", "depends lib")}, "tool=1.0!")
	found, dir := h.Print(t), t.TempDir()
	if a, err := h.Machine.Run([]string{"apt-get", "download", "tool=2.0"}, dir); err != nil || a.Code != 0 {
		t.Fatalf("%+v, %v", a, err)
	}
	files, err := filepath.Glob(dir + "/*")
	if err != nil || len(files) != 1 {
		t.Fatalf("%v, %v", files, err)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	h.Machine.Archive = h.Machine.Archive[:2]
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	declared := applytest.Glyph("apt", scrolls.Attrs{"name": "tool"})
	declared.Attrs["source"], declared.Attrs["sha256"] = server.URL+"/"+filepath.Base(files[0]), fmt.Sprintf("%x", sha256.Sum256(data))
	scroll := applytest.ScrollOf(applytest.LeafOf("a", declared))

	report := h.MustApply(t, scroll)
	if c := report.Plan.Changes()[0]; !strings.Contains(c.Reason, "version 1.0 → 2.0, from ") || !strings.Contains(c.VerboseReason, "also installs lib 1.0") {
		t.Errorf("the plan says %q", c.Reason)
	}
	server.Close()
	if again := h.MustApply(t, scroll); len(again.Plan.Changes()) > 0 {
		t.Errorf("a second apply changes %s", applytest.Changes(again))
	}
	if a, err := h.Machine.Run([]string{"apt-get", "-y", "remove", "tool"}, ""); err != nil || a.Code != 0 {
		t.Fatalf("%+v, %v", a, err)
	}
	h.MustApply(t, scroll)
	if is := h.Print(t)["package tool"]; is != "install installed 2.0" {
		t.Errorf("repaired, the package is %q", is)
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy did not give the host back:\n%s\n%s", diff, strings.Join(applytest.RunsOf(h.Machine), "\n"))
	}
}
