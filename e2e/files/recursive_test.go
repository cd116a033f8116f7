package files

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

// A user that the same scroll creates gets a tree, with what a later command puts there. Both go in one destroy.
func TestARecursiveDirectoryGoesToANewUserAndBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`mkdir -p /srv/app/in /srv/app/disk; cd /srv/app; echo x >in/data; chown 7:8 in/data; install -m 4755 /bin/true run
ln -s /etc/shadow link; ln /etc/issue hard; mount -t tmpfs none disk`)
	found := m.Print()
	m.Declare(`user "app" { system = true }
directory "/srv/app" {
  owner     = "app"
  group     = "app"
  mode      = "0750"
  file_mode = "0640"
  recursive = true
}
command "build" {
  run     = ["touch", "/srv/app/built"]
  undo    = ["rm", "/srv/app/built"]
  creates = "/srv/app/built"
}
file "/srv/app/settings" {
  content   = "first\n"
  overwrite = false
}
`)
	plan := m.Plan()
	for _, want := range []string{"4 paths beneath it", "skips what is mounted: disk", "(hard links): hard", "check directory:/srv/app:recursive"} {
		harness.Says(t, plan, want)
	}
	m.Same("after plan", found)
	applied := func() {
		t.Helper()
		harness.Says(t, m.Plan(), "No changes.")
		harness.Says(t, m.Sh(`cd /srv/app; stat -c '%n %a %U' built settings in/data run disk /etc/issue /etc/shadow`),
			"built 640 app settings 640 app in/data 640 app run 750 app disk 1777 root /etc/issue 644 root /etc/shadow 640 root")
	}
	m.Apply()
	applied()
	m.Must("runuser", "-u", "app", "--", "/srv/app/run")
	m.Destroy()
	m.Same("after destroy", found)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	applied()
	m.Destroy()
	m.Same("after the second destroy", found)
}

func TestAFileThatIsWrittenOnceKeepsAPackagesVersion(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(samples.Package("1.0"))
	found := m.Print()
	m.Declare(`apt "sample" {}
file "/etc/sample/sample.conf" {
  content   = "golem's\n"
  mode      = "0600"
  overwrite = false
}
`)
	harness.Says(t, m.Plan(), "written once if it is still missing")
	m.Apply()
	harness.Says(t, m.Sh("stat -c %a /etc/sample/sample.conf; dpkg --verify sample | wc -l"), "600 0")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Same("after destroy", found)
}
