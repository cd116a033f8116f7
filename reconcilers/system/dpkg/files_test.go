package dpkg

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golem/reconcilers/host"
)

// hostWith returns a tree with some files.
func hostWith(t *testing.T, files map[string]string) *host.Host {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	for name, text := range files {
		file := filepath.Join(h.Root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var sampleFiles = map[string]string{
	InfoDir + "/format":               "1\n",
	InfoDir + "/tool.list":            "/.\n/bin\n/bin/tool\n/etc/tool.conf\n/opt/theirs\n/opt/own\n/opt/a  b\n",
	InfoDir + "/tool.md5sums":         "11  bin/tool\n22  opt/a  b\n",
	InfoDir + "/tool.postrm":          "#!/bin/sh\n",
	InfoDir + "/lib2.0:amd64.list":    "/opt/own\n/lib/a.so",
	InfoDir + "/lib2.0:i386.list":     "/lib/b.so\n",
	DiversionsFile:                    "/opt/theirs\n/opt/theirs.orig\n:\n/opt/own\n/opt/own.lib\ntool\n",
	StatOverrideFile:                  "root crontab 2755 /usr/bin/cron tab\n",
	archFile:                          "amd64\ni386\n",
	AlternativesDir + "/pager":        "auto\n/bin/pager\n\n/bin/more\n50\n\n",
	AlternativesDir + "/editor":       "manual\n/opt/editor\neditor.1\n/opt/editor.1\n\n/bin/ed\n-100\n/opt/ed.1\n/bin/vi\n30\n\n\n",
	UpdatesDir + "/tmp.i":             "",
	"/usr/bin/so-that-the-dir-exists": "",
}

var sampleTool = &Package{State: InstalledState("1"), Name: "tool", Arch: "all", Conffiles: []Conffile{{"/etc/tool.conf", "33"}}}

func TestTheFilesOfAPackageAreFoundWithAndWithoutItsArchitecture(t *testing.T) {
	h := hostWith(t, sampleFiles)
	lib := &Package{Name: "lib2.0", Arch: "amd64"}
	equal(t, "paths", must(lib.Info().Paths(h)), []string{"/opt/own", "/lib/a.so"})
	equal(t, "a script", must(sampleTool.Info().Script(h, "postrm")), "#!/bin/sh\n")
	equal(t, "no script", must(lib.Info().Script(h, "postrm")), "")
	equal(t, "checksums", must(sampleTool.Info().Checksums(h)), []Checksum{{"/bin/tool", "11"}, {"/opt/a  b", "22"}})
	equal(t, "owned paths", must(sampleTool.OwnedPaths(h)),
		map[string]bool{"/.": true, "/bin": true, "/bin/tool": true, "/opt/own": true, "/opt/a  b": true})
	equal(t, "owners", must(Owners(h, []string{"lib2.0"})), map[string]string{
		InfoDir + "/lib2.0:amd64.list": "lib2.0", InfoDir + "/lib2.0:i386.list": "lib2.0", "/opt/own": "lib2.0",
		"/lib/a.so": "lib2.0", "/usr/lib/a.so": "lib2.0", "/lib/b.so": "lib2.0", "/usr/lib/b.so": "lib2.0",
	})
	equal(t, "the owner among all", must(Owners(h, nil))["/usr/bin/tool"], "tool")
	equal(t, "the owners among none", must(Owners(h, []string{})), map[string]string{})
}

func TestDiversionsOverridesArchitecturesAndAlternativesAreParsed(t *testing.T) {
	h := hostWith(t, sampleFiles)
	equal(t, "diversions", must(ReadDiversions(h)),
		[]Diversion{{"/opt/theirs", "/opt/theirs.orig", ":"}, {"/opt/own", "/opt/own.lib", "tool"}})
	equal(t, "overridden paths", must(OverriddenPaths(h)), map[string]bool{
		"/usr/bin/cron tab": true, "/opt/theirs": true, "/opt/theirs.orig": true, "/opt/own": true, "/opt/own.lib": true,
	})
	equal(t, "architectures", must(ForeignArchitectures(h)), []string{"i386"})
	equal(t, "alternatives", must(ReadAlternatives(h)), []Alternative{
		{"editor", true, []string{"/opt/editor", "/opt/editor.1"}, []string{"/bin/ed", "/bin/vi"}},
		{"pager", false, []string{"/bin/pager"}, []string{"/bin/more"}},
	})
	equal(t, "a temporary update", HasUpdates(h), false)
	equal(t, "a numbered update", HasUpdates(hostWith(t, map[string]string{UpdatesDir + "/0001": ""})), true)
}

func TestAHostWithoutDpkgYieldsEmptyResultsAndNoError(t *testing.T) {
	h := hostWith(t, nil)
	equal(t, "packages", must(ReadInventory(h)), Inventory{})
	equal(t, "owners", must(Owners(h, nil)), map[string]string{})
	equal(t, "overridden paths", must(OverriddenPaths(h)), map[string]bool{})
	equal(t, "alternatives", must(ReadAlternatives(h)), nil)
}

func TestShippedPathsAreResolvedThroughDiversionsAndSymlinks(t *testing.T) {
	h := hostWith(t, sampleFiles)
	if err := os.Symlink("usr/bin", filepath.Join(h.Root, "bin")); err != nil {
		t.Fatal(err)
	}
	db := &Database{Packages: map[string]*Package{
		"tool":        sampleTool,
		"lib2.0":      {State: RemovedState("1"), Name: "lib2.0", Arch: "amd64"},
		"lib2.0:i386": {State: AbsentState(), Name: "lib2.0", Arch: "i386"},
	}}
	s := must(db.ReadShipment(h, nil))
	equal(t, "paths", s.Paths, map[string][]string{
		"tool":   {"/bin", "/usr/bin/tool", "/etc/tool.conf", "/opt/theirs.orig", "/opt/own", "/opt/a  b"},
		"lib2.0": {"/opt/own.lib", "/lib/a.so"},
	})
	equal(t, "directories", s.Dirs, map[string]bool{"/": true, "/usr/bin": true, "/etc": true, "/opt": true, "/lib": true})
	equal(t, "by another", s.ByOthers("/lib/a.so", map[string]bool{"tool": true}), true)
	equal(t, "by the group", s.ByOthers("/opt/own", map[string]bool{"tool": true}), false)
	some := must(db.ReadShipment(h, []string{"lib2.0", "unknown", "lib2.0"}))
	equal(t, "the paths of some", some.Paths, map[string][]string{"lib2.0": s.Paths["lib2.0"]})
}
