package rpm

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A life is a drawn host, and the days on which an admin changes it.
//
// Its packages are app, db and node, and old with its successor new. The repository "base" is enabled, "extra" is disabled,
// and the host does not know "vendor".
type life struct {
	base, extra, vendor repository
	// found is a script that gives the host its past.
	found string
	days  []day
}

// A day may change dnf's choice, and then asks for packages.
type day struct {
	setting setting
	wishes  []wish
}

// A setting is one change of dnf's configuration, as glyphs and as a script.
type setting struct{ glyphs, byHand string }

// A wish is a glyph of the kind dnf. Its form is "", a version, "latest" or "absent".
type wish struct{ name, form string }

func (w wish) glyph() string {
	switch w.form {
	case "":
		return fmt.Sprintf("dnf %q {}\n", w.name)
	case "absent":
		return fmt.Sprintf("dnf %q { ensure = \"absent\" }\n", w.name)
	}
	return fmt.Sprintf("dnf %q { version = %q }\n", w.name, w.form)
}

// byHand returns the script with which an admin gets what the kind's page promises for the glyph. That never is a successor.
func (w wish) byHand() string {
	const dnf = "dnf -qy --setopt=obsoletes=False "
	ifMissing := fmt.Sprintf("rpm -q --whatprovides %s || "+dnf+"install %[1]s", w.name)
	switch w.form {
	case "":
		return ifMissing
	case "absent":
		return fmt.Sprintf("! rpm -q %s || "+dnf+"remove %[1]s", w.name)
	case "latest":
		return fmt.Sprintf("if rpm -q %s; then "+dnf+"upgrade %[1]s; else "+dnf+"install %[1]s; fi", w.name)
	}
	return fmt.Sprintf("rpm -q %s-%s || "+dnf+"install %[1]s-%[2]s", w.name, w.form)
}

// lifeBody returns a package with some tags, a %config file and a plain file. Both differ in each version.
func lifeBody(tags string) string {
	return tags + `%description
%install
cd %{buildroot}; mkdir -p etc/life opt/life
echo shipped with %{v} | tee etc/life/%{n}.conf >opt/life/%{n}
%files
%config(noreplace) /etc/life/%{n}.conf
/opt/life/%{n}
`
}

const (
	appTags = "Requires: app-libs = %{version}-%{release}\nRecommends: manual\n"
	appLibs = "%package libs\nSummary: toy\n%description libs\n%files libs\n"
	newTags = "Obsoletes: old < 2\nProvides: old = 2\n"
)

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// drawLife returns a life that has each sort of setting once, and a successor. With defiesLock, the lock's day wants a version that it forbids.
func drawLife(r *rand.Rand, defiesLock bool) life {
	l := life{base: repository{dir: "/srv/life/base"}, extra: repository{dir: "/srv/life/extra"}, vendor: repository{dir: "/srv/life/vendor", isVendors: true}}
	add := func(to *repository, name, version, body string) {
		isStream := name == "node" && version != "16"
		to.builds = append(to.builds, build{name: name, version: version, body: body, isStream: isStream, hasMD5: r.IntN(2) == 0})
	}
	// Each repository has the newest version of app or of db, and a middle version may be anywhere.
	newest := pick(r, [2]string{"app", "db"}, [2]string{"db", "app"})
	for i, home := range []*repository{&l.extra, &l.vendor} {
		name, body := newest[i], lifeBody("")
		if name == "app" {
			body = lifeBody(appTags) + appLibs
		}
		add(&l.base, name, "1", body)
		add(pick(r, &l.base, &l.base, &l.extra, &l.vendor), name, "2", body)
		add(home, name, "3", body)
	}
	add(pick(r, &l.base, &l.extra, &l.vendor), "manual", "1", lifeBody(""))
	add(&l.base, "old", "1", lifeBody(""))
	add(&l.base, "new", "2", lifeBody(newTags))
	for _, version := range []string{"16", "18", "20"} {
		add(&l.base, "node", version, lifeBody(""))
	}
	l.base.defaultStream = pick(r, "", "node:18")
	l.found = drawPast(r, l.base.defaultStream == "")

	// A glyph without a version would leave a found package alone, whatever the day's setting is.
	forms := func(name string, versions ...string) []wish {
		if !strings.Contains(l.found, " "+name+"-") {
			versions = append(versions, "", "")
		}
		return []wish{{name, pick(r, append(versions, "latest", "latest")...)}}
	}
	locked := pick(r, "app", "db")
	node := day{drawStream(r), forms("node")}
	if l.base.defaultStream != "" && r.IntN(2) == 0 {
		node.setting = setting{} // the installation enables the default stream
	}
	l.days = []day{
		{enableExtra(), forms(newest[0], "2", "3")},
		{drawVendor(r), forms(newest[1], "2", "3")},
		{drawLock(r, locked), forms(locked, "2", "3")},
		node,
	}
	if lockDay := &l.days[2]; defiesLock {
		lockDay.wishes = []wish{{locked, "3"}}
	}
	r.Shuffle(len(l.days), func(i, j int) { l.days[i], l.days[j] = l.days[j], l.days[i] })
	at := r.IntN(len(l.days) - 1)
	l.days[at].wishes = append(l.days[at].wishes, wish{"old", pick(r, "", "latest")})
	last := &l.days[len(l.days)-1]
	last.wishes = append(last.wishes, wish{"new", ""}, wish{"old", "absent"})
	if other := pick(r, wish{"db", "absent"}, wish{"db", "1"}, wish{"app", "1"}); other.name != last.wishes[0].name {
		last.wishes = append(last.wishes, other)
	}
	return l
}

