package capture

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestTheListing has one host for the rules of what golem try shows.
func TestTheListing(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "WhatACommandDoesToItsPackagesFilesIsShown", Test: bothWays(testWhatACommandDoesToItsPackagesFilesIsShown)},
		machine.Rule{Name: "AnEditedFileThatAPackageReplacesIsShown", Test: bothWays(testAnEditedFileThatAPackageReplacesIsShown)},
		machine.Rule{Name: "OwnWorkComesFirstAndScriptsAreFolded", Test: testOwnWorkComesFirstAndScriptsAreFolded},
		machine.Rule{Name: "CommentsHideNoSettingOfAPackagesFile", Test: testCommentsHideNoSettingOfAPackagesFile},
		machine.Rule{Name: "CopiesOfTheSkeletonHaveNoText", Test: testCopiesOfTheSkeletonHaveNoText},
		machine.Rule{Name: "ASecretInEnvHidesNoPath", Test: testASecretInEnvHidesNoPath},
		machine.Rule{Name: "PlanTryShowsNoLineOfAFileWithASecret", Test: testPlanTryShowsNoLineOfAFileWithASecret},
		machine.Rule{Name: "AChangeOfAManagedFileIsRefusedBeforeThePlan", Test: testAChangeOfAManagedFileIsRefusedBeforeThePlan},
		machine.Rule{Name: "ALongDiffHidesNoPath", Test: testALongDiffHidesNoPath},
		machine.Rule{Name: "AModeOnABackupOfAccountsIsAChange", Test: bothWays(testAModeOnABackupOfAccountsIsAChange)},
		machine.Rule{Name: "ShowSensitiveShowsProtectedFilesButNoMarkedValue", Test: bothWays(testShowSensitiveShowsProtectedFilesButNoMarkedValue)},
	)
}

// bothWays tests a rule in the copy, and then live. flags select the way.
func bothWays(test func(t *testing.T, m *machine.Machine, flags ...string)) func(*testing.T, *machine.Machine) {
	return func(t *testing.T, m *machine.Machine) {
		for _, way := range []string{"--live=false", "--live"} {
			t.Run(way, func(t *testing.T) {
				own := *m
				own.T = t
				test(t, &own, way)
			})
		}
	}
}

// listingOf returns the output of a try without the command's own words, which the plan quotes.
func listingOf(m *machine.Machine, name, script string, flags ...string) string {
	m.T.Helper()
	m.Write("/root/script", script)
	return m.Try(name, ". /root/script", flags...).Stdout
}

func saysNone(t *testing.T, said string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(said, text) {
			t.Errorf("it says %q:\n%s", text, said)
		}
	}
}

func testWhatACommandDoesToItsPackagesFilesIsShown(t *testing.T, m *machine.Machine, flags ...string) {
	m.Repo(machine.Package{Name: "tool", Conffiles: []string{"/etc/tool/main.conf", "/etc/tool/spare.conf", "/etc/tool/mode.conf"}, Files: map[string]string{
		"/usr/bin/tool": "#!/bin/sh\n", "/usr/bin/plain": "#!/bin/sh\n", "/bin/intact": "#!/bin/sh\n", "/usr/share/tool/gone": "x\n",
		"/etc/tool/main.conf": "port 1\n", "/etc/tool/spare.conf": "x\n", "/etc/tool/mode.conf": "x\n",
	}})
	said := listingOf(m, "h", `apt-get install -y -qq tool; printf '#!/bin/sh\necho other\n' >/usr/bin/tool; echo port 2 >/etc/tool/main.conf
rm /usr/share/tool/gone; chmod 644 /usr/bin/plain; chmod 666 /etc/tool/mode.conf; mkdir -p /var/lib/systemd/linger; touch /var/lib/systemd/linger/bob`, flags...)
	harness.SaysAll(t, said, "+ /usr/bin/tool 21 bytes 0755 (not as package tool ships it) + #!/bin/sh + echo other", "ships it) + port 2",
		"- /usr/share/tool/gone (package tool ships it)", "+ /usr/bin/plain 0644 (of package tool)", "+ /etc/tool/mode.conf 0666", "+ /var/lib/systemd/linger/")
	saysNone(t, said, "intact", "spare.conf", "/var/lib/dpkg")
	m.Untry("h")
}

