package packages

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestPackageScriptsAreUndone has one host for rules of what the scripts of packages change.
func TestPackageScriptsAreUndone(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "OthersWorkDuringAndAfterAnInstallationStays", Test: testOthersWorkDuringAndAfterAnInstallationStays},
		machine.Rule{Name: "APurgeDeletesNothingForGood", Test: testAPurgeDeletesNothingForGood},
		machine.Rule{Name: "AnOldPathThatAScriptRecreatedOutlivesThePurge", Test: testAnOldPathThatAScriptRecreatedOutlivesThePurge},
		machine.Rule{Name: "PackagesThatShareAFileGoInAnyOrder", Test: testPackagesThatShareAFileGoInAnyOrder},
		machine.Rule{Name: "WhatOthersNeedOfAPackageStaysAndIsNamed", Test: testWhatOthersNeedOfAPackageStaysAndIsNamed},
		machine.Rule{Name: "AnUpgradeIsUndoneOutsideData", Test: testAnUpgradeIsUndoneOutsideData},
		machine.Rule{Name: "APurgeThatIsUndoneBringsTheDataBack", Test: testAPurgeThatIsUndoneBringsTheDataBack},
		machine.Rule{Name: "DataOutlivesARemovalAndGoesWithALaterPurge", Test: testDataOutlivesARemovalAndGoesWithALaterPurge},
		machine.Rule{Name: "InstancesStopBeforeTheirPackageGoes", Test: testInstancesStopBeforeTheirPackageGoes},
		machine.Rule{Name: "APlanSaysWhoBringsAnOwnerOrADirectory", Test: testAPlanSaysWhoBringsAnOwnerOrADirectory},
		machine.Rule{Name: "APackageOfAnotherArchitectureGoesWhole", Test: testAPackageOfAnotherArchitectureGoesWhole},
	)
}

// TestWatchingGoesWrong has one host for rules of listeners that die, and of hosts that allow none.
func TestWatchingGoesWrong(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "KillsOfGolemAndOfItsListenerAreSettled", Test: testKillsOfGolemAndOfItsListenerAreSettled},
		machine.Rule{Name: "AnUndoSparesThePackageThatOthersNeedByNow", Test: testAnUndoSparesThePackageThatOthersNeedByNow},
		machine.Rule{Name: "ADaemonOfAScriptIsNamedAndWorksOn", Test: testADaemonOfAScriptIsNamedAndWorksOn},
		machine.Rule{Name: "AHostThatCannotWatchSaysSoOnce", Test: testAHostThatCannotWatchSaysSoOnce},
		machine.Rule{Name: "WithoutRoomForItsBackupDataStays", Test: testWithoutRoomForItsBackupDataStays},
	)
}

// messy is a package whose script makes a user, a line in a shared file, a generated file and a directory, and whose removal
// script cleans up nothing.
func messy(name string) machine.Package {
	return machine.Package{
		Name: name, Files: map[string]string{"/etc/" + name + "/conf": "shipped\n"}, Conffiles: []string{"/etc/" + name + "/conf"},
		Postinst: strings.ReplaceAll(`id NAME >/dev/null 2>&1 || useradd --system NAME
grep -q NAME /etc/shells || echo /bin/NAME >>/etc/shells
[ -e /etc/NAME/key ] || echo generated >/etc/NAME/key
install -d -o NAME /var/lib/NAME /var/log/NAME
dpkg-statoverride --list /var/log/NAME >/dev/null || dpkg-statoverride --add NAME root 755 /var/log/NAME
`, "NAME", name),
		Postrm: "echo removed\n",
	}
}

func testOthersWorkDuringAndAfterAnInstallationStays(t *testing.T, m *machine.Machine) {
	app := messy("app")
	app.Postinst += "sleep 0.3; touch /dev/shm/installs; until [ -e /dev/shm/wrote ]; do sleep 0.05; done\n"
	m.Repo(app)
	shells := m.Read("/etc/shells")
	found := machine.WithoutTimes(m.Print())
	writer := m.Start("sh", "-c", `i=0; until [ -e /dev/shm/installs ]; do i=$((i+1)); echo $i >/etc/others.$i; sleep 0.1; done
		echo $i >/dev/shm/count; echo /bin/during >>/etc/shells; useradd during; touch /dev/shm/wrote`)
	m.Declare(aptBlock("app", false))
	m.Apply()
	m.Check(writer.Wait())
	harness.SaysAll(t, m.Golem(0, "state", "show", "apt:app").Stdout, "created user app", "changed /etc/shells", "created /etc/app/key", "created /var/lib/app/")
	m.Sh("useradd after; echo /bin/after >>/etc/shells")
	m.Destroy()
	m.Holds("/etc/shells", shells+"/bin/during\n/bin/after\n")
	m.Sh(`for i in $(seq $(cat /dev/shm/count)); do rm /etc/others.$i || exit; done; userdel during; userdel after; rm /dev/shm/installs /dev/shm/wrote`)
	m.Write("/etc/shells", shells)
	m.SameButTimes("but for the work of others", found)
}