// drawPast returns a script that installs some packages, and writes the host's own files where the other packages have theirs.
func drawPast(r *rand.Rand, mayHaveNode bool) string {
	script := "mkdir -p /etc/life /opt/life\n"
	var found []string
	for _, name := range []string{"app", "db", "old", "node"} {
		switch {
		case r.IntN(2) > 0:
			script += fmt.Sprintf("echo hand-made >%s\n", pick(r, "/opt/life/"+name, "/etc/life/"+name+".conf"))
		case name != "node":
			found = append(found, name+"-1")
		case mayHaveNode:
			found = append(found, "node-16")
		}
	}
	if len(found) > 0 {
		script += "dnf -qy install " + strings.Join(found, " ") + "\n"
	}
	return script
}

// commandSetting returns a setting that a command makes.
func commandSetting(name, run, unless, undo string) setting {
	return setting{glyphs: fmt.Sprintf("command %q {\n  run = %q\n  unless = %q\n  undo = %q\n}\n", name, run, unless, undo), byHand: run}
}

func enableExtra() setting {
	return commandSetting("extra", "dnf -q config-manager --set-enabled extra", "grep -qx 'enabled *= *1' /etc/yum.repos.d/extra.repo",
		"dnf -q config-manager --set-disabled extra")
}

func drawStream(r *rand.Rand) setting {
	stream := pick(r, "18", "20")
	return commandSetting("stream", "dnf -qy module enable node:"+stream, "grep -qsx stream="+stream+" /etc/dnf/modules.d/node.module", "dnf -qy module reset node")
}

// drawLock returns a lock of version 1 or 2, by a command or by a line.
func drawLock(r *rand.Rand, name string) setting {
	const list = "/etc/dnf/plugins/versionlock.list"
	entry := fmt.Sprintf("%s-0:%s-*", name, pick(r, "1", "2"))
	lock := commandSetting("lock", "dnf -q versionlock add --raw '"+entry+"'", "grep -qxF '"+entry+"' "+list, "dnf -q versionlock delete '"+entry+"'")
	lock.glyphs = pick(r, lock.glyphs, fmt.Sprintf("line \"lock\" {\n  path = %q\n  line = %q\n}\n", list, entry))
	return lock
}

const vendorKeyGlyph = `file "key" {
  path   = "/etc/pki/rpm-gpg/KEY-vendor-${split(".", host.os.version_id)[0]}"
  source = "vendor.asc"
}
`

// drawVendor returns the vendor's repository, whose key the host has in vendorKeyFile.
func drawVendor(r *rand.Rand) setting {
	text := "[vendor]\nname=Vendor\nbaseurl=file:///srv/life/vendor\ngpgcheck=1\ngpgkey=file:///etc/pki/rpm-gpg/KEY-vendor-$releasever\n" +
		pick(r, "", "", "priority=10\n", "exclude=*-2-*\n")
	const repo = "/etc/yum.repos.d/vendor.repo"
	return setting{
		glyphs: vendorKeyGlyph + fmt.Sprintf("file %q { content = %q }\n", repo, text),
		byHand: fmt.Sprintf(". /etc/os-release; cp %s /etc/pki/rpm-gpg/KEY-vendor-${VERSION_ID%%.*}\ncat >%s <<'END'\n%sEND", vendorKeyFile, repo, text),
	}
}

// A declaration is the scroll of a life on one day.
type declaration struct {
	settings string
	wishes   []wish
}

// with returns the scroll of the next day. A changed wish moves to the end.
func (d declaration) with(next day) declaration {
	kept := slices.DeleteFunc(slices.Clone(d.wishes), func(old wish) bool {
		return slices.ContainsFunc(next.wishes, func(w wish) bool { return w.name == old.name })
	})
	return declaration{d.settings + next.setting.glyphs, append(kept, next.wishes...)}
}

// text has a leaf for each package, so that each fails alone, as a command by hand does. A successor shares that of its predecessor.
func (d declaration) text() string {
	text := hurried
	if d.settings != "" {
		text += "scroll \"settings\" {\n" + d.settings + "}\n"
	}
	leaves, order := map[string]string{}, []string{}
	for _, w := range d.wishes {
		leaf := cmp.Or(map[string]string{"new": "old"}[w.name], w.name)
		if leaves[leaf] == "" {
			order = append(order, leaf)
		}
		leaves[leaf] += w.glyph()
	}
	for _, leaf := range order {
		text += fmt.Sprintf("scroll %q {\n%s}\n", leaf, leaves[leaf])
	}
	return text
}
