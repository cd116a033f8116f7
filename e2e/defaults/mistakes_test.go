package defaults

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestACertainMistakeIsRefused(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "sshd takes each setting, or golem refuses it", Test: testSshdTakesEachSettingOrGolemRefusesIt},
		machine.Rule{Name: "a text runs in its own program", Test: testATextRunsInItsOwnProgram},
	)
}

func testSshdTakesEachSettingOrGolemRefusesIt(t *testing.T, m *machine.Machine) {
	const main, cloud = "/etc/ssh/sshd_config", "/etc/ssh/sshd_config.d/50-cloud-init.conf"
	const include, yes, no = "Include /etc/ssh/sshd_config.d/*.conf\n", "PasswordAuthentication yes\n", "PasswordAuthentication no"
	block := func(kind string, arguments ...string) string {
		return fmt.Sprintf("%s %q {\n%s\nCURE\n}\n", kind, main, strings.Join(arguments, "\n"))
	}
	line, dropIn := block("line", `line = "`+no+`"`), file("/etc/ssh/sshd_config.d/99-hard.conf", no+"\n")
	original := m.Read(main)
	m.Sh("mkdir -p /run/sshd /etc/ssh/sshd_config.d")
	for _, c := range []struct{ main, cloud, scroll, winner string }{
		{include + yes, "", line, "line 2 of " + main},
		{include + "#" + yes, yes, block("line", `match = "^#?Password"`, `line = "`+no+`"`), cloud},
		{include + yes, "passwordauthentication=yes\n", block("region", `content = "UseDNS no\n`+no+`\n"`), cloud},
		{include + yes, yes, block("entry", `key = "PasswordAuthentication"`, `value = "no"`), cloud},
		{include, yes, dropIn, cloud},
		{include, yes + "Match User app\n" + yes, dropIn, cloud},
		{include + "Match User app\n  X11Forwarding no\n", "", line, "Match User app"},

		{include + yes, no + "\n", line, ""},
		{include, "Match User app\n" + yes, dropIn, ""},
		{include, "AllowUsers root\nLoginGraceTime 2m\n", block("region", `content = "AllowUsers app\nLoginGraceTime 120\n`+no+`\n"`), ""},
		{include + no + "\n", "", block("region", `content = "Match User app\nPasswordAuthentication yes\n"`), ""},
		{include, yes, leaf("a", dropIn) + leaf("b", file(cloud, "# none\n")), ""},
	} {
		m.Write(main, c.main)
		m.Write(cloud, c.cloud)
		declare := func(inside, beside string) { m.Declare(strings.ReplaceAll(c.scroll, "CURE", inside) + beside + "\n") }
		declare("", "")
		if c.winner != "" {
			said := m.Golem(1, machine.ApplySite...).Stderr
			harness.Says(t, said, c.winner)
			m.Holds(main, c.main)
			if cures := harness.Cures(t, said); strings.Contains(said, "beside this block") {
				declare("", strings.Join(cures, "\n"))
			} else {
				declare(cures[0], "")
			}
		}
		m.Apply()
		harness.Says(t, m.SshdSettings(), "passwordauthentication no")
		m.Destroy()
		m.Holds(main, c.main)
		m.Holds(cloud, c.cloud)
	}
	m.Write(main, original)
	m.Must("rm", cloud)
}

func testATextRunsInItsOwnProgram(_ *testing.T, m *machine.Machine) {
	m.Declare(`command "bash" {
  run    = "#!/bin/bash\necho {1..3} >/run/bash\n"
  unless = "#!/usr/bin/env bash\n[[ -e /run/bash ]]\n"
  undo   = "#!/usr/bin/perl\nunlink '/run/bash' or die;\n"
}`)
	m.Apply()
	m.Holds("/run/bash", "1 2 3\n")
	m.Settled()
	m.Destroy()
	m.Must("test", "!", "-e", "/run/bash")
}