func testAPurgeDeletesNothingForGood(t *testing.T, m *machine.Machine) {
	app := messy("app")
	app.Files["/srv/empty/file"] = "shipped\n"
	app.Postrm = "[ \"$1\" = purge ] || exit 0\nrm -rf /srv/shared /etc/app /var/log/app\nuserdel older\n"
	m.Repo(app)
	m.Sh("mkdir -p /srv/empty /srv/shared/sub; echo old >/srv/shared/sub/old; chmod 750 /srv/shared; useradd older; sleep 0.05")
	found := m.Print()
	m.Declare(aptBlock("app", false))
	m.Apply()
	m.Sh("echo edited >/etc/app/key; echo edited >>/etc/app/conf; echo logged >/var/log/app/app.log; echo new >/srv/shared/new")
	harness.Says(t, m.Destroy().Stdout, "/srv/shared: the removal script of app deleted data there, and golem restored it")
	m.Sh("grep new /srv/shared/new; rm /srv/shared/new")
	m.Same("after destroy", found)
	for file, text := range map[string]string{"/etc/app/key": "edited", "/etc/app/conf": "edited", "/var/log/app/app.log": "logged"} {
		m.BackedUp(file, text)
	}
	m.Sh("rm -r /srv/empty /srv/shared; userdel older")
}

// On Debian 13, the scripts of locales treat the link /etc/default/locale like this.
func testAnOldPathThatAScriptRecreatedOutlivesThePurge(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name:     "app",
		Postinst: "ln -sf nowhere /etc/old.link; sed -i s/absent/other/ /etc/old.conf\n",
		Postrm:   "[ \"$1\" = purge ] || exit 0\nrm -f /etc/old.link /etc/old.conf\n",
	})
	const create = "ln -sf nowhere /etc/old.link; echo mine >/etc/old.conf; sleep 0.05"
	m.Sh(create)
	found := m.Print()
	m.Declare(aptBlock("app", false))
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)

	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	m.Has("app=1.0")
	m.Destroy()
	m.Same("after a rollback and another destroy", found)

	m.Sh(create)
	found = m.Print()
	m.Declare(unmadeLeaf("false", aptBlock("app", false)))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Same("after a failed leaf", found)
	m.Sh("rm /etc/old.link /etc/old.conf")
}

func testPackagesThatShareAFileGoInAnyOrder(t *testing.T, m *machine.Machine) {
	m.Repo(messy("one"), messy("two"))
	found := m.Print()
	m.Declare(aptBlock("one", false))
	m.Apply()
	m.Declare(aptBlock("one", false) + aptBlock("two", false))
	m.Apply()
	m.Declare(aptBlock("two", false))
	m.Apply()
	if shells := m.Read("/etc/shells"); strings.Contains(shells, "/bin/one") || !strings.Contains(shells, "/bin/two") {
		t.Errorf("without the older package, /etc/shells has\n%s", shells)
	}
	m.Destroy()
	m.Same("after destroy", found)
}

func testWhatOthersNeedOfAPackageStaysAndIsNamed(t *testing.T, m *machine.Machine) {
	app, newer := messy("app"), messy("app")
	newer.Version, newer.Files["/usr/share/app/new"] = "2.0", "new\n"
	m.Repo(app, machine.Package{Name: "guest", Files: map[string]string{"/var/lib/app/guest": "guest's\n"}, Postinst: "getent passwd app || useradd --system app\n"})
	found := m.Print()
	const managed = "file \"/etc/app/key\" {\n  content = \"managed\\n\"\n}\n"
	m.Declare(aptBlock("app", false) + managed)
	m.Apply()
	m.Repo(newer)
	m.Must("apt-get", "install", "-qy", "app", "guest")
	m.Declare(managed)
	harness.SaysAll(t, m.Apply().Stdout, "/etc/app/key stays, because file:/etc/app/key manages it", "user app stays")
	m.Has("app-", "guest=1.0")
	m.Holds("/etc/app/key", "managed\n")
	m.Holds("/var/lib/app/guest", "guest's\n")
	m.Must("id", "app")
	m.Destroy()
	m.Sh("dpkg --purge guest; userdel app; rm -rf /etc/app")
	m.Same("but for what was needed", found)
}

