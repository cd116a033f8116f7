package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAGeneratorRunsAfterAllFilesAreBack(t *testing.T) {
	t.Parallel()
	m := bootForToys(t)
	// The tool counts its runs, and sources /run/before-tool once.
	m.Sh(`cd /usr/sbin; mv update-ca-certificates real-update
printf '#!/bin/sh\necho run >>/run/tool-runs\nif mv /run/before-tool /run/once 2>/dev/null; then . /run/once; fi\nexec real-update\n' >update-ca-certificates
chmod 755 update-ca-certificates`)
	const scroll = machine.OneAttempt + `file "/usr/local/share/ca-certificates/own.crt" { content = file("own.crt") }
command "trust" {
  run          = ["real-update"]
  capture      = true
  triggered_by = ["file:/usr/local/share/ca-certificates/own.crt"]
}
`
	rule := func(name string, undo func(t *testing.T, m *machine.Machine, addOther string)) machine.Rule {
		return machine.Rule{Name: name, Test: func(t *testing.T, m *machine.Machine) {
			m.Write(machine.Site+"/own.crt", certificate("own"))
			m.Write("/root/other.crt", certificate(name))
			m.Declare(scroll)
			undo(t, m, "cp /root/other.crt /usr/local/share/ca-certificates/"+name+".crt; real-update")
			trusts(m, map[string]bool{"own": false, name: true})
		}}
	}
	m.Rules(
		rule("OnceInADestroy", func(_ *testing.T, m *machine.Machine, addOther string) {
			m.Apply()
			m.Sh(addOther)
			m.Destroy()
			m.Holds("/run/tool-runs", "run\n")
		}),
		rule("AfterAPackageWent", func(t *testing.T, m *machine.Machine, addOther string) {
			m.Repo(machine.Package{Name: "truster", Postinst: "real-update\n", Postrm: "real-update\n"})
			file, _, _ := strings.Cut(scroll, "command ")
			m.Declare(strings.Replace(file, "policy {", "policy {\nignore_checks = [\"effect:*\"]\n", 1) + aptBlock("truster", false))
			m.Apply()
			m.Sh(addOther)
			harness.Says(t, machine.PlanSection(m.Destroy().Stdout, "Generated files"), caBundle)
			harness.Says(t, m.Plan("--destroy"), "No changes")
		}),
		rule("InAFailedLeaf", func(_ *testing.T, m *machine.Machine, addOther string) {
			m.Declare(scroll + "check \"command\" {\nrun = [\"sh\", \"-c\", \"" + addOther + "; exit 1\"]\n}\n")
			m.ApplyFails(3)
		}),
		rule("AfterTheToolFailed", func(t *testing.T, m *machine.Machine, addOther string) {
			m.Apply()
			m.Sh(addOther + "; echo 'cp /run/once /run/before-tool; exit 1' >/run/before-tool")
			harness.Says(t, m.Golem(3, machine.DestroySite...).Stdout, "generate "+caBundle+" anew")
			m.Sh("rm /run/before-tool")
			m.Destroy()
		}),
		rule("AfterAKill", func(t *testing.T, m *machine.Machine, addOther string) {
			m.Apply()
			m.Sh(addOther + "; echo 'kill -9 $(cat /run/golem-pid); exit 1' >/run/before-tool")
			m.Run("sh", "-c", "echo $$ >/run/golem-pid; exec golem destroy --auto-approve --name web")
			trusts(m, map[string]bool{"own": true})
			harness.Says(t, m.Destroy().Stdout, "Recovered")
		}),
	)
}
