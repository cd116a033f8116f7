package e2e

import "testing"

// TestPackagesMeetOthersWork has one host for rules of packages whose changes meet those of glyphs, services and people.
func TestPackagesMeetOthersWork(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"APlanSaysThatAUserGoesWithItsPackage", testAPlanSaysThatAUserGoesWithItsPackage},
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
