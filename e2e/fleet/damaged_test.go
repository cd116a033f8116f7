package fleet

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// drainedPair boots two hosts. The first has a before and an after.
func drainedPair(t *testing.T) *bootedFleet {
	t.Helper()
	f := &bootedFleet{t: t, hosts: map[string]*machine.Machine{"web1": machine.Boot(t), "web2": machine.Boot(t)}}
	f.Dir, f.Env = t.TempDir(), []string{reachable(t, f.hosts)}
	harness.NoError(t, os.WriteFile(filepath.Join(f.Dir, "golem.hosts.hcl"), []byte(`host "web1" {
  before = ["true"]
  after  = ["true"]
}
host "web2" {}
`), 0o644))
	return f
}

func TestAHostThatWasNotRolledBackStaysDrained(t *testing.T) {
	t.Parallel()
	f := drainedPair(t)
	web1 := f.hosts["web1"]
	web1.Repo(machine.Package{Name: "tool", Files: map[string]string{"/opt/tool/bin": "1"}})
	web1.Sh("apt-get install -y -qq tool")
	for i, flag := range []string{"--max-failures=0", "--rollback-all"} {
		version := fmt.Sprint(i + 2)
		web1.Repo(machine.Package{
			Name: "tool", Version: version, Files: map[string]string{"/opt/tool/bin": version},
			Postinst: "mount --bind -o ro /opt/tool /opt/tool\nexit 1", // which stops the undo
		})
		harness.SaysAll(t, f.on(3, "web1", "upgrade", "--auto-approve", flag).Stdout, "not undone 1", "Left drained: web1.")
		history := web1.Golem(0, "history").Stdout
		harness.Says(t, history, "not undone")
		saysNot(t, history, "rolled back")
		harness.Says(t, web1.Golem(0, "history", "--json").Stdout, `"undo_complete": false`)
		web1.Sh("while umount /opt/tool; do :; done; golem recover")
		web1.Has("tool=1.0")
	}
}

func TestAWorseHostStopsTheRolloutAndStaysDrained(t *testing.T) {
	t.Parallel()
	f := drainedPair(t)
	const file = "/etc/pam.d/cron"
	apply := func(onWorse string, flags ...string) string {
		f.scroll("pam", `policy { on_worse = "`+onWorse+`" }
file "`+file+`" { content = "auth required pam_typo.so\n" }
`)
		return f.on(3, "@all", append([]string{"apply", "pam.hcl", "--auto-approve", "--batch", "1"}, flags...)...).Stdout
	}

	said := apply("rollback", "--rollback-all")
	harness.SaysAll(t, said, "web1 pam@2 rolled back", "skipped", "the run broke logins")
	saysNot(t, said, "Left drained")
	f.hosts["web1"].Sh("! grep -s typo " + file)

	harness.SaysAll(t, apply("report"), "web1 pam@3 worse", "pam_typo.so", "golem --on web1 rollback --name pam --to 2", "Left drained: web1.")
	f.hosts["web2"].Sh("! grep -s typo " + file)
}
