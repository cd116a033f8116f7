package e2e

import "testing"

// TestPackagesMeetOthersWork has one host for rules of packages whose changes meet those of glyphs, services and people.
func TestPackagesMeetOthersWork(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"APlanSaysThatAUserGoesWithItsPackage", testAPlanSaysThatAUserGoesWithItsPackage},
		rule{"AUserStaysWithDataThoughARemovalDeletesIt", testAUserStaysWithDataThoughARemovalDeletesIt},
	)
}

func testAPlanSaysThatAUserGoesWithItsPackage(t *testing.T, m *machine) {
	m.repo(messy("app"))
	found := m.print()
	const user = "user \"app\" {\n  groups = [\"adm\"]\n}\n"
	for _, scroll := range []string{aptBlock("app", false) + user, user + aptBlock("app", false)} {
		m.declare(aptBlock("app", false))
		m.apply()
		m.declare(scroll)
		m.apply()
		saysAll(t, m.destroy().stdout, "the package app created it, and it goes if that is purged: leaves adm", "the user app goes")
		m.same("after destroy", found)
	}
}

func testAUserStaysWithDataThoughARemovalDeletesIt(t *testing.T, m *machine) {
	app := messy("app")
	app.Postrm = "dpkg-statoverride --force-all --remove /var/log/app; ! id app || userdel app\n" // at a mere removal, too
	m.repo(app)
	found := m.print()
	m.declare(aptBlock("app", false))
	m.apply()
	ids := m.sh("echo row >/var/lib/app/rows; chown app /var/lib/app/rows; id app")
	says(t, m.destroy().stdout, "its configuration and users stay with its data")
	says(t, m.sh("id app || true"), ids)
	m.declare(aptBlock("app", true))
	m.apply()
	m.destroy()
	m.same("after the purge", found)
}
