package packages

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAFirstPlan(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("rm -f /usr/bin/git")
	m.Rules(
		machine.Rule{Name: "OfALEMPServerShowsOnlyWhatIsCertain", Test: testTheFirstPlanOfALEMPServerShowsOnlyWhatIsCertain},
		machine.Rule{Name: "NamesKernelsBootLoadersAndServers", Test: testAPlanNamesKernelsBootLoadersAndServers},
		machine.Rule{Name: "FindsTheMissingProgramOfEveryKind", Test: testAPlanFindsTheMissingProgramOfEveryKind},
		machine.Rule{Name: "RefusesOnlyIfNothingCanBringTheProgram", Test: testAPlanRefusesOnlyIfNothingCanBringTheProgram},
		machine.Rule{Name: "WarnsOfACronJobWithoutCron", Test: testAPlanRefusesACronJobWithoutCron},
		machine.Rule{Name: "IsFollowedByAptsProgress", Test: testATerminalShowsAptsProgress},
		machine.Rule{Name: "OfADestroyAdvisesNoCommandThatCannotRun", Test: testADestroyAdvisesNoCommandThatCannotRun},
	)
}

const lempScroll = `
file "/etc/apt/preferences.d/no-snapd" { content = "Package: snapd\nPin: release *\nPin-Priority: -1\n" }
apt "base" {
  for_each = toset(["fail2ban", "mariadb-server", "nginx-light", "php-fpm"])
  name     = each.key
}
line "root" {
  path = "/etc/aliases"
  line = "root: ops@example.com"
}
line "memory" {
  path  = "/etc/php/8.4/fpm/php.ini"
  match = "^;? ?memory_limit"
  line  = "memory_limit = 256M"
}
file "/etc/nginx/sites-available/shop" { content = "server { listen 8080; root /srv/shop; }\n" }
file "/etc/nginx/sites-enabled/default" { ensure = "absent" }
file "/etc/issue" { mode = "0644" }
service "php8.4-fpm.service" { state = "running" }
service "nginx.service" { state = "running" }
process "queue" { command = ["/bin/sleep", "infinity"] }
`

func testTheFirstPlanOfALEMPServerShowsOnlyWhatIsCertain(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "fail2ban"}, machine.Package{Name: "mariadb-server"}, machine.Package{Name: "php-fpm"})
	m.Declare(lempScroll)
	plan := m.Plan()
	t.Log("\n" + plan)
	unclear := regexp.MustCompile(`brings it|may bring|comes with apt:| or apt:|Cannot be undone|only recorded|only forgotten|The journal|golem's own`)
	if words := unclear.FindAllString(plan, -1); len(words) > 0 {
		t.Errorf("the plan says %q", words)
	}
	harness.SaysAll(t, plan, `ops@example.com add line "root"`, `memory_limit add line "memory"`, "2 are already correct",
		"start queue.service declared as process:queue", "If it upgrades installed packages for them, those keep their new version.")
	harness.SaysAll(t, m.Plan("--verbose"), "mode 0644, or as apt:nginx-light brings it", "comes with apt:nginx-light")
}

func testAPlanNamesKernelsBootLoadersAndServers(t *testing.T, m *machine.Machine) {
	all := []machine.Package{
		{Name: "linux-image-9.9-rt-toy"}, {Name: "extlinux"}, {Name: "toy-server"}, {Name: "toy-server-common"}, {Name: "courier", Provides: "mail-transport-agent"},
	}
	for i := range 17 {
		all = append(all, machine.Package{Name: fmt.Sprintf("libtoy%d", i)})
	}
	var names []string
	for _, p := range all {
		names = append(names, p.Name)
	}
	m.Repo(append(all, machine.Package{Name: "vpn-tools", Depends: strings.Join(names, ", ")})...)
	m.Declare(`apt "vpn-tools" {}`)
	harness.Says(t, m.Plan(), "22 to install (--verbose lists them), among them: courier (server), extlinux (boot loader), "+
		"linux-image-9.9-rt-toy (kernel), toy-server (server) Plan:")
}

const checkoutWithoutGit = `git "/srv/app" { source = "/srv/app.git" }` + "\n"

