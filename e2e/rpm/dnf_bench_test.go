package rpm

import (
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkDnfInstall installs shop with its three dependencies: by dnf, and by golem. Each finds the key imported and the metadata cached.
func BenchmarkDnfInstall(b *testing.B) {
	m := machine.RPMHost(b)
	m.Declare(`dnf "shop" {}`)
	m.Sh("dnf -qy install shop; dnf -qy remove shop")
	const apply = "golem apply --auto-approve " + machine.Site
	took := machine.Timings{}
	for b.Loop() {
		took.Add("resolve-ms", m.Milliseconds("dnf --assumeno install shop 2>&1 | grep 'Operation aborted'"))
		took.Add("dnf-ms", m.Milliseconds("dnf -y install shop"))
		m.Sh("dnf -qy remove shop")
		took.Add("golem-ms", m.Milliseconds(apply))
		m.Must("rpm", "-q", "shop")
		took.Add("idle-ms", m.Milliseconds(apply))
		m.Destroy()
	}
	took.Report(b)
}