func testAnEditedFileThatAPackageReplacesIsShown(t *testing.T, m *machine.Machine, flags ...string) {
	version := func(v string) machine.Package {
		return machine.Package{Name: "tool", Version: v, Conffiles: []string{"/etc/edited.conf", "/etc/intact.conf"}, Files: map[string]string{
			"/etc/edited.conf": "v" + v + "\n", "/etc/intact.conf": "v" + v + "\n", "/usr/share/tool/intact": v, "/usr/share/tool/intact" + v: v,
		}}
	}
	m.Repo(version("1"), version("2"))
	m.Sh("apt-get install -y -qq tool=1; echo by hand >>/etc/edited.conf")
	said := listingOf(m, "up", "dpkg -i --force-confnew /srv/repo/tool_2_all.deb", flags...)
	harness.SaysAll(t, said, "~ /etc/edited.conf (edited; package tool replaces it) - v1 - by hand + v2")
	saysNone(t, said, "intact.conf", "/usr/share/tool/intact ", "intact2")
	m.Untry("up")
	m.Sh("dpkg --purge tool")
}

func testOwnWorkComesFirstAndScriptsAreFolded(t *testing.T, m *machine.Machine) {
	p := machine.UnitPackage("tool")
	p.Files["/usr/bin/tool"], p.Files["/etc/cron.d/tool"] = "#!/bin/sh\n", "# never\n"
	p.Postinst += "update-alternatives --quiet --install /usr/bin/generic generic /usr/bin/tool 1; echo made >/etc/by-script"
	m.Repo(p)
	const script = `apt-get install -y -qq tool; sleep .02; mkdir /etc/jail; echo maxretry = 3 >/etc/jail/local; echo hello >/opt/note
(umask 77; echo password >/etc/jail/closed); ln -s /usr/bin/tool /usr/bin/own`
	said := listingOf(m, "r", script)
	harness.SaysAll(t, said, "+ /etc/jail/local 13 bytes + maxretry = 3", "+ /opt/note 6 bytes + hello", "+ /usr/bin/own → /usr/bin/tool",
		"3 routine changes by packages' scripts")
	saysNone(t, said, "password", "generic", "multi-user.target.wants")
	for _, late := range []string{"+ /etc/by-script", "+ /etc/cron.d/tool"} {
		if strings.Index(said, late) < strings.Index(said, "+ /usr/bin/own") {
			t.Errorf("%s does not follow the command's own work:\n%s", late, said)
		}
	}
	m.Untry("r")
	harness.SaysAll(t, listingOf(m, "r", script, "--verbose"), "+ /usr/bin/generic → /etc/alternatives/generic", "multi-user.target.wants/tool.service")
	m.Untry("r")
}

func testALongDiffHidesNoPath(t *testing.T, m *machine.Machine) {
	m.Sh(`printf 'a\0' >/etc/binary`)
	said := listingOf(m, "long", `seq 1000 >>/etc/hosts; touch /opt/last; printf 'b\0' >/etc/binary`)
	harness.SaysAll(t, said, "+ 60 … 940 more lines", "+ /opt/last", "~ /etc/binary binary content differs")
	m.Untry("long")
	m.Sh("rm /etc/binary")
}

func testAModeOnABackupOfAccountsIsAChange(t *testing.T, m *machine.Machine, flags ...string) {
	m.Sh("cp -p /etc/shadow /etc/shadow-; chmod 640 /etc/shadow-")
	harness.Says(t, listingOf(m, "s", "chmod 600 /etc/shadow-", flags...), "~ /etc/shadow- 0640 → 0600")
	harness.Says(t, m.Sh("stat -c %a /etc/shadow-"), "600")
	m.Untry("s")
	harness.Says(t, m.Sh("stat -c %a /etc/shadow-"), "640")
	saysNone(t, listingOf(m, "s", "useradd one; useradd two", flags...), "/etc/shadow-")
	m.Untry("s")
}