func testAnUpgradeIsUndoneOutsideData(t *testing.T, m *machine.Machine) {
	old, next := messy("app"), messy("app")
	old.Files["/var/lib/app/README"], next.Files["/var/lib/app/README"] = "1\n", "2\n"
	next.Version, next.Depends = "2.0", "app-lib"
	next.Postinst += "echo migrated >/etc/app/key; echo 2 >/etc/app.new; groupadd --system app2; echo migrated >>/var/lib/app/rows\n"
	m.Repo(old, next, machine.Package{Name: "app-lib"})
	m.Sh("apt-get install -qy app=1.0; echo row >/var/lib/app/rows")
	found := m.Print()
	undone := func(when string) {
		t.Helper()
		m.Holds("/var/lib/app/rows", "row\nmigrated\n")
		m.Write("/var/lib/app/rows", "row\n")
		m.SameButTimes(when, found)
	}
	const upgrade = "apt \"app\" {\n  version = \"2.0\"\n}"
	m.Declare(unmadeLeaf("false", upgrade))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	undone("after a failed leaf")

	m.Declare(unmadeLeaf("true", `apt "app" {}`))
	m.Apply()
	m.Declare(unmadeLeaf("true", upgrade))
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve")
	undone("after a rollback")
	m.Sh("rm -r /var/lib/app/rows /etc/app/key /var/log/app; dpkg-statoverride --remove /var/log/app; userdel app; sed -i /app/d /etc/shells")
}

func testAPurgeThatIsUndoneBringsTheDataBack(t *testing.T, m *machine.Machine) {
	m.Repo(messy("app"))
	found := m.Print()
	m.Declare(unmadeLeaf("true", aptBlock("app", true)))
	m.Apply()
	m.Sh("echo edited >/etc/app/key; cd /var/lib/app; mkdir -m 700 db; echo row >db/rows; ln db/rows db/again; ln -s db link; chown -R app db")
	used := m.Print()
	m.Declare(unmadeLeaf("false", "file \"/etc/other\" {\n  content = \"x\"\n}"))
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.SameButTimes("after a failed leaf", used)
	m.Destroy()
	m.Same("after destroy", found)
}

func testDataOutlivesARemovalAndGoesWithALaterPurge(t *testing.T, m *machine.Machine) {
	app := messy("app")
	app.Postrm = "rm -rf /var/lib/app\n" // at a mere removal, too
	m.Repo(app)
	found := m.Print()
	m.Declare(aptBlock("app", false))
	m.Apply()
	m.Sh("echo row >/var/lib/app/rows")
	m.Destroy()
	m.Declare(aptBlock("app", true))
	m.Apply()
	m.Holds("/var/lib/app/rows", "row\n")
	m.Holds("/etc/app/key", "generated\n")
	m.Destroy()
	m.Same("after the purge", found)
}

func testInstancesStopBeforeTheirPackageGoes(t *testing.T, m *machine.Machine) {
	const postinst = "mkdir -p /var/lib/app /var/log/app; echo key >/etc/app.key; echo default >/etc/user.ini\n"
	const postrm = "systemctl daemon-reload\nif [ $1 = purge ]; then\n  rm -f /etc/user.ini\nfi\n"
	m.Repo(machine.Package{Name: "app", Postinst: postinst, Postrm: postrm, Files: map[string]string{
		"/usr/bin/app-saves":               "#!/bin/sh\necho saved >/var/lib/app/dump\n",
		"/lib/systemd/system/app@.service": "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/usr/bin/app-saves\n",
	}})
	m.Declare(aptBlock("app", false))
	m.Apply()
	m.Must("systemctl", "start", "app@main")
	saysNot(t, m.Plan("--destroy"), "if a service writes")
	m.Sh("echo mine >>/etc/user.ini; echo logged >/var/log/app/app.log")
	said := m.Destroy("--verbose").Stdout
	harness.Says(t, said, "deletes go to the backups: /etc/user.ini")
	harness.Says(t, m.Golem(0, "backups", "show", m.BackupOf("/etc/user.ini")).Stdout, "mine")
	harness.SaysAll(t, said, "stop app@main.service", "if a service writes data into /var/lib/app as it stops", "Data that stays /var/lib/app it holds data (6 bytes)")
	m.Holds("/var/lib/app/dump", "saved\n")
	// The key and the log stay with the data, and have the backups that the plan named.
	for file, text := range map[string]string{"/etc/app.key": "key", "/var/log/app/app.log": "logged"} {
		m.Holds(file, text+"\n")
		harness.Says(t, machine.PlanSection(said, "Saved to golem backups first"), file)
		harness.Says(t, m.Golem(0, "backups", "show", m.BackupOf(file)).Stdout, text)
	}
	if units := m.Must("systemctl", "list-units", "--all", "--no-legend", "app@*"); units != "" {
		t.Errorf("systemd still has %s", units)
	}
	m.Sh("rm -r /var/lib/app /var/log/app /etc/app.key /etc/user.ini")
}

