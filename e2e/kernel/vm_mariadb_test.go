package kernel

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const confinedMariaDB = `printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
apt-get install --yes --no-install-recommends apparmor mariadb-server; rm /usr/sbin/policy-rc.d
find /etc/apparmor.d -maxdepth 1 -type f ! -name mariadbd -delete` // the emulator would compile a hundred profiles

// A purge loads the database's dump into a temporary server, to which the profile of mariadbd applies, too.
func TestATemporaryMariaDBKeepsToItsAppArmorProfile(t *testing.T) {
	t.Parallel()
	if !machine.IsTesting {
		t.Skip("MariaDB has an enforcing profile since 11.8.6-4: make release-test PARTS=testing runs this")
	}
	v := bootVMWith(t, confinedMariaDB, 1024)
	harness.Says(t, v.sh("cat /proc/$(pidof mariadbd)/attr/current"), "mariadbd (enforce)")
	v.applyExits(0, "database \"shop\" {\nengine = \"mariadb\"\npurge = true\n}\n")
	v.sh("mariadb shop -e 'CREATE TABLE orders (id int); INSERT INTO orders VALUES (4711)'")
	v.applyExits(0, `directory "/srv/other" {}`)
	v.exits(1, "mariadb shop -e 'SELECT 1'")
	harness.Hides(t, `name="/tmp/`, v.sh("dmesg | grep DENIED || true"))
}
