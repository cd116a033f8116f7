package proc

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestANameWithSpacesAndParenthesesShiftsNoField(t *testing.T) {
	got, isValid := ParseStat("7 (a) Z (b) S 3 7 5 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 250 1000 1\n")
	if want := (Stat{Name: "a) Z (b", IsAsleep: true, Parent: 3, Session: 5, StartedAt: 2500 * time.Millisecond}); !isValid || got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, text := range []string{"", "7 (cut) S 3"} {
		if _, isValid := ParseStat(text); isValid {
			t.Errorf("%q counts as valid", text)
		}
	}
}

func TestTheServiceIsFoundInBothVersionsOfControlGroups(t *testing.T) {
	for cgroups, want := range map[string]string{
		"0::/system.slice/system-getty.slice/getty@tty1.service\n":                      "getty@tty1.service",
		"5:cpu:/system.slice/other.service\n1:name=systemd:/system.slice/a.service/b\n": "a.service",
		"0::/user.slice/user-0.slice/session-1.scope\n":                                 "",
	} {
		if got := ServiceIn(cgroups); got != want {
			t.Errorf("%q names %q, want %q", cgroups, got, want)
		}
	}
}

func TestThisProcessIsListedWithItsParentAndItsOpenFiles(t *testing.T) {
	all, err := All("/")
	self := Of(os.Getpid())
	if err != nil || !slices.Contains(all, self) || self.Parent() != os.Getppid() {
		t.Fatalf("process %d with the parent %d is not among %v (%v)", self.PID, self.Parent(), all, err)
	}
	name := filepath.Join(t.TempDir(), "log")
	for _, flag := range []int{os.O_WRONLY, os.O_RDONLY} {
		file, err := os.OpenFile(name, flag|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		isListed := func(d Descriptor) bool { return d.Target == name && d.IsWritable() == (flag == os.O_WRONLY) }
		if open := self.Descriptors(0); !slices.ContainsFunc(open, isListed) {
			t.Errorf("the file that is open with flag %d is not among %v", flag, open)
		}
		file.Close()
	}
}

func TestATreeWithoutProcHasNoProcesses(t *testing.T) {
	if all, err := All(t.TempDir()); all != nil || err != nil {
		t.Errorf("got %v, %v", all, err)
	}
}
