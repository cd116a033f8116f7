package packages

import (
	"syscall"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// BenchmarkUpgrade upgrades Debian 12 to 13, on one host with apt and on another with golem, and takes golem's upgrade back. It
// reports apt's time, and golem's as ratios to that. Without syncs, apt is faster, and golem's own work weighs more.
// Unwatched repeats that without the watch.
func BenchmarkUpgrade(b *testing.B) {
	b.Run("Synced", func(b *testing.B) {
		timeUpgrade(b, func() *machine.Machine { return furnishDebian12(machine.BootSyncing(b, upgradableTree(b))) })
	})
	b.Run("Unsynced", func(b *testing.B) { timeUpgrade(b, func() *machine.Machine { return bootDebian12(b) }) })
	b.Run("Unwatched", func(b *testing.B) {
		timeUpgrade(b, func() *machine.Machine {
			m := bootDebian12(b)
			m.Write(hostSettings, machine.NoWatch)
			return m
		})
	})
	b.Run("Memory", weighUpgrade)
}

func timeUpgrade(b *testing.B, boot func() *machine.Machine) {
	took := map[string][]float64{}
	timed := func(m *machine.Machine, name, script string) {
		syscall.Sync() // from outside, since the host may skip it
		began := time.Now()
		m.Sh(script)
		took[name] = append(took[name], time.Since(began).Seconds())
	}
	for b.Loop() {
		bare, m := boot(), boot()
		bare.UseNextRelease()
		m.UseNextRelease()
		timed(bare, "apt", aptGet+"update; "+aptGet+"dist-upgrade")
		timed(m, "upgrade", "golem upgrade --full --auto-approve")
		timed(m, "back", "golem rollback --upgrade --auto-approve")
		bare.Cut()
		m.Cut()
	}
	b.ReportMetric(middleOf(took["apt"]), "apt-s")
	b.ReportMetric(middleOf(took["upgrade"])/middleOf(took["apt"]), "upgrade/apt")
	b.ReportMetric(middleOf(took["back"])/middleOf(took["apt"]), "back/apt")
}

// weighUpgrade reports the memory of both ways for a package of 200 MB, as a ratio to one of 20 MB.
func weighUpgrade(b *testing.B) {
	m := machine.Boot(b)
	memory := func(name, size string) float64 {
		// The packages are built in the host: a child of the test would count the memory of the test.
		m.Sh(`for version in 1 2; do
	tree=/var/tmp/$version; mkdir -p $tree/DEBIAN $tree/usr/share; head -c ` + size + ` /dev/urandom >$tree/usr/share/` + name + `
	printf 'Package: ` + name + `\nVersion: %s\nArchitecture: all\nMaintainer: Nobody <nobody@localhost>\nDescription: a test\n' $version >$tree/DEBIAN/control
	dpkg-deb -Znone -b $tree /srv/repo/` + name + `_$version.deb; rm -r $tree
done
cd /srv/repo; dpkg -i ` + name + `_1.deb; deb=` + name + `_2.deb
{ dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum <$deb | cut -c-64)"; echo; } >>Packages`)
		run := m.Start("sh", "-ec", "golem upgrade --auto-approve "+name+"; golem rollback --upgrade --auto-approve")
		m.Check(run.Wait())
		return float64(run.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	b.ReportMetric(memory("large", "200MB")/memory("small", "20MB"), "200MB/20MB")
}