func testAPlanFindsTheMissingProgramOfEveryKind(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "large"})
	needs := map[string]string{
		checkoutWithoutGit: "git",
		`command "c" { run = ["composer", "install"] }`:                                                  "composer",
		`process "p" { command = ["/usr/bin/certbot"] }`:                                                 "certbot",
		`container "c" { image = "example.test/app:1" }`:                                                 "podman",
		`network "n" { engine = "docker" }`:                                                              "docker.io",
		`database "d" {}`:                                                                                "postgresql",
		`database_user "u" { engine = "mariadb" }`:                                                       "mariadb-server",
		`kernel_module "toy" {}`:                                                                         "kmod",
		`locale "de_DE.UTF-8" {}`:                                                                        "locales",
		"mount \"/mnt/n\" {\nsource = \"files.test:/n\"\ntype = \"nfs\"\n}":                              "nfs-common",
		"file \"/etc/web.conf\" {\ncontent = \"\"\nvalidate = [\"nginx\", \"-tc\", \"%s\"]\n}":           "nginx",
		"compose \"p\" {\ndir = \"/srv/p\"\ncontent = \"services: {a: {image: example.test/app:1}}\"\n}": "docker.io",
	}
	for glyph, name := range needs {
		m.Declare("scroll \"app\" {\napt \"large\" {}\n" + glyph + "\n}\nscroll \"other\" {\nfile \"/srv/other\" { content = \"\" }\n}\n")
		planned := m.Golem(1, "plan", machine.Site)
		harness.SaysAll(t, planned.Stdout+planned.Stderr, fmt.Sprintf("apt %q", name), "+ file:/srv/other", "is not available now: app.")
	}
	m.Declare("scroll \"app\" {\napt \"large\" {}\n" + checkoutWithoutGit + "}\nscroll \"other\" {\nfile \"/srv/other\" { content = \"\" }\n}\n")
	harness.Says(t, m.Golem(3, machine.ApplySite...).Stdout, `apt "git"`)
	m.Sh("test -e /srv/other && ! grep -q ' large:' /var/log/dpkg.log")
}

func testAPlanRefusesACronJobWithoutCron(t *testing.T, m *machine.Machine) {
	const job = `file "/etc/cron.d/job" { content = "@daily root true\n" }` + "\n"
	m.Repo(machine.Package{Name: "cron"})
	m.Declare(job)
	said := m.Golem(1, "plan", machine.Site).Stderr
	harness.Says(t, said, "this host has no cron, so the job never runs")
	m.Declare(job + harness.Cures(t, said)[0])
	if plan := m.Plan(); strings.Contains(plan, "no cron") {
		t.Error(plan)
	}
}

func testAPlanRefusesOnlyIfNothingCanBringTheProgram(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "composer"}, machine.Package{Name: "php-tools", Depends: "composer"}, machine.Package{Name: "large"})
	const (
		needs   = `command "needs" { run = ["composer", "install"] }` + "\n"
		warning = `composer is not installed. Unless it comes with %s, declare apt "composer" {} above this glyph.`
		pin     = `file "/etc/apt/preferences.d/pin" { content = "" }` + "\n"
	)
	for before, source := range map[string]string{
		`apt "composer" {}`:                                "",
		`apt "php-tools" {}`:                               "",
		`command "install" { run = ["true"] }`:             "command:install",
		`file "/usr/local/bin/composer" { content = "x" }`: "file:/usr/local/bin/composer",
		pin + `apt "large" {}`:                             "apt:large", // apt cannot simulate yet
	} {
		m.Declare(before + "\n" + needs)
		if plan := m.Plan(); source != "" {
			harness.Says(t, plan, fmt.Sprintf(warning, source))
		} else if strings.Contains(plan, "is not installed") {
			t.Errorf("after %s:\n%s", before, plan)
		}
	}
	m.Declare(`file "/etc/other" { content = "" }` + "\n" + needs + `apt "composer" {}`)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, `"composer" is declared, but this run does not install it before this glyph`)
	m.Declare(`apt "large" {}` + "\n" + `command "own" { run = ["a-program-of-any-package"] }`)
	m.Plan()
}

func testATerminalShowsAptsProgress(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "slow", Postinst: "echo building the index; timeout 60 sh -c 'until grep -q \"| building\" /dev/shm/screen; do sleep 0.1; done'"})
	m.Declare(`apt "slow" {}`)
	m.Sh("TERM=xterm script --quiet --flush --return --command 'stty cols 100 rows 30; golem " + strings.Join(machine.ApplySite, " ") + "' /dev/shm/screen")
	harness.Says(t, m.Read("/dev/shm/screen"), "| building the index")
	if log := m.Golem(0, "show", "--log").Stdout; strings.Contains(log, "building the index") {
		t.Errorf("the journal has apt's output:\n%s", log)
	}
}

func testADestroyAdvisesNoCommandThatCannotRun(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "mailer", Files: map[string]string{"/usr/sbin/compile-table": "#!/bin/sh\n"}})
	handler := func(name, run string) string {
		return fmt.Sprintf("command %q {\nrun = %s\ntriggered_by = [\"file:/etc/table\"]\n}\n", name, run)
	}
	m.Declare("apt \"mailer\" {}\nfile \"/etc/table\" { content = \"a\" }\n" +
		handler("program", `["compile-table"]`) + handler("file", `["cat", "/etc/table"]`) + handler("stays", `["sync"]`))
	m.Apply()
	said := m.Destroy().Stdout
	advice := regexp.MustCompile(`command:\w+ +(This command is removed|This change is not in effect)`).FindAllString(said, -1)
	if len(advice) != 2 || strings.Count(strings.Join(advice, ""), "stays") != 2 {
		t.Errorf("the plan and the report must advise only command:stays:\n%s", said)
	}
}
