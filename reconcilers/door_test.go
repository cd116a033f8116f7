package reconcilers_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// destroys has the names with which code can delete or overwrite bytes past replace.Batch.Run, or tell it that bytes need no
// backup.
var destroys = strings.Fields(`os.Remove os.RemoveAll os.Rename os.WriteFile os.Create os.Truncate host.Remove host.ReplaceFile
	Unlink Unlinkat Rename Renameat Renameat2 Truncate Ftruncate O_WRONLY O_RDWR O_TRUNC Known PutFiles NoKeeper`)

const scratchCalls = "os.Remove os.RemoveAll os.WriteFile os.Create O_WRONLY O_TRUNC "

// pastTheDoor has the files and directories that may use some of those names, and why no bytes are lost by it.
var pastTheDoor = []struct{ where, names, why string }{
	{"host/*.go host/replace host/linux", strings.Join(destroys, " "), "the door and its tools"},

	{"kit/fetch adopt/scan_shipped.go kinds/container/create.go kinds/archive/enact.go kinds/database/purge.go kinds/database/mariadb_floats.go kinds/apt system/aptget", scratchCalls, "golem's scratch files"},
	{"kinds/dnf/enact.go system/libdnf system/rpm/history.go", "os.RemoveAll os.Create", "scratch copies of RPMs and of dnf's history"},
	{"system/sshd/planned.go verify/lockout/closing.go", "os.WriteFile os.RemoveAll", "a private copy of sshd's planned files, for sshd -T to read"},
	{"kinds/mount/file_bind.go", "host.Remove NoKeeper", "the empty file that golem has made as a mount point"},
	{"kinds/compose/stage.go", scratchCalls, "a private copy of files, for compose to read"},
	{"system/confine", "os.RemoveAll os.WriteFile", "scripts in golem's scratch directory, and a file in a private, empty /run"},
	{"kinds/git/commits.go", "os.RemoveAll", "the temporary objects from which a plan lists commits"},
	{"kinds/database/load.go kinds/database/mariadb_load.go", "os.Remove", "a restore's own progress and saved objects"},
	{"kinds/database/load_files.go", "os.Remove host.ReplaceFile", "a restore's unfinished dumps"},
	{"kinds/database/postgresql_tolerant.go", "os.Remove", "a load's list for pg_restore"},
	{"kinds/database/checkpoints.go", "os.Remove os.Rename", "a load's progress; a new dump gets its name in its checkpoint"},
	{"data/checkpoint/store.go data/checkpoint/pending.go", "os.Remove os.Rename host.ReplaceFile", "the manifests of checkpoints, and the record of a move"},
	{"data/files/rename.go", "Renameat os.RemoveAll", "a file moves to a free name, or over an equal one"},
	{"backup/hostunits/checkpoints.go", "os.Remove os.RemoveAll os.WriteFile", "the permit of held units, and empty directories of drop-ins"},
	{"kit/selfcopy", "os.Remove os.Rename host.ReplaceFile", "golem's own copies"},
	{"data/files/place.go data/files/aside.go data/files/copy.go", "Renameat Unlinkat os.RemoveAll", "data is too large for the journal: present files move aside, and only empty directories and golem's copies go"},
	{"backup", scratchCalls + "os.Rename Renameat2 host.ReplaceFile", "the state, dumps and downloads of golem restic"},
	{"kinds/apt/rescue.go", "os.Rename", "a step's own copy of a package"},
	{"upgrade/originals.go", "os.Rename", "golem's logs"},
	{"undo/capture undo/watch", scratchCalls + "O_RDWR Renameat2", "golem's layers, logs and terminals"},
	{"system/systemd", "Renameat Unlinkat NoKeeper", "golem's own units; links that the step records"},
	{"port/kept_tree.go", "Unlinkat Renameat", "a restore renames its own temporary file to a free name"},
	{"system/filelock system/passwd/lock.go", "O_RDWR", "locks"},
	{"kinds/user/write.go", "host.Remove", "the locks and half-written files of a killed tool"},
	{"system/configtest/files.go", "os.Remove", "empty files and directories that a configuration test has just created"},
	{"system/configtest/test.go", "os.RemoveAll", "the temporary home that golem has just made for a configuration test"},
	{"kinds/container/network_enact.go", "os.Remove", "an empty file"},
	{"kinds/kernel/proc_sys.go kinds/command/boot.go system/room/memory.go system/apparmor/tracker.go", "os.WriteFile O_WRONLY O_TRUNC", "parameters of the kernel"},
	{"kinds/repository/lists.go", "os.Remove", "apt's lists are a cache"},
	{"kinds/mount/swap_enact.go kinds/mount/first_boot.go", "host.Remove Renameat", "swap space that is out of use; any other file passes the door first"},
	{"kinds/locale", "os.RemoveAll os.Rename", "localedef compiles a locale again; other files in it are backed up first"},
	{"kinds/git/files.go", "os.RemoveAll host.Remove Renameat Renameat2 Known", "git's own state, and files that a commit or backup.go has"},
	{"kinds/apt undo/changeset", "host.Remove", "data after port.KeepTree; sockets"},

	{"kinds/user kinds/debconf/database.go kit/ownfile kinds/file", "Known", "the step has the text, or the lines that change"},
	{"kinds/archive/reconciler.go", "Known", "the journal has the archive"},
	{"kinds/user/enact.go kinds/user/linger.go port/store.go", "PutFiles Known", "only empty files are called known"},
	{"kinds/command/created_file.go", "PutFiles", "the file was saved before the command that has just made it anew"},
	{"kinds/apt", "PutFiles", "a package ships the file, by dpkg's sum"},
	{"kinds/dnf/streams.go", "PutFiles", "only a module's file whose text is in the step"},
	{"kinds/dnf/files.go", "PutFiles host.Remove", "edited files are backed up before the transaction; empty directories"},
	{"undo/changeset/put.go", "Known", "a pack, a tree or a log of the journal has the file; the step that is undone wrote it; a lock"},
}

