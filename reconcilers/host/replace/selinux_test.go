package replace

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/testkit/fake"
)

const oldLabel, newLabel = "system_u:object_r:etc_t:s0\x00", "system_u:object_r:net_conf_t:s0\x00"

// chcon labels /etc/it. On a kernel without SELinux, the label is an attribute that only root may set.
func (x *tree) chcon(label string) {
	x.Helper()
	if err := (host.LinkXattrs{Path: x.h.Root + "/etc/it"}).Set(linux.SELinuxLabel, []byte(label)); err != nil {
		x.Skipf("this user or file system cannot set an SELinux label: %v", err)
	}
}

func (x *tree) wantLabel(want string) {
	x.Helper()
	attrs, err := host.ReadXattrs(host.LinkXattrs{Path: x.h.Root + "/etc/it"})
	x.must(err)
	if got := string(attrs[linux.SELinuxLabel]); got != want {
		x.Fatalf("the label is %q, want %q", got, want)
	}
}

// simulateSELinux enables a policy that gives all of /etc the type policy_t. If result is not nil, its program fails with that error.
func (x *tree) simulateSELinux(result error) fake.SELinux {
	policy := fake.SELinux{Root: x.h.Root, Types: map[string]string{"/etc": "policy_t"}}
	if err := policy.Enable(); err != nil {
		x.Skipf("this user or file system cannot set an SELinux label: %v", err)
	}
	x.h.Booted = true
	x.h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		a, _ := policy.Run(c.Argv...)
		return host.Output{Stdout: []byte(a.Out)}, result
	}
	return policy
}

func TestAnUndoKeepsANewerSELinuxLabel(t *testing.T) {
	for start, to := range map[string]host.Node{
		"file": newFile, "hard link": newFile, "link": wanted["Lrwxrwxrwx new"], "directory": wanted["drwx------ "],
	} {
		for _, original := range []string{"labelled", "unlabelled"} {
			t.Run(original+" "+start, func(t *testing.T) {
				x := treeWith(t, start)
				if original == "labelled" {
					x.chcon(oldLabel)
				}
				before, r := x.print(), x.plan("/etc/it", to)
				x.mustRun(r)
				if original == "labelled" {
					x.wantLabel(oldLabel)
				}
				x.chcon(newLabel)
				x.must(x.undo(r))
				x.same("after the undo", before)
				x.wantLabel(newLabel)
			})
		}
	}
}

func TestARemovedFileComesBackWithItsSELinuxLabel(t *testing.T) {
	x := treeWith(t, "file")
	x.chcon(oldLabel)
	x.simulateSELinux(errors.New("the policy would overwrite the recorded label"))
	r := x.plan("/etc/it", host.Nothing())
	x.mustRun(r)
	x.must(x.undo(r))
	x.wantLabel(oldLabel)
}

func TestAnExplicitSELinuxLabelReplacesTheExistingOne(t *testing.T) {
	x := treeWith(t, "file")
	x.chcon(oldLabel)
	r := x.plan("/etc/it", newFile)
	r.To.Xattrs, r.Relabels = map[string][]byte{linux.SELinuxLabel: []byte(newLabel)}, true
	x.mustRun(r)
	x.wantLabel(newLabel)
}

func TestAnSELinuxLabelIsNeverRemoved(t *testing.T) {
	x := treeWith(t, "file")
	unlabelled := x.plan("/etc/it", newFile).From
	unlabelled.Xattrs = map[string][]byte{}
	x.chcon(newLabel)
	x.must(host.SetXattrs(host.LinkXattrs{Path: x.h.Root + "/etc/it"}, unlabelled.Xattrs))
	x.wantLabel(newLabel)
	if way := x.plan("/etc/it", unlabelled).Way(); way != WayNone {
		t.Errorf("a label that cannot be removed counts as a difference: way %d", way)
	}
}

func TestNewPathsAreLabelledOnlyIfSELinuxIsEnabled(t *testing.T) {
	for name, want := range map[string][]string{"enabled": {"/etc/d", "/etc/d/new\nline", "/etc/link"}, "disabled": nil, "a tree": nil} {
		t.Run(name, func(t *testing.T) {
			x := treeWith(t, "file")
			policy := x.simulateSELinux(nil)
			x.h.Booted = name != "a tree"
			if name == "disabled" {
				x.must(os.RemoveAll(x.h.Root + "/sys"))
			}
			file := x.plan("/etc/d/new\nline", newFile)
			file.Parents = []PathNode{{Path: "/etc/d", Node: wanted["drwx------ "]}}
			_, err := x.run(file, x.plan("/etc/link", wanted["Lrwxrwxrwx new"]), x.plan("/etc/it", wanted["-rw------- the original"]))
			x.must(err)
			labelled := slices.DeleteFunc([]string{"/etc/d", file.Path, "/etc/it", "/etc/link"}, func(at string) bool { return policy.TypeOf(at) == "" })
			if !slices.Equal(labelled, want) {
				t.Errorf("the labelled paths are %q, want %q", labelled, want)
			}
		})
	}
}

func TestAFailedSELinuxRelabelFailsTheStepUnlessTheProgramIsMissing(t *testing.T) {
	for result, want := range map[error]error{os.ErrPermission: os.ErrPermission, os.ErrNotExist: nil} {
		x := treeWith(t, "nothing")
		x.simulateSELinux(result)
		if _, err := x.run(x.plan("/etc/it", newFile)); !errors.Is(err, want) {
			t.Errorf("matchpathcon returns %v, and the batch %v; want %v", result, err, want)
		}
	}
}
