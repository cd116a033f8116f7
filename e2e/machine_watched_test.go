package e2e

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestPackageScriptsAreUndone has one host for rules of what the scripts of packages change.
func TestPackageScriptsAreUndone(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"OthersWorkDuringAndAfterAnInstallationStays", testOthersWorkDuringAndAfterAnInstallationStays},
		rule{"APurgeDeletesNothingForGood", testAPurgeDeletesNothingForGood},
		rule{"PackagesThatShareAFileGoInAnyOrder", testPackagesThatShareAFileGoInAnyOrder},
		rule{"WhatOthersNeedOfAPackageStaysAndIsNamed", testWhatOthersNeedOfAPackageStaysAndIsNamed},
		rule{"AnUpgradeIsUndoneOutsideData", testAnUpgradeIsUndoneOutsideData},
		rule{"APurgeThatIsUndoneBringsTheDataBack", testAPurgeThatIsUndoneBringsTheDataBack},
		rule{"DataOutlivesARemovalAndGoesWithALaterPurge", testDataOutlivesARemovalAndGoesWithALaterPurge},
		rule{"InstancesStopBeforeTheirPackageGoes", testInstancesStopBeforeTheirPackageGoes},
		rule{"APlanSaysWhoBringsAnOwnerOrADirectory", testAPlanSaysWhoBringsAnOwnerOrADirectory},
		rule{"APackageOfAnotherArchitectureGoesWhole", testAPackageOfAnotherArchitectureGoesWhole},
	)
}

// TestWatchingGoesWrong has one host for rules of listeners that die, and of hosts that allow none.
func TestWatchingGoesWrong(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"KillsOfGolemAndOfItsListenerAreSettled", testKillsOfGolemAndOfItsListenerAreSettled},
		rule{"AnUndoSparesThePackageThatOthersNeedByNow", testAnUndoSparesThePackageThatOthersNeedByNow},
		rule{"ADaemonOfAScriptIsNamedAndWorksOn", testADaemonOfAScriptIsNamedAndWorksOn},
		rule{"AHostThatCannotWatchSaysSoOnce", testAHostThatCannotWatchSaysSoOnce},
		rule{"WithoutRoomForItsBackupDataStays", testWithoutRoomForItsBackupDataStays},
	)
}

