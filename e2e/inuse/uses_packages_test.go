package inuse

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestWhoUsesAPackageAMountOrADatabase(t *testing.T) {
	t.Parallel()
	program := func(name string) map[string]string {
		return map[string]string{"/usr/bin/" + name: "#!/bin/sh\nexec sleep infinity\n"}
	}
	usesRules(t, []machine.Package{
		{Name: "bundle", Depends: "lang, certs, napper, spare"},
		{Name: "lang", Depends: "lang-library", Files: program("lang")},
		{Name: "lang-library"},
		{Name: "certs", Postinst: "cp /etc/ssl/certs/ssl-cert-snakeoil.pem /etc/ssl/toy.pem"},
		{Name: "napper", Postinst: "cp /bin/sleep /usr/bin/nap"},
		{Name: "spare", Files: program("spare")},
		{Name: "toysh", Files: program("toysh")},
		machine.UnitPackage("packaged"),
	},
		machine.Rule{Name: "a dependency in use stays, and can be adopted", Test: usedDependencyStays},
		machine.Rule{Name: "a use that the plan named is not worse", Test: namedUseIsNotWorse},
		machine.Rule{Name: "a rollback starts the units that stopped with another", Test: dependentsStartAgain},
		machine.Rule{Name: "an undo leaves what people made of databases", Test: peoplesDatabasesStay},
	)
}

func usedDependencyStays(_ *testing.T, m *machine.Machine) {
	m.Write("/etc/nginx/snippets/toy.conf", "ssl_certificate /etc/ssl/toy.pem;\nssl_certificate_key /etc/ssl/private/ssl-cert-snakeoil.key;\n")
	m.Write("/etc/older.conf", "helper = /usr/bin/spare\n")
	applyGlyphs(m, `file "/etc/goes.conf" { content = "helper = /usr/bin/spare" }`, `apt "bundle" {}`, `process "goes" { command = ["/usr/bin/spare"] }`)
	m.Write("/etc/nginx/conf.d/toy.conf", "server {\n listen 8443 ssl;\n include snippets/toy.conf; # /usr/bin/spare\n}\n")
	m.Sh(`echo '#!/usr/bin/env lang' >/opt/script && chmod +x /opt/script && systemd-run --unit napping -p Type=exec /usr/bin/nap infinity`)
	unitByHand(m, "script", "[Service]\nExecStart=/opt/script")
	tells(m, destroyWeb, "script.service runs /usr/bin/lang", "/etc/nginx/snippets/toy.conf names /etc/ssl/toy.pem", "napping.service runs /usr/bin/nap")
	m.Has("bundle-", "spare-", "lang=1.0", "lang-library=1.0", "certs=1.0", "napper=1.0")
	m.Must("nginx", "-t")

	m.Golem(0, "adopt", "--name", "kept", "apt", "lang")
	m.Sh("systemctl disable --now script && systemctl stop napping && rm /etc/systemd/system/script.service /etc/nginx/conf.d/toy.conf")
	applyGlyphs(m, `file "/etc/goes.conf" { content = "" }`)
	m.Has("lang=1.0", "certs-", "napper-")
}

func namedUseIsNotWorse(t *testing.T, m *machine.Machine) {
	applyGlyphs(m, `apt "toysh" {}`, `user "leaver" { shell = "/usr/bin/toysh" }`, "mount \"/mnt/v\" {\n source = \"tmpfs\"\n type = \"tmpfs\"\n}")
	m.Sh("useradd -s /bin/toysh zoe && mkdir /mnt/v/www /mnt/www && echo '/mnt/v/www /mnt/www none bind 0 0' >>/etc/fstab")
	unitByHand(m, "shelled", "[Service]\nExecStart=/usr/bin/toysh")
	table := m.Read("/etc/fstab")
	said := tells(m, destroyWeb, "user zoe has the shell /bin/toysh", "shelled.service runs /usr/bin/toysh", "the line for /mnt/www in /etc/fstab needs /mnt/v/www")
	if strings.Contains(said, "leaver has the shell") {
		t.Error("a user who goes in the same run counts as a use")
	}
	m.Has("toysh-")
	harness.Says(t, m.Golem(3, "check", "--host").Stdout, "zoe")
	tells(m, rollBackWeb)
	m.Holds("/etc/fstab", table)
}

func dependentsStartAgain(_ *testing.T, m *machine.Machine) {
	m.Unit("found.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	applyGlyphs(m, `apt "packaged" {}`, `process "own" { command = ["/bin/sleep", "infinity"] }`, `service "found" { state = "running" }`)
	var dependents []string
	for _, needed := range []string{"packaged", "own", "found"} {
		unitByHand(m, "needs-"+needed, "[Unit]\nRequires="+needed+".service\n[Service]\nExecStart=/bin/sleep infinity")
		dependents = append(dependents, "needs-"+needed+".service")
	}
	tells(m, destroyWeb, dependents...)
	m.Is("needs-packaged.service inactive", "needs-own.service inactive", "needs-found.service inactive")
	tells(m, rollBackWeb, dependents...)
	for _, unit := range dependents {
		m.Is(unit + " active")
	}
}

func peoplesDatabasesStay(t *testing.T, m *machine.Machine) {
	sql := func(database, text string) string { return m.SQL("postgresql", database, text) }
	sql("postgres", "CREATE DATABASE found")
	applyGlyphs(m, `locale "en_NZ.UTF-8" {}`, `database "store" { purge = true }`, `database "found" { extensions = ["pgcrypto", "hstore"] }`,
		`database_user "closed" {}`, `database_user "dropped" {}`)
	sql("postgres", `ALTER DATABASE store RENAME TO old_store; CREATE DATABASE store; CREATE DATABASE kiwi TEMPLATE template0 LOCALE 'en_NZ.UTF-8' ENCODING UTF8;
		ALTER ROLE closed PASSWORD 'a'; ALTER ROLE closed SET work_mem = '8MB'; ALTER ROLE dropped PASSWORD 'b'`)
	sql("store", "CREATE TABLE orders AS SELECT 'kept'")
	sql("found", "CREATE FUNCTION salt() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN gen_salt('md5'); END$$")
	const logins = "SELECT rolname, rolcanlogin, rolpassword FROM pg_authid WHERE rolname IN ('closed', 'dropped') ORDER BY 1"
	before := sql("postgres", logins)

	tells(m, destroyWeb, "it may be somebody else's", "drops the extension hstore", "keeps the extension pgcrypto", "cannot open the database kiwi")
	harness.Says(t, sql("store", "TABLE orders"), "kept")
	sql("found", "SELECT salt()")
	tells(m, rollBackWeb)
	if after := sql("postgres", logins); after != before {
		t.Errorf("the users were\n%s\nand are\n%s", before, after)
	}
	m.Settled()
}
