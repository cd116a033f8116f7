package pathclass

import "testing"

func TestAPathInheritsTheClassesOfItsParents(t *testing.T) {
	for at, want := range map[string]Class{
		"/etc/passwd":                 0,
		"/etc/passwd-":                ToolOwned | AccountBackup,
		"/etc/subgid.lock":            ToolOwned,
		"/etc/ld.so.cache":            ToolOwned | LibraryCache,
		"/etc/ld.so.cache~":           ToolOwned,
		"/running":                    0,
		"/run/user/1000/bus":          Cache | Scrap | SystemRuntime,
		"/var/lib/dpkg/status":        ToolOwned | ToolNotes | PackageState,
		"/var/lib/dpkg/triggers/Lock": ToolOwned | ToolNotes | PackageState | Scrap | ToolWritten,
		"/var/lib/ucf/hashfile":       ToolNotes | PackageState | ToolWritten,
		"/var/lib/ucf/hashfile.7":     ToolNotes | PackageState | ToolOwned,
		"/var/log/wtmp":               Log | KeepsNoUser | ToolOwned,
		"/var/cache/apt/archives/a":   Cache | KeepsNoUser | ToolOwned | NotLive | AptOutput,
	} {
		var got Class
		for c := Cache; c <= AccountBackup; c <<= 1 {
			if c.Has(at) {
				got |= c
			}
		}
		if got != want {
			t.Errorf("%s has the classes %011b, want %011b", at, got, want)
		}
	}
}

func TestANumberedWriteAheadLogIsNotClassifiedAsALog(t *testing.T) {
	if IsLog("/var/lib/db/000003.log") || !IsLog("/var/lib/db/error.log.1") {
		t.Error("a write-ahead log counts as a log, or a rotated log does not")
	}
}
