package reconcilers_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pastTheHost are the files of traced kinds that read the machine without the Host, with why no plan with nothing to do
// depends on it.
var pastTheHost = map[string]string{
	"kinds/archive/enact.go":    "it reads its own temporary file, for a change",
	"kinds/file/from_url.go":    "what was downloaded is known by its checksum",
	"kinds/apt/sweep.go":        "the kernel's release is a fact of the host",
	"kinds/apt/deb.go":          "package files are only needed for a change",
	"system/dpkg/deb.go":        "package files are only needed for a change",
	"system/dpkg/repack.go":     "a copy of a package is only needed for a change",
	"kinds/dnf/enact.go":        "package files are only needed for a change",
	"kinds/apt/rescue.go":       "a copy of a package is only needed for a change",
	"system/dpkg/shipment.go":   "it follows links for the scripts of a package that comes or goes, and for a command",
	"system/aptget/lock.go":     "it names the holder of a lock, for a change",
	"system/aptget/excerpt.go":  "an excerpt of the lists is only needed for a change",
	"system/aptget/upgrade.go":  "apt's preferences are only needed for an upgrade",
	"data/restic/client.go":     "only golem restic runs restic; a dataset just checks its patterns",
	"data/restic/backup_log.go": "only golem restic makes a backup",
	"system/systemd/verdict.go": "golem's own service matters only for a change",
	"system/systemd/queue.go":   "only a run writes the queue, and a run ends the cached plan",
	"system/confine/confine.go": "no plan of a host that is not booted is cached",
	"host/linux/fd_path.go":     "without /proc, a host is not booted",
	"host/rootfs/rootfs.go":     "systemd's client gives the trace up when it reads units from their files",
	"host/linux/overlay.go":     "a host stays in its user namespace",
	"system/stopped/stopped.go": "it gives the trace up if a backup has stopped a unit",
	"host/proc/proc.go":         "it finds the processes of a backup, a lock or an account that goes",
	"kinds/file/visible.go":     "it decides which lines of a change a plan shows",
	"host/selinux/label.go":     "only a change sets labels",
	"host/selinux/policy.go":    "only a change sets labels, or moves sshd to another port",
	"system/room/memory.go":     "only golem restic verify watches the memory",
	"system/nginx/htaccess.go":  "only a command of the module site reads these files, and a plan with a guard is not cached",
	"port/restores.go":          "only a run watches for restores",
	"port/store.go":             "it stores a source file for a change",
	"kit/programs/programs.go":  "it looks for the programs that a change needs",
	"kit/programs/sources.go":   "it looks for the programs that a change needs",
	"system/facts/facts.go":     "the facts are needed only to test a change of golem.hcl",
	"system/facts/data.go":      "no kind reads a data block",
	"kinds/service/schedule.go": "it reads what another program wrote for golem",
}

// TestKindsWithCacheablePlansNeverAccessFilesProgramsOrTheNetworkDirectly: what is read past the Host is not in its Trace, and golem would say that nothing has
// changed where something has. Read through port.World or its Host. If no plan with nothing to do can depend on it, add the
// file above.
func TestKindsWithCacheablePlansNeverAccessFilesProgramsOrTheNetworkDirectly(t *testing.T) {
	reads := strings.Fields(`os.Open os.OpenFile os.ReadFile os.ReadDir os.Stat os.Lstat os.Readlink os.DirFS
		exec.Command exec.CommandContext http.Get http.NewRequest http.NewRequestWithContext
		net.Dial net.DialTimeout net.Interfaces net.LookupHost`)
	dirs := tracedPackages(t)
	for _, dir := range []string{"kinds/file/edit", "system/systemd", "system/passwd", "undo/changeset"} {
		if !slices.Contains(dirs, dir) {
			t.Errorf("the test does not see %s", dir)
		}
	}
	for file, parsed := range productFiles(t) {
		if !slices.Contains(dirs, filepath.Dir(file)) || pastTheHost[file] != "" {
			continue
		}
		for _, use := range usesOf(parsed) {
			if slices.Contains(reads, use) {
				t.Errorf("%s calls %s, which no Trace notices", file, use)
			}
		}
	}
}

// notTraced are packages that traced kinds import and that may read as they like: the Host itself, those that only a change
// needs, uses, which gives the trace up, and trees and upgrades, which are no traced kinds. Kinds take only constants from servers.
var notTraced = []string{
	"host", "host/replace", "kit/fetch", "undo/watch", "system/configtest", "undo/uses", "kinds/file/recursive", "upgrade",
	"system/sshd", "system/sockets", "system/restart", "system/servers", "data/checkpoint",
}

var tracedKind = regexp.MustCompile(`Traced:\s+true`)

// tracedPackages are the packages that declare a traced kind, and all below reconcilers that those import.
func tracedPackages(t *testing.T) (dirs []string) {
	files := productFiles(t)
	add := func(dir string) {
		if !slices.Contains(dirs, dir) && !slices.Contains(notTraced, dir) {
			dirs = append(dirs, dir)
		}
	}
	for file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if tracedKind.Match(text) {
			add(filepath.Dir(file))
		}
	}
	for i := 0; i < len(dirs); i++ {
		for file, parsed := range files {
			for _, spec := range parsed.Imports {
				dir, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "golem/reconcilers/")
				if ours && filepath.Dir(file) == dirs[i] {
					add(dir)
				}
			}
		}
	}
	return dirs
}

// productFiles parses the Go files in and below this directory, except tests and the packages that only tests use.
func productFiles(t *testing.T) map[string]*ast.File {
	files := map[string]*ast.File{}
	err := filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case file == "testkit" || entry.Name() == "testdata":
			err = fs.SkipDir
		case strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go"):
			files[file], err = parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// usesOf lists the names of other packages that a file uses, as "os.Open".
func usesOf(file *ast.File) (uses []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if pkg, ok := selector.X.(*ast.Ident); ok {
				uses = append(uses, pkg.Name+"."+selector.Sel.Name)
			}
		}
		return true
	})
	return uses
}