func testAPackageOfAnotherArchitectureGoesWhole(t *testing.T, m *machine.Machine) {
	m.Must("dpkg", "--add-architecture", "s390x")
	m.Write(machine.LeanApt, strings.Replace(machine.LeanAptText, runtime.GOARCH, runtime.GOARCH+",s390x", 1))
	m.Repo(machine.Package{Name: "zz", Arch: "s390x", Depends: "zz-libc"}, machine.Package{Name: "zz-libc", Arch: "s390x", Postinst: "echo made >/etc/zz-libc\n", Postrm: "echo by hand\n"})
	found := m.Print()
	m.Declare(aptBlock("zz:s390x", false))
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)
}

func testAPlanSaysWhoBringsAnOwnerOrADirectory(t *testing.T, m *machine.Machine) {
	m.Repo(messy("app"))
	found := m.Print()
	m.Declare(aptBlock("app", false) + `user "shop" { system = true }
directory "/srv/s" { owner = "shop" }
file "/etc/app/more" { content = "more" }`)
	harness.Says(t, m.Apply().Stdout, "owner shop (created in this run)")
	if said := m.Destroy().Stdout; strings.Contains(said, "Parent directories golem created") || strings.Contains(said, "stays") {
		t.Errorf("the plan takes the package's directory for golem's, or says that something stays:\n%s", said)
	}
	m.Same("after destroy", found)
}

// pausing has a script wait at a point, until the test lets it continue.
func pausing(point string) string {
	return fmt.Sprintf("if [ -e /dev/shm/pause-%[1]s ]; then mv /dev/shm/pause-%[1]s /dev/shm/paused; while [ -e /dev/shm/paused ]; do sleep 0.02; done; fi\n", point)
}

func testKillsOfGolemAndOfItsListenerAreSettled(t *testing.T, m *machine.Machine) {
	app := messy("app")
	app.Preinst, app.Prerm = pausing("preinst")+"echo early >/etc/app.early\n", pausing("prerm")
	app.Postinst += pausing("postinst") + "echo late >/etc/app.late\n"
	app.Postrm = "[ \"$1\" = purge ] || exit 0\nrm -rf /srv/old\n" + pausing("postrm") + "rm -f /etc/app.late\n"
	m.Repo(app)
	m.Sh("mkdir /srv/old; echo old >/srv/old/file; sleep 0.05")
	found := m.Print()
	m.Declare(aptBlock("app", false))
	type kill struct{ point, victims string }
	var all []kill
	for _, point := range []string{"preinst", "postinst", "prerm", "postrm"} {
		for _, victims := range []string{"golem", "listener", "golem and listener"} {
			all = append(all, kill{point, victims})
		}
	}
	for _, i := range steady.Some(t, len(all), 2) {
		k, command := all[i], "apply"
		if strings.HasSuffix(k.point, "rm") {
			m.Apply()
			command = "destroy"
		}
		m.Write("/dev/shm/pause-"+k.point, "")
		run := m.Start("golem", command, "--auto-approve", machine.Site)
		m.Until("the script waits", func() bool { return m.Exists("/dev/shm/paused") })
		if strings.Contains(k.victims, "golem") {
			m.Signal(run, 9)
			_ = run.Wait()
		}
		if strings.Contains(k.victims, "listener") {
			m.Sh("kill -9 $(pgrep -xf golem-listener)")
		}
		m.Must("rm", "/dev/shm/paused")
		if k.victims == "listener" {
			m.Check(run.Wait())
		} else {
			m.Golem(0, "recover")
		}
		if audit := m.Must("dpkg", "--audit"); audit != "" {
			t.Errorf("%v: dpkg says\n%s", k, audit)
		}
		m.Destroyed()
		if m.Same(fmt.Sprint("after ", k), found); t.Failed() {
			return
		}
	}
	if logs := m.Sh("ls /var/lib/golem | grep watched || true"); logs != "" {
		t.Errorf("logs of settled steps are left:\n%s", logs)
	}
	m.Sh("rm -r /srv/old")
}

