package modules

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func serverOfEightModules(m *machine.Machine, admins string) string {
	return "scroll \"base\" {\nfile \"/etc/motd\" { content = \"a\" }\n}\n" +
		use(m, "admins", "admins", admins) +
		use(m, "sshd", "sshd") +
		use(m, "firewall", "firewall", "tcp = [22, 80, 443]") +
		use(m, "database", "postgresql", `name = "shop"`) +
		use(m, "shop", "app", `name = "shop"`, `repository = "/srv/repo/shop"`, `packages = ["python3"]`,
			`command = ["sh", "-c", "exec python3 -m http.server $PORT"]`, `migrate = [["python3", "migrate.py"]]`,
			"env = { DATABASE_URL = scroll.database.url }", "port = 8000", "spare_port = 8001", `health = "/"`) +
		use(m, "certificate", "certificate", `domains = ["shop.test"]`) +
		use(m, "site", "site", `domains = ["shop.test"]`, "app = scroll.shop.site", "certificate = scroll.certificate.files") +
		use(m, "backup", "restic", `repository = "/mnt/repo"`, `password = "a-long-test-password"`)
}

func TestAServersPlansAreShortAndShowNoMachinery(t *testing.T) {
	m := bootWhole(t)
	removePostgreSQL(m)
	commit(m, "/srv/repo/shop", map[string]string{"index.html": "a\n", "migrate.py": "import os; print('migrated', os.environ['DATABASE_URL'])\n"})
	desk := newDesk(m)
	one, two := desk.admins("ada"), desk.admins("ada", "bob")
	machinery := regexp.MustCompile("onlyif|unless|1ms")
	says := func(output string, parts ...string) {
		t.Helper()
		t.Log("\n" + output)
		plan, _, _ := strings.Cut(output, "\nPlan: ")
		harness.SaysAll(t, plan, parts...)
		if word := machinery.FindString(plan); word != "" {
			t.Errorf("the plan says %q", word)
		}
	}
	m.Declare(serverOfEightModules(m, one))
	first := m.Plan()
	says(first, "Also in modules", "+ file:/etc/nginx/conf.d/shop.test.conf create")
	dependencies := regexp.MustCompile(`(?s)Dependencies installed or removed\n.*?\n\n`) // their number depends on Debian's release
	if lines := strings.Count(dependencies.ReplaceAllString(first, ""), "\n"); lines > 112 {
		t.Errorf("the first plan has %d lines beside its dependencies", lines)
	}
	scroll := serverOfEightModules(m, two)
	m.Declare(scroll)
	m.Apply()

	for _, edit := range [][3]string{
		{"database.url }", `database.url, STRIPE_KEY = sensitive("sk-live-1234") }`, "sets STRIPE_KEY (sensitive)"},
		{"{ DATABASE_URL = scroll.database.url }", "sensitive({ TOKEN = \"sk-live-1234\" })\ncheckpoint = []", "sets TOKEN (sensitive); removes DATABASE_URL"},
		{"443]", "443, 8443]", "+open to everybody: tcp 22, 80, 443, 8443"},
		{two, one, "user:bob"},
		{`["shop.test"]`, `["shop.test", "www.shop.test"]`, "certificate for shop.test, www.shop.test"},
	} {
		m.Declare(strings.ReplaceAll(scroll, edit[0], edit[1]))
		plan := m.Plan()
		says(plan, edit[2])
		harness.Hides(t, "sk-live-1234", plan)
	}

	m.Declare(scroll)
	m.Sh(`cd /srv/repo/shop; for subject in "Add the column discount" "Show the new price"; do
  echo "$subject" >index.html; git -c user.name=a -c user.email=a@b commit -qam "$subject"
done`)
	says(m.Apply().Stdout, "2 commits", "Show the new price", "migrate shop: python3 migrate.py (golem rollback --data undoes it)", `shop.service after "switch to the release"`)
	harness.Says(t, m.Golem(0, "show", "--log").Stdout, "| migrated (sensitive value)")
	says(m.Golem(0, "rollback", "--auto-approve", machine.Site).Stdout, "undoes 2 commits")
}
