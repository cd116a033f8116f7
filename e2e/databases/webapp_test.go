package databases

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheWebAppComesUpInOneRunAndKeepsItsRows(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	dir := m.Example("web-app")
	if strings.Contains(m.Read(dir+"/scroll.hcl"), "command \"") {
		t.Error("the example needs a command")
	}
	// The server goes, so that it comes in the run. Its libraries stay, which take longest to unpack.
	m.Sh(`export DEBIAN_FRONTEND=noninteractive; dpkg --purge postgresql postgresql-$(ls /usr/lib/postgresql) >/dev/null 2>&1
systemctl enable postgresql 2>&1; apt-mark manual $(apt-mark showauto) >/dev/null
apt-get install -y -qq --no-install-recommends git >/dev/null 2>&1
cp -r ` + dir + `/app /srv/repo/shop; cd /srv/repo/shop; git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm first`)
	apply := func(code int, args ...string) string {
		t.Helper()
		return m.Golem(code, append([]string{"apply", "--auto-approve", dir, "--var", "repository=/srv/repo/shop"}, args...)...).Stdout
	}
	planned := m.Golem(0, "plan", dir, "--verbose", "--var", "repository=/srv/repo/shop").Stdout // the secret is a module's
	harness.SaysAll(t, planned, "(known during the run)", "owner shop, UTF8; state known during the run, after")
	apply(0)
	harness.Says(t, m.Page(8080), "visits: 1")
	harness.Says(t, apply(0), "No changes.")
	logsIn := func() {
		t.Helper()
		dbHost{m, "postgresql"}.may("shop", strings.TrimSpace(m.Golem(0, "secret", "shop-database").Stdout), "shop", "SELECT * FROM visits")
	}
	logsIn()

	harness.SaysAll(t, apply(0, "--var", "password_version=2"), "database_user:shop change sets the password", "restart shop.service")
	harness.Says(t, m.Page(8080), "visits: 2")
	logsIn()

	gone := m.Golem(0, "destroy", "--auto-approve", "--name", "web-app").Stdout
	harness.SaysAll(t, gone, "it stays, because it holds 1 table", "because it owns the database shop")
	apply(0)
	harness.Says(t, m.Page(8080), "visits: 3")
	logsIn()
}