func testShowSensitiveShowsProtectedFilesButNoMarkedValue(t *testing.T, m *machine.Machine, flags ...string) {
	m.Sh("umask 77; echo Port 22 | tee /etc/closed >/etc/marked")
	m.Declare(`line "token" {
  path  = "/etc/marked"
  line  = sensitive("token hunter2hunter2")
  match = "^token"
}
`)
	m.Apply()
	const script = "echo Port 2222 >/etc/closed; sed -i s/hunter2/hunter3/ /etc/marked; cp /etc/marked /etc/copy; sed -i s/hunter3/hunter2/ /etc/copy"
	said := listingOf(m, "s", script, flags...)
	harness.Says(t, said, "not shown: not everybody may read it (see --show-sensitive)")
	saysNone(t, said, "Port 22", "hunter")
	m.Untry("s")
	said = listingOf(m, "s", script, append(flags, "--show-sensitive")...)
	harness.SaysAll(t, said, "~ /etc/closed - Port 22 + Port 2222", "~ /etc/marked not shown: it holds a sensitive value")
	saysNone(t, said, "hunter")
	m.Untry("s")

	m.Declare("line \"more\" {\n  path = \"/etc/closed\"\n  line = \"more\"\n}\n")
	saysNone(t, m.Plan(), "Port 22")
	harness.Says(t, m.Plan("--show-sensitive"), "Port 22 +more")
	for _, flag := range []string{"--json", "--markdown", "--html", "--out=/root/plan"} {
		harness.Says(t, m.Golem(1, "plan", "--show-sensitive", flag, machine.Site).Stderr, "--show-sensitive does not go with")
	}
	m.Destroy()
	m.Sh("rm /etc/closed /etc/marked")
}

func testCommentsHideNoSettingOfAPackagesFile(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "wordy", Conffiles: []string{"/etc/wordy.conf"}, Files: map[string]string{
		"/etc/wordy.conf": strings.Repeat("# prose\n\n", 100) + "#include more\nport 1\n",
	}})
	const script = "apt-get install -y -qq wordy; sed -i 's/port 1/port 2/' /etc/wordy.conf"
	harness.Says(t, listingOf(m, "w", script), "without 200 comments and blank lines (--verbose shows them): + #include more + port 2")
	m.Untry("w")
	harness.Says(t, listingOf(m, "w", script, "--verbose"), "+ # prose")
	m.Untry("w")
}

func testCopiesOfTheSkeletonHaveNoText(t *testing.T, m *machine.Machine) {
	said := listingOf(m, "u", "useradd -m -K HOME_MODE=0755 ada; echo own line >>/home/ada/.profile")
	harness.SaysAll(t, said, "(start file of shells, as in /etc/skel)", "+ own line")
	saysNone(t, said, "HISTSIZE")
	m.Untry("u")
}

func testASecretInEnvHidesNoPath(t *testing.T, m *machine.Machine) {
	m.Declare(`command "join" {
  run     = ["sh", "-ec", "echo $TOKEN | base64 | tee /etc/token >>/etc/issue"]
  env     = { TOKEN = sensitive("hunter2hunter2") }
  capture = true
}
`)
	said := m.Plan("--try", "--verbose")
	harness.SaysAll(t, said, "+ /etc/token", "~ /etc/issue")
	saysNone(t, said, "aHVudGVy", "hunter", "21 bytes")
}

func testPlanTryShowsNoLineOfAFileWithASecret(t *testing.T, m *machine.Machine) {
	const line = "file \"/etc/tokens\" {\ncontent = \"\"\noverwrite = false\nmode = \"0600\"\n}\n" +
		"line \"token\" {\npath = \"/etc/tokens\"\nline = sensitive(\"token hunter2hunter2\")\nmatch = \"^token\"\n}\n"
	m.Declare(line)
	m.Apply()
	m.Declare(line + "command \"c\" {\nrun = [\"sed\", \"-i\", \"s/token/key/\", \"/etc/tokens\"]\ncapture = true\n}\n")
	said := m.Plan("--try")
	harness.Says(t, said, "~ /etc/tokens not shown: it holds a sensitive value")
	saysNone(t, said, "hunter")
	m.Destroy()
}

func testAChangeOfAManagedFileIsRefusedBeforeThePlan(t *testing.T, m *machine.Machine) {
	m.Declare(`file "/etc/managed" { content = "a\n" }`)
	m.Apply()
	a := m.Golem(1, "try", "--auto-approve", "--", "sh", "-c", "echo b >>/etc/managed")
	harness.Says(t, a.Stderr, "it changes /etc/managed, which file:/etc/managed manages; nothing was changed")
	saysNone(t, a.Stdout, "Plan:")
	m.Destroy()
}
