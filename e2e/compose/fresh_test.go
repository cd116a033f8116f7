package compose

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const byModule = hurried + "scroll \"shop\" {\nsource = \"./modules/compose\"\nproject = \"shop\"\ncompose = file(\"shop/compose.yaml\")\n}\n"

func TestDockerComesAndGoesWithTheProjectAndVolumesStayInPlace(t *testing.T) {
	h := boot(t)
	h.Sh("systemctl disable --now docker docker.socket 2>&1; rm -r /var/lib/docker")
	h.MoveToRepo("docker-compose")
	h.MoveToRepo("docker.io")
	h.AddModules("compose")
	h.Declare(byModule)
	h.writeProject(strings.Replace(twoServices, "APP", `"`+machine.Registry+`/app:typo"`, 1))
	harness.SaysAll(t, h.ApplyFails(3), "check the image's name and tag", "its changes were undone")

	h.writeProject(twoServices)
	harness.SaysAll(t, h.Apply().Stdout, "start db: new", "start web: new")
	h.Settled()
	const starts = "/var/lib/docker/volumes/shop_rows/_data/starts"
	inode := h.Must("stat", "--format=%i", starts)
	harness.Says(t, machine.KeptData(h.Destroy().Stdout), "/var/lib/docker")
	if h.Exists("/usr/sbin/dockerd") || h.Must("stat", "--format=%i", starts) != inode {
		t.Error("the destroy has left docker, or has copied the volume")
	}
	h.Golem(0, "rollback", "--auto-approve", "--name", "web")
	h.Until("db has started on its old volume", func() bool { return h.Read(starts) == "started\nstarted\n" })
}

func TestTheModuleUsesTheEngineOfAnotherPackage(t *testing.T) {
	h := boot(t)
	h.AddModules("compose")
	h.Declare(byModule)
	h.writeProject(twoServices)
	harness.Says(t, h.Plan("--verbose"), "apt:docker.io")
	// Debian's engine under another name is the stand-in.
	h.Sh(`cd /var/lib/dpkg; sed -i 's/^Package: docker.io$/Package: docker-ce/' status
for file in info/docker.io.*; do mv $file info/docker-ce.${file##*.}; done`)
	if plan := h.Plan("--verbose"); strings.Contains(plan, "apt:docker.io") || !strings.Contains(plan, "start web") {
		t.Errorf("with docker-ce, the plan is:\n%s", plan)
	}
}
