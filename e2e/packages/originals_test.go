package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// agingPackage returns a version of a package with a program, conffiles, a file of ucf, and a file that its postinst
// writes. Version 2 changes them all, drops one conffile, and moves the written file behind a link.
func agingPackage(name, version string) machine.Package {
	etc, text := "/etc/"+name+"/", "VERSION="+version+"\n"
	p := machine.Package{Name: name, Version: version, Depends: "ucf", Files: map[string]string{
		"/bin/" + name + "-absent":    "#!/bin/sh\n" + text,
		"/bin/" + name + "-file":      "#!/bin/sh\n" + text,
		"/usr/share/" + name + "/ucf": text,
	}}
	for _, file := range []string{"file", "line", "absent", "edited", "dropped"} {
		if file != "dropped" || version == "1" {
			p.Files[etc+file], p.Conffiles = text, append(p.Conffiles, etc+file)
		}
	}
	p.Postinst = "ucf /usr/share/" + name + "/ucf " + etc + "ucf\nucfr " + name + " " + etc + "ucf\n"
	if version == "1" {
		p.Postinst += "echo LANG=C >" + etc + "old\n"
		return p
	}
	p.Preinst = "dpkg-maintscript-helper rm_conffile " + etc + "dropped 2~ -- \"$@\"\n"
	p.Postinst += p.Preinst + "mv " + etc + "old " + etc + "new\nln -s new " + etc + "old\n"
	return p
}

const agingScroll = `
file "/bin/own-absent" { ensure = "absent" }
file "/bin/own-file" { content = "golem's\n" }
file "/etc/own/absent" { ensure = "absent" }
file "/etc/hooky.conf" { ensure = "absent" }
file "/etc/own/edited" { content = "golem's\n" }
file "/etc/own/ucf" { content = "golem's\n" }
file "/etc/own/file" {
  content = "golem's\n"
  mode    = "0600"
}
line "line" {
  path = "/etc/own/line"
  line = "GOLEM=1"
}
line "dropped" {
  path = "/etc/own/dropped"
  line = "GOLEM=1"
}
entry "lang" {
  path   = "/etc/own/old"
  format = "env"
  key    = "LANG"
  value  = "en_GB.UTF-8"
}
`

// The package "twin" has the same life as "own", and golem never touches its files.
func TestOriginalsFollowTheirPackage(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	// Without confdef, Debian 13's ucf keeps even a file that nobody has edited.
	const install = "DEBIAN_FRONTEND=noninteractive apt-get install -qy -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "
	hooky := machine.Package{Name: "hooky", Files: map[string]string{"/etc/hooky.conf": "a hook\n"}, Conffiles: []string{"/etc/hooky.conf"}}
	m.Repo(agingPackage("own", "1"), agingPackage("twin", "1"), hooky)
	m.Sh(install + "own twin hooky && echo MINE=1 | tee -a /etc/own/edited /etc/twin/edited")
	m.Declare(agingScroll)
	m.Apply()
	m.Repo(agingPackage("own", "2"), agingPackage("twin", "2"))
	m.Sh(install + "own twin hooky- --purge")

	says := func(text string, parts ...string) {
		t.Helper()
		harness.SaysAll(t, strings.Join(strings.Fields(text), " "), parts...)
		if strings.Contains(text, "by hand") {
			t.Errorf("a person is blamed for dpkg's work:\n%s", text)
		}
	}
	says(m.Golem(2, "plan", "--drift", "--detailed-exitcode", machine.Site).Stdout,
		"installed by own 2", "replaced by own 2", "dropped by own 2", "0 in the scroll, 4 on the host")
	says(m.Plan("--destroy"), "left as it is: it is the file of own 2 now", "the file has moved from /etc/own/old to /etc/own/new")
	says(m.Apply().Stdout, "that file is the original from now on", "/etc/own/dropped.dpkg-bak stays")
	m.Settled()
	says(m.Destroy().Stdout,
		"the file of own 2 takes its place, moved from /etc/own/file.dpkg-dist", "moved from /etc/own/ucf.ucf-dist",
		"the file of own 2 stays beside it, in /etc/own/edited.dpkg-dist", "nothing comes back: hooky is no longer installed")

	m.BackedUp("/etc/hooky.conf", "a hook")
	files := func(name string) string {
		const describe = `for f in /etc/NAME/* /bin/NAME-*; do echo $f $(stat -c '%F %a %U' $f) $(cat $f); done | sed s/NAME/X/`
		return m.Sh(strings.ReplaceAll(describe, "NAME", name))
	}
	m.Sh("rm /etc/own/dropped.dpkg-bak && ! test -e /etc/hooky.conf")
	if own, twin := files("own"), files("twin"); own != twin {
		t.Errorf("the package's files are\n%s\nand its twin's are\n%s", own, twin)
	}
}
