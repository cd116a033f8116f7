package selinux

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
)

// A labelledHost is a tree with a simulated policy.
type labelledHost struct {
	fake.SELinux
	t    *testing.T
	host *host.Host
}

func newLabelledHost(t *testing.T, types map[string]string) labelledHost {
	opened, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { opened.Close() })
	h := labelledHost{fake.SELinux{Root: opened.Root, Types: types}, t, opened}
	if err := h.Enable(); err != nil {
		t.Skipf("this user or file system cannot set an SELinux label: %v", err)
	}
	opened.Booted = true
	opened.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		if size := len(strings.Join(c.Argv, " ")); size > 128<<10 {
			return host.Output{}, fmt.Errorf("a command line of %d bytes", size)
		}
		a, _ := h.Run(c.Argv...)
		return host.Output{Stdout: []byte(a.Out)}, nil
	}
	return h
}

func (h labelledHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// create makes a file with a type, or a directory if the path ends with a slash.
func (h labelledHost) create(at, typeName, text string) {
	h.t.Helper()
	h.must(os.MkdirAll(h.Root+path.Dir(at), 0o755))
	if !strings.HasSuffix(at, "/") {
		h.must(os.WriteFile(h.Root+at, []byte(text), 0o644))
	}
	h.must(h.Chcon(at, typeName))
}

func (h labelledHost) wantTypes(want map[string]string) {
	h.t.Helper()
	for at, typeName := range want {
		if got := h.TypeOf(at); got != typeName {
			h.t.Errorf("%s has the type %q, want %q", at, got, typeName)
		}
	}
}

func TestANewPathGetsThePolicysTypeAsFromRestorecon(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/home": "ssh_home_t", "/volume": "var_t", "/etc/shadow": "etc_t"})
	h.create("/etc/selinux/targeted/contexts/customizable_types", "etc_t", "container_file_t\n")
	h.create("/etc/shadow", "shadow_t", "")
	for at, typeName := range map[string]string{"/home/a\nkey": "home_root_t", "/volume/f": "container_file_t", "/tmp/f": "tmp_t"} {
		h.create(at, typeName, "")
	}
	h.must(os.Symlink("../etc", h.Root+"/home/link"))
	h.must(LabelNew(h.host, "/home/a\nkey", "/home/link", "/home/link/shadow", "/home/gone", "/volume/f", "/tmp/f"))
	h.wantTypes(map[string]string{
		"/home/a\nkey": "ssh_home_t", "/home/link": "ssh_home_t", "/etc/shadow": "shadow_t", "/volume/f": "container_file_t", "/tmp/f": "tmp_t",
	})
}

func TestAnyNumberOfPathsIsLabelled(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/srv": "www_t"})
	var paths []string
	want := map[string]string{}
	for i := range 700 {
		at := fmt.Sprintf("/srv/%0240d", i)
		h.create(at, "var_t", "")
		paths, want[at] = append(paths, at), "www_t"
	}
	h.must(LabelNew(h.host, paths...))
	h.wantTypes(want)
}

func TestThePathsWithoutTheirLabelsAreNamed(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/srv": "www_t"})
	h.create("/srv/refused", "var_t", "")
	h.create("/srv/good", "var_t", "")
	h.host.Fault = func(_, at string) error {
		if at == "/srv/refused" {
			return fs.ErrPermission
		}
		return nil
	}
	if err := LabelNew(h.host, "/srv/refused", "/srv/good"); !strings.HasPrefix(fmt.Sprint(err), "set the SELinux label of /srv/refused: ") {
		t.Errorf("the error is %v", err)
	}
	h.wantTypes(map[string]string{"/srv/good": "www_t"})

	h.host.Exec = func(context.Context, host.Command) (host.Output, error) { return host.Output{}, nil }
	if err := LabelNew(h.host, "/srv/refused"); !errors.As(err, new(*LabelError)) {
		t.Errorf("a program that prints nothing gives the error %v", err)
	}

	h.host.Exec = func(context.Context, host.Command) (host.Output, error) { return host.Output{}, fs.ErrNotExist }
	h.must(errors.Join(LabelNew(h.host, "/srv/good"), LabelNew(h.host, "/srv/refused")))
	if note := fmt.Sprint(h.host.Run.Unlabelled); !strings.Contains(note, "/srv/good, /srv/refused: /usr/sbin/matchpathcon is missing") {
		t.Errorf("without the program, the note is %q", note)
	}
}

func TestAProgramGetsTheTypeOfUsrBin(t *testing.T) {
	h := newLabelledHost(t, nil)
	h.create("/usr/bin/", "bin_t", "")
	h.create("/data/golem/copy", "var_lib_t", "")
	h.must(os.Symlink("data", h.Root+"/var"))
	h.must(LabelProgram(h.host, h.Root+"/var/golem/copy"))
	h.wantTypes(map[string]string{"/data/golem/copy": "bin_t"})
}

func TestATreeKeepsItsOldLabelsAndGetsThePolicysForNewPaths(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/srv": "www_t", "/srv/cgi-bin": "script_t"})
	h.create("/srv/replaced", "chosen_t", "")
	tree, err := ReadTree(h.host, "/srv")
	h.must(err)
	h.create("/srv/replaced", "www_t", "")
	h.create("/srv/cgi-bin/run", "www_t", "")
	h.must(tree.Relabel())
	h.wantTypes(map[string]string{"/srv/replaced": "chosen_t", "/srv/cgi-bin": "script_t", "/srv/cgi-bin/run": "script_t"})
}

func TestASavedLabelSurvivesARelabelOfTheCopy(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/var": "var_lib_t"})
	h.create("/var/copy/", "www_t", "")
	h.create("/var/copy/f", "chosen_t", "")
	h.must(errors.Join(SaveLabels(h.host, "/var/copy"), SaveLabels(h.host, "/var/copy")))
	h.wantTypes(map[string]string{"/var/copy": "var_lib_t", "/var/copy/f": "var_lib_t"})
	h.must(RestoreLabels(h.host, "/var/copy"))
	h.wantTypes(map[string]string{"/var/copy": "www_t", "/var/copy/f": "chosen_t"})
	if attrs, err := host.ReadXattrs(host.LinkXattrs{Path: h.Root + "/var/copy/f"}); err != nil || len(attrs) != 1 {
		t.Errorf("the restored file has the attributes %q (%v)", attrs, err)
	}
}

func TestACommandsInheritedLabelsAreCorrectedAndItsChosenOnesStay(t *testing.T) {
	h := newLabelledHost(t, map[string]string{"/etc": "etc_t", "/etc/shadow": "shadow_t", "/etc/ethers": "net_conf_t"})
	h.create("/etc/", "etc_t", "")
	var changes []Change
	want := map[string]string{}
	for _, c := range []struct{ path, before, after, want string }{
		{"/etc/shadow", "custom_t", "etc_t", "custom_t"},      // replaced, as by sed -i
		{"/etc/ethers", "", "etc_t", "net_conf_t"},            // created
		{"/etc/moved", "", "user_tmp_t", "etc_t"},             // moved from /tmp
		{"/etc/restored", "user_home_t", "etc_t", "etc_t"},    // restorecon
		{"/etc/edited", "custom_t", "custom_t", "custom_t"},   // written in place
		{"/etc/chosen/", "", "custom_t", "custom_t"},          // chcon
		{"/etc/chosen/inherited", "", "custom_t", "custom_t"}, // created after that
	} {
		h.create(c.path, c.after, "")
		change := Change{Path: path.Clean(c.path), Before: host.Nothing(), After: &host.Node{Type: host.File, Xattrs: attributes(c.after)}}
		if c.before != "" {
			change.Before = host.Node{Type: host.File, Xattrs: attributes(c.before)}
		}
		changes, want[change.Path] = append(changes, change), c.want
	}
	h.must(CorrectCommand(h.host, h.host, changes))
	h.wantTypes(want)
	for _, c := range changes {
		if got := labelIn(c.After.Xattrs["security.selinux"]).typeName(); got != want[c.Path] {
			t.Errorf("the record of %s has the type %s, want %s", c.Path, got, want[c.Path])
		}
	}
}

func attributes(typeName string) map[string][]byte {
	return map[string][]byte{"security.selinux": label("unconfined_u:object_r:" + typeName + ":s0").attribute()}
}