// messy is a package whose script makes a user, a line in a shared file, a generated file and a directory, and whose removal
// script cleans up nothing.
func messy(name string) tiny {
	return tiny{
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

func testOthersWorkDuringAndAfterAnInstallationStays(t *testing.T, m *machine) {
	app := messy("app")
	app.Postinst += "sleep 0.3; touch /dev/shm/installs; until [ -e /dev/shm/wrote ]; do sleep 0.05; done\n"
	m.repo(app)
	shells := m.read("/etc/shells")
	found := timeless(m.print())
	writer := m.start("sh", "-c", `i=0; until [ -e /dev/shm/installs ]; do i=$((i+1)); echo $i >/etc/others.$i; sleep 0.1; done
		echo $i >/dev/shm/count; echo /bin/during >>/etc/shells; useradd during; touch /dev/shm/wrote`)
	m.declare(aptBlock("app", false))
	m.apply()
	m.check(writer.Wait())
	saysAll(t, m.golem(0, "state", "show", "apt:app").stdout, "created user app", "changed /etc/shells", "created /etc/app/key", "created /var/lib/app/")
	m.sh("useradd after; echo /bin/after >>/etc/shells")
	m.destroy()
	m.holds("/etc/shells", shells+"/bin/during\n/bin/after\n")
	m.sh(`for i in $(seq $(cat /dev/shm/count)); do rm /etc/others.$i || exit; done; userdel during; userdel after; rm /dev/shm/installs /dev/shm/wrote`)
	m.write("/etc/shells", shells)
	m.sameButTimes("but for the work of others", found)
}

func testAPurgeDeletesNothingForGood(t *testing.T, m *machine) {
	app := messy("app")
	app.Files["/srv/empty/file"] = "shipped\n"
	app.Postrm = "[ \"$1\" = purge ] || exit 0\nrm -rf /srv/shared /etc/app /var/log/app\nuserdel older\n"
	m.repo(app)
	m.sh("mkdir -p /srv/empty /srv/shared/sub; echo old >/srv/shared/sub/old; chmod 750 /srv/shared; useradd older; sleep 0.05")
	found := m.print()
	m.declare(aptBlock("app", false))
	m.apply()
	m.sh("echo edited >/etc/app/key; echo edited >>/etc/app/conf; echo logged >/var/log/app/app.log; echo new >/srv/shared/new")
	m.destroy()
	m.same("after destroy", found)
	for file, text := range map[string]string{"/etc/app/key": "edited", "/etc/app/conf": "edited", "/var/log/app/app.log": "logged", "/srv/shared/new": "new"} {
		m.backedUp(file, text)
	}
	m.sh("rm -r /srv/empty /srv/shared; userdel older")
}

func testPackagesThatShareAFileGoInAnyOrder(t *testing.T, m *machine) {
	m.repo(messy("one"), messy("two"))
	found := m.print()
	m.declare(aptBlock("one", false))
	m.apply()
	m.declare(aptBlock("one", false) + aptBlock("two", false))
	m.apply()
	m.declare(aptBlock("two", false))
	m.apply()
	if shells := m.read("/etc/shells"); strings.Contains(shells, "/bin/one") || !strings.Contains(shells, "/bin/two") {
		t.Errorf("without the older package, /etc/shells has\n%s", shells)
	}
	m.destroy()
	m.same("after destroy", found)
}

func testWhatOthersNeedOfAPackageStaysAndIsNamed(t *testing.T, m *machine) {
	app, newer := messy("app"), messy("app")
	newer.Version, newer.Files["/usr/share/app/new"] = "2.0", "new\n"
	m.repo(app, tiny{Name: "guest", Files: map[string]string{"/var/lib/app/guest": "guest's\n"}, Postinst: "getent passwd app || useradd --system app\n"})
	found := m.print()
	const managed = "file \"/etc/app/key\" {\n  content = \"managed\\n\"\n}\n"
	m.declare(aptBlock("app", false) + managed)
	m.apply()
	m.repo(newer)
	m.must("apt-get", "install", "-qy", "app", "guest")
	m.declare(managed)
	saysAll(t, m.apply().stdout, "/etc/app/key stays, because file:/etc/app/key manages it", "user app stays")
	m.has("app-", "guest=1.0")
	m.holds("/etc/app/key", "managed\n")
	m.holds("/var/lib/app/guest", "guest's\n")
	m.must("id", "app")
	m.destroy()
	m.sh("dpkg --purge guest; userdel app; rm -rf /etc/app")
	m.same("but for what was needed", found)
}

func testAnUpgradeIsUndoneOutsideData(t *testing.T, m *machine) {
	old, next := messy("app"), messy("app")
	old.Files["/var/lib/app/README"], next.Files["/var/lib/app/README"] = "1\n", "2\n"
	next.Version, next.Depends = "2.0", "app-lib"
	next.Postinst += "echo migrated >/etc/app/key; echo 2 >/etc/app.new; groupadd --system app2; echo migrated >>/var/lib/app/rows\n"
	m.repo(old, next, tiny{Name: "app-lib"})
	m.sh("apt-get install -qy app=1.0; echo row >/var/lib/app/rows")
	found := m.print()
	undone := func(when string) {
		t.Helper()
		m.holds("/var/lib/app/rows", "row\nmigrated\n")
		m.write("/var/lib/app/rows", "row\n")
		m.sameButTimes(when, found)
	}
	const upgrade = "apt \"app\" {\n  version = \"2.0\"\n}"
	m.declare(unmadeLeaf("false", upgrade))
	m.golem(3, "apply", "--auto-approve", site)
	undone("after a failed leaf")

	m.declare(unmadeLeaf("true", `apt "app" {}`))
	m.apply()
	m.declare(unmadeLeaf("true", upgrade))
	m.apply()
	m.golem(0, "rollback", "--auto-approve")
	undone("after a rollback")
	m.sh("rm -r /var/lib/app/rows /etc/app/key /var/log/app; dpkg-statoverride --remove /var/log/app; userdel app; sed -i /app/d /etc/shells")
}

func testAPurgeThatIsUndoneBringsTheDataBack(t *testing.T, m *machine) {
	m.repo(messy("app"))
	found := m.print()
	m.declare(unmadeLeaf("true", aptBlock("app", true)))
	m.apply()
	m.sh("echo edited >/etc/app/key; cd /var/lib/app; mkdir -m 700 db; echo row >db/rows; ln db/rows db/again; ln -s db link; chown -R app db")
	used := m.print()
	m.declare(unmadeLeaf("false", "file \"/etc/other\" {\n  content = \"x\"\n}"))
	m.golem(3, "apply", "--auto-approve", site)
	m.sameButTimes("after a failed leaf", used)
	m.destroy()
	m.same("after destroy", found)
}

func testDataOutlivesARemovalAndGoesWithALaterPurge(t *testing.T, m *machine) {
	app := messy("app")
	app.Postrm = "rm -rf /var/lib/app\n" // at a mere removal, too
	m.repo(app)
	found := m.print()
	m.declare(aptBlock("app", false))
	m.apply()
	m.sh("echo row >/var/lib/app/rows")
	m.destroy()
	m.declare(aptBlock("app", true))
	m.apply()
	m.holds("/var/lib/app/rows", "row\n")
	m.holds("/etc/app/key", "generated\n")
	m.destroy()
	m.same("after the purge", found)
}

func testInstancesStopBeforeTheirPackageGoes(t *testing.T, m *machine) {
	m.repo(tiny{Name: "app", Postinst: "mkdir -p /var/lib/app\n", Postrm: "systemctl daemon-reload\n", Files: map[string]string{
		"/usr/bin/app-saves":               "#!/bin/sh\necho saved >/var/lib/app/dump\n",
		"/lib/systemd/system/app@.service": "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/usr/bin/app-saves\n",
	}})
	m.declare(aptBlock("app", false))
	m.apply()
	m.must("systemctl", "start", "app@main")
	said := m.destroy().stdout
	saysAll(t, said, "stop app@main.service", "if a service writes data into /var/lib/app as it stops", "left /var/lib/app: it holds data (6 bytes)")
	m.holds("/var/lib/app/dump", "saved\n")
	if units := m.must("systemctl", "list-units", "--all", "--no-legend", "app@*"); units != "" {
		t.Errorf("systemd still has %s", units)
	}
	m.sh("rm -r /var/lib/app")
}

func testAPackageOfAnotherArchitectureGoesWhole(t *testing.T, m *machine) {
	m.must("dpkg", "--add-architecture", "s390x")
	m.write(leanApt, strings.Replace(leanAptText, runtime.GOARCH, runtime.GOARCH+",s390x", 1))
	m.repo(tiny{Name: "zz", Arch: "s390x", Depends: "zz-libc"}, tiny{Name: "zz-libc", Arch: "s390x", Postinst: "echo made >/etc/zz-libc\n", Postrm: "echo by hand\n"})
	found := m.print()
	m.declare(aptBlock("zz:s390x", false))
	m.apply()
	m.destroy()
	m.same("after destroy", found)
}

func testAPlanSaysWhoBringsAnOwnerOrADirectory(t *testing.T, m *machine) {
	m.repo(messy("app"))
	found := m.print()
	m.declare(aptBlock("app", false) + `user "shop" { system = true }
directory "/srv/s" { owner = "shop" }
file "/etc/app/more" { content = "more" }`)
	says(t, m.apply().stdout, "owner shop (created in this run)")
	if said := m.destroy().stdout; strings.Contains(said, "Parent directories golem created") || strings.Contains(said, "stays") {
		t.Errorf("the plan takes the package's directory for golem's, or says that something stays:\n%s", said)
	}
	m.same("after destroy", found)
}

// pausing has a script wait at a point, until the test lets it continue.
func pausing(point string) string {
	return fmt.Sprintf("if [ -e /dev/shm/pause-%[1]s ]; then mv /dev/shm/pause-%[1]s /dev/shm/paused; while [ -e /dev/shm/paused ]; do sleep 0.02; done; fi\n", point)
}

func testKillsOfGolemAndOfItsListenerAreSettled(t *testing.T, m *machine) {
	app := messy("app")
	app.Preinst, app.Prerm = pausing("preinst")+"echo early >/etc/app.early\n", pausing("prerm")
	app.Postinst += pausing("postinst") + "echo late >/etc/app.late\n"
	app.Postrm = "[ \"$1\" = purge ] || exit 0\nrm -rf /srv/old\n" + pausing("postrm") + "rm -f /etc/app.late\n"
	m.repo(app)
	m.sh("mkdir /srv/old; echo old >/srv/old/file; sleep 0.05")
	found := m.print()
	m.declare(aptBlock("app", false))
	type kill struct{ point, victims string }
	var all []kill
	for _, point := range []string{"preinst", "postinst", "prerm", "postrm"} {
		for _, victims := range []string{"golem", "listener", "golem and listener"} {
			all = append(all, kill{point, victims})
		}
	}
	for _, i := range drawn(t, len(all), 2) {
		k, command := all[i], "apply"
		if strings.HasSuffix(k.point, "rm") {
			m.apply()
			command = "destroy"
		}
		m.write("/dev/shm/pause-"+k.point, "")
		run := m.start("golem", command, "--auto-approve", site)
		m.until("the script waits", func() bool { return m.exists("/dev/shm/paused") })
		if strings.Contains(k.victims, "golem") {
			m.signal(run, 9)
			_ = run.Wait()
		}
		if strings.Contains(k.victims, "listener") {
			m.sh("kill -9 $(pgrep -xf golem-listener)")
		}
		m.must("rm", "/dev/shm/paused")
		if k.victims == "listener" {
			m.check(run.Wait())
		} else {
			m.golem(0, "recover")
		}
		if audit := m.must("dpkg", "--audit"); audit != "" {
			t.Errorf("%v: dpkg says\n%s", k, audit)
		}
		m.destroyed()
		if m.same(fmt.Sprint("after ", k), found); t.Failed() {
			return
		}
	}
	if logs := m.sh("ls /var/lib/golem | grep watched || true"); logs != "" {
		t.Errorf("logs of settled steps are left:\n%s", logs)
	}
	m.sh("rm -r /srv/old")
}

func testAnUndoSparesThePackageThatOthersNeedByNow(t *testing.T, m *machine) {
	m.repo(tiny{Name: "lib", Postinst: "echo made >/etc/lib.made\n"}, tiny{Name: "guest", Depends: "lib"},
		tiny{Name: "app", Depends: "lib", Postinst: "echo made >/etc/app.made\n", Postrm: "[ \"$1\" != purge ] || rm -r /srv/old\n"})
	m.sh("mkdir /srv/old; echo old >/srv/old/file; sleep 0.05")
	m.declare(aptBlock("app", false))
	m.apply("--confirm-within", "1h")
	m.must("apt-get", "install", "-qy", "guest")
	m.golem(0, "recover", "--unconfirmed")
	m.has("app-", "lib=1.0")
	m.holds("/srv/old/file", "old\n")
	m.holds("/etc/lib.made", "made\n")
	m.sh("test ! -e /etc/app.made && rm -r /etc/lib.made /srv/old")
}

func testADaemonOfAScriptIsNamedAndWorksOn(t *testing.T, m *machine) {
	m.repo(tiny{Name: "app", Postinst: "mkfifo /dev/shm/go\nsetsid sh -c 'read x </dev/shm/go; echo late >/dev/shm/late' </dev/null >/dev/null 2>&1 &\n"})
	m.declare(aptBlock("app", false))
	saysAll(t, m.apply().stdout, "left sh (process", "a package's script started it")
	m.sh("echo >/dev/shm/go")
	m.until("the daemon writes", func() bool { return m.exists("/dev/shm/late") })
	m.until("the listener ends with it", func() bool { return m.run("pgrep", "-xf", "golem-listener").code == 1 })
	m.sh("rm /dev/shm/go /dev/shm/late")
}

func testAHostThatCannotWatchSaysSoOnce(t *testing.T, m *machine) {
	m.repo(messy("one"), messy("two"))
	m.declare("scroll \"a\" {\n" + aptBlock("one", false) + "}\nscroll \"b\" {\n" + aptBlock("two", false) + "}\n")
	said := m.must("setpriv", "--bounding-set=-sys_ptrace", "golem", "apply", "--auto-approve", site)
	_, last, _ := strings.Cut(said, "Cannot be undone")
	if n := strings.Count(strings.Join(strings.Fields(last), " "), "are not recorded, because golem lacks"); n != 1 {
		t.Errorf("it is said %d times:\n%s", n, said)
	}
	saysAll(t, m.destroy().stdout, "its configuration stays: its removal script might delete data", "the user one, which its install scripts created, stays")
	m.holds("/etc/one/key", "generated\n")
	m.sh("for p in one two; do rm -r /etc/$p/key /var/lib/$p /var/log/$p; dpkg-statoverride --remove /var/log/$p; userdel $p; sed -i /$p/d /etc/shells; done")
}

func testWithoutRoomForItsBackupDataStays(t *testing.T, m *machine) {
	app := messy("app")
	app.Files["/lib/systemd/system/app.service"] = "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'head -c 40M /dev/urandom >/var/lib/app/dump'\n"
	m.repo(app)
	m.sh("mkdir -p /var/lib/golem; mount -t tmpfs -o size=32m,mode=700 tmpfs /var/lib/golem")
	defer m.must("umount", "/var/lib/golem")
	m.declare("policy {\n  retry {\n    max_attempts = 1\n  }\n}\n" + aptBlock("app", true))
	m.apply()
	m.must("systemctl", "start", "app")
	a := m.golem(3, "destroy", "--auto-approve", site)
	saysAll(t, a.stdout+a.stderr, "back up the data in /var/lib/app", "nothing was purged")
	m.has("app=1.0")
	m.must("test", "-s", "/var/lib/app/dump")
	says(t, m.plan("--destroy"), "Cannot be undone apt:app its data is deleted, and the journal's disk has no room for a backup: /var/lib/app (41.9 MB)")
	m.destroy()
	m.has("app-")
}
