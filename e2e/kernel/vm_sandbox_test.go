package kernel

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// installsPodman saves the tree as an image without the kernel, and installs podman as a desktop has it.
const installsPodman = `cd /; tar -cf /srv/debian.tar $(printf -- '--exclude=%s ' './srv/*' './dev/*' './boot/*' ./usr/lib/modules ./usr/share/locale \
  ./usr/share/doc './var/cache/apt/*' './var/lib/apt/lists/*' ./etc/apt/sources.list ./etc/fstab) .
apt-get install --yes --no-install-recommends podman crun uidmap dbus-user-session libpam-systemd
rm /etc/systemd/system/*.wants/podman*; useradd --create-home --uid 1000 dev`

func TestGolemTestWorksWithCgroupsV2(t *testing.T) {
	v := bootVMWith(t, installsPodman, 1024)
	v.declare(`process "idle" {
  command  = ["sleep", "infinity"]
  settings = { ProtectSystem = "strict", MemoryHigh = "50M" }
}
check "command" { run = ["sh", "-c", "cd /sys/fs/cgroup; grep -H ^ cgroup.[cps][oru]* /proc/self/cgroup >&2; grep -x 52428800 system.slice/idle.service/memory.high"] }`)
	out := v.sh(`systemctl unmask systemd-logind; systemctl start systemd-logind user@1000; cp ` + machine.Site + `/main.hcl /home/dev
runuser -l dev -c 'export XDG_RUNTIME_DIR=/run/user/1000 STORAGE_DRIVER=overlay; podman import -q /srv/debian.tar debian &&
podman info --format "{{.Host.CgroupsVersion}} {{.Host.CgroupManager}} {{.Host.OCIRuntime.Name}}" && golem test --image localhost/debian'`)
	t.Log(out)
	harness.SaysAll(t, out, "v2 systemd crun", "Passed: web.")
}
