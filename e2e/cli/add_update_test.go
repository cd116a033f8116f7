package cli

import (
	"archive/zip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAMendedModuleReachesItsCopies(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	in := harness.Call{Dir: b.Dir}
	harness.Says(t, in.Must(t, 1, "add", "--update").Stderr, "there is no copy of a module of golem's in modules")

	released, err := zip.OpenReader("../../commands/modules/first_release.zip")
	b.Must(err)
	defer released.Close()
	b.Must(os.CopyFS(filepath.Join(b.Dir, "modules"), released))
	const sshd, firewall, own = "modules/sshd/main.hcl", "modules/firewall/main.hcl", "modules/own/main.hcl"
	unedited := b.Read(firewall)
	conflicting := strings.Replace(unedited, `["true"]`, "[\"true\"]\n  timeout = \"5s\"", 1)
	b.Write(firewall, conflicting)
	b.Write(sshd, "# mine\n"+b.Read(sshd))
	b.Write(own, "# no module of golem's\n")
	harness.SaysAll(t, in.Must(t, 0, "add").Stdout, "sshd (old)", "golem add --update")
	harness.Says(t, in.Must(t, 1, "add", "sshd").Stderr, "hint: golem add --update sshd . updates it")

	a := in.Must(t, 1, "add", "--update")
	harness.SaysAll(t, a.Stdout, "modules/sshd: updated", "merged main.hcl", "modules/firewall: not updated",
		`modules/firewall/main.hcl:96: you and golem changed the same place your change: + timeout = "5s" golem's change:`)
	harness.Says(t, a.Stderr, "update modules/firewall: your edits conflict with golem's; nothing was written hint:")
	in.Must(t, 0, "add", "sshd", "fresh")
	if b.Read(sshd) != "# mine\n"+b.Read("fresh/"+sshd) || b.Read(firewall) != conflicting || strings.Contains(a.Stdout, "modules/own") {
		t.Errorf("an edit is lost, or the user's module is taken for a copy:\n%s", a.Stdout)
	}

	b.Write(firewall, unedited)
	harness.Says(t, harness.Call{}.Must(t, 0, "add", "--update", "--json", "firewall", b.Dir).Stdout, `"updated"`)
	harness.Says(t, in.Must(t, 0, "add", "firewall").Stderr, "is there already")
	if said := in.Must(t, 0, "add").Stdout + in.Must(t, 0, "add", "--update").Stdout; strings.Contains(said, "(old)") || strings.Contains(said, "updated") {
		t.Errorf("a copy is still old:\n%s", said)
	}

	// With another module's name, the origin is that of files which this golem does not have.
	const origin = "modules/sshd/.golem-origin"
	b.Write(origin, regexp.MustCompile(`"sshd",\s*"golem": ".*"`).ReplaceAllString(b.Read("fresh/"+origin), `"site", "golem": "99.0.0"`))
	harness.Says(t, in.Must(t, 1, "add", "--update").Stderr, "update modules/sshd: it is from a newer golem (99.0.0")
	b.Write(origin, "<<<<<<<")
	harness.SaysAll(t, in.Must(t, 1, "add", "--update").Stderr, "read .golem-origin", "hint: restore that file")
}

func TestAddNamesTheSecurityFaultsOfOldCopies(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	in := harness.Call{Dir: b.Dir}
	released, err := zip.OpenReader("../testdata/released/59baf30f/modules.zip")
	b.Must(err)
	defer released.Close()
	b.Must(os.CopyFS(filepath.Join(b.Dir, "modules"), released))
	const ofApp = "modules/app has a security fault: root runs programs from the application's PATH"
	listed := in.Must(t, 0, "add").Stdout
	harness.SaysAll(t, listed, ofApp, "modules/python-app has a security fault: root runs", "root imports Python modules",
		"modules/site has a security fault: an uploaded", "a visitor can forge", ".htaccess denies all", "any Host",
		"can read the application's code", "modules/sshd has a security fault: the input users")
	if strings.Contains(listed, "modules/firewall has") {
		t.Errorf("a module without a fault is named:\n%s", listed)
	}
	harness.Says(t, in.Must(t, 0, "add", "--json").Stdout, `"security_faults"`)
	harness.Says(t, in.Must(t, 1, "add", "app").Stderr, ofApp)

	in.Must(t, 0, "add", "--update")
	if listed := in.Must(t, 0, "add").Stdout; strings.Contains(listed, "security fault") {
		t.Errorf("an updated copy still has a fault:\n%s", listed)
	}
}