func testAnUndoSparesThePackageThatOthersNeedByNow(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "lib", Postinst: "echo made >/etc/lib.made\n"}, machine.Package{Name: "guest", Depends: "lib"},
		machine.Package{Name: "app", Depends: "lib", Postinst: "echo made >/etc/app.made\n", Postrm: "[ \"$1\" != purge ] || rm -r /srv/old\n"})
	m.Sh("mkdir /srv/old; echo old >/srv/old/file; sleep 0.05")
	m.Declare(aptBlock("app", false))
	m.Apply("--confirm-within", "1h")
	m.Must("apt-get", "install", "-qy", "guest")
	m.Golem(0, "recover", "--unconfirmed")
	m.Has("app-", "lib=1.0")
	m.Holds("/srv/old/file", "old\n")
	m.Holds("/etc/lib.made", "made\n")
	m.Sh("test ! -e /etc/app.made && rm -r /etc/lib.made /srv/old")
}

func testADaemonOfAScriptIsNamedAndWorksOn(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "app", Postinst: "mkfifo /dev/shm/go\nsetsid sh -c 'read x </dev/shm/go; echo late >/dev/shm/late' </dev/null >/dev/null 2>&1 &\n"})
	m.Declare(aptBlock("app", false))
	harness.SaysAll(t, m.Apply().Stdout, "left sh (process", "a package's script started it. Restart it", "golem-listener")
	m.Sh("echo >/dev/shm/go")
	m.Until("the daemon writes", func() bool { return m.Exists("/dev/shm/late") })
	m.Until("the listener ends with it", func() bool { return m.Run("pgrep", "-xf", "golem-listener").Code == 1 })
	m.Sh("rm /dev/shm/go /dev/shm/late")
}

func testAHostThatCannotWatchSaysSoOnce(t *testing.T, m *machine.Machine) {
	m.Repo(messy("one"), messy("two"))
	m.Declare("scroll \"a\" {\n" + aptBlock("one", false) + "}\nscroll \"b\" {\n" + aptBlock("two", false) + "}\n")
	said := m.Must("setpriv", "--bounding-set=-sys_ptrace", "golem", "apply", "--auto-approve", machine.Site)
	_, last, _ := strings.Cut(said, "Cannot be undone")
	if n := strings.Count(strings.Join(strings.Fields(last), " "), "are not recorded, because golem lacks"); n != 1 {
		t.Errorf("it is said %d times:\n%s", n, said)
	}
	harness.SaysAll(t, m.Destroy().Stdout, "its configuration stays: its removal script might delete data", "the user one, which its install scripts created, stays")
	m.Holds("/etc/one/key", "generated\n")
	m.Sh("for p in one two; do rm -r /etc/$p/key /var/lib/$p /var/log/$p; dpkg-statoverride --remove /var/log/$p; userdel $p; sed -i /$p/d /etc/shells; done")
}

func testWithoutRoomForItsBackupDataStays(t *testing.T, m *machine.Machine) {
	app := messy("app")
	app.Files["/lib/systemd/system/app.service"] = "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'head -c 40M /dev/urandom >/var/lib/app/dump'\n"
	m.Repo(app)
	m.Sh("mkdir -p /var/lib/golem; mount -t tmpfs -o size=32m,mode=700 tmpfs /var/lib/golem")
	defer m.Must("umount", "/var/lib/golem")
	m.Declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + aptBlock("app", true))
	m.Apply()
	m.Must("systemctl", "start", "app")
	a := m.Golem(3, "destroy", "--auto-approve", machine.Site)
	harness.SaysAll(t, a.Stdout+a.Stderr, "back up the data in /var/lib/app", "nothing was purged")
	m.Has("app=1.0")
	m.Must("test", "-s", "/var/lib/app/dump")
	harness.Says(t, m.Plan("--destroy"), "Cannot be undone apt:app its data is deleted, and the journal's disk has no room for a backup: /var/lib/app (41.9 MB)")
	m.Destroy()
	m.Has("app-")
}