// destroyersIn lists the names of destroys that a file uses. Opening a new file, or appending to one, destroys nothing.
func destroyersIn(file *ast.File) (found []string) {
	note := func(name string) {
		if slices.Contains(destroys, name) {
			found = append(found, name)
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			flags := types.ExprString(n)
			return n.Op != token.OR || !(strings.Contains(flags, "O_EXCL") || strings.Contains(flags, "O_APPEND"))
		case *ast.CallExpr:
			callee := types.ExprString(n.Fun)
			if callee == "replace.NewBatch" && types.ExprString(n.Args[2]) == "nil" {
				note("NoKeeper")
			}
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				if field, ok := target.(*ast.SelectorExpr); ok && field.Sel.Name == "Known" {
					note("Known")
				}
			}
		case *ast.KeyValueExpr:
			if types.ExprString(n.Key) == "Known" {
				note("Known")
			}
		case *ast.SelectorExpr:
			pkg := types.ExprString(n.X)
			note(pkg + "." + n.Sel.Name)
			isSystems := slices.Contains([]string{"unix", "syscall", "linux"}, pkg)
			if isSystems || n.Sel.Name == "PutFiles" || strings.HasPrefix(n.Sel.Name, "O_") {
				note(n.Sel.Name)
			}
		}
		return true
	})
	return found
}

// TestNoCodeDeletesOrOverwritesFilesWithoutABackup: change a file through replace.Batch, which saves what would be lost. If nothing can be lost, add
// the file to pastTheDoor with the reason.
func TestNoCodeDeletesOrOverwritesFilesWithoutABackup(t *testing.T) {
	used := map[int]bool{}
	for file, parsed := range productFiles(t) {
		holds := func(where string) bool {
			isMatch, _ := filepath.Match(where, file) // the patterns are valid
			return isMatch || strings.HasPrefix(file, where+"/")
		}
		for _, name := range destroyersIn(parsed) {
			allowed := false
			for i, e := range pastTheDoor {
				if slices.ContainsFunc(strings.Fields(e.where), holds) && slices.Contains(strings.Fields(e.names), name) {
					allowed, used[i] = true, true
				}
			}
			if !allowed {
				t.Errorf("%s uses %s, which saves nothing first. Use replace.Batch, or add the file to pastTheDoor with the reason", file, name)
			}
		}
	}
	for i, e := range pastTheDoor {
		if !used[i] {
			t.Errorf("no code needs the exception for %s (%s)", e.where, e.why)
		}
	}
}

func TestEachCallThatBypassesBackupsIsDetected(t *testing.T) {
	for code, want := range map[string]string{
		`os.Remove(p)`:                                "os.Remove",
		`unix.Unlinkat(fd, name, 0)`:                  "Unlinkat",
		`os.OpenFile(p, os.O_WRONLY|os.O_CREATE, 0)`:  "O_WRONLY",
		`s.To, s.Known = to, hash`:                    "Known",
		`_ = replace.Replacement{Known: hash}`:        "Known",
		`w.PutFiles(ctx, keep, files, all)`:           "PutFiles",
		`replace.NewBatch(h, blobs, nil, 1)`:          "NoKeeper",
		`os.OpenFile(p, os.O_WRONLY|os.O_EXCL, 0600)`: "",
		`_ = unit.Known()`:                            "",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\nfunc f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(destroyersIn(file), " "); got != want {
			t.Errorf("%s: found %q, want %q", code, got, want)
		}
	}
}
