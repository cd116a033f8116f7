package users

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// accounts is a scroll with every argument of users and groups, and files that belong to
// what it makes.
const accountScroll = `
group "web" { gid = 4711 }
user "deploy" {
  comment  = "Deploys things"
  shell    = "/bin/bash"
  groups   = ["web", "adm"]
  password = "$6$salt$0123456789abcdefghijklmnopqrstuvwxyz"
  expires  = "2031-12-31"
  authorized_keys = ["` + machine.DeployKey + `"]
}
user "daemon-x" {
  system = true
  group  = "web"
}
directory "/srv/app" {
  owner = "deploy"
  group = "web"
  mode  = "0750"
}
file "/srv/app/conf" {
  content = "x\n"
  owner   = "deploy"
  group   = "deploy"
}
file "/home/deploy/.vimrc" {
  content = "set nu\n"
  owner   = "deploy"
}
process "nap" {
  command = ["/bin/sleep", "infinity"]
  user    = "deploy"
}
`

// homeMode is the mode of new homes on the host: Debian 13 closes them.
func homeMode(m *machine.Machine) string {
	m.T.Helper()
	if found := regexp.MustCompile(`(?m)^HOME_MODE\s+0*(\d+)`).FindStringSubmatch(m.Read("/etc/login.defs")); found != nil {
		return found[1]
	}
	return "755"
}

func TestUserIsMadeAndRemovedWithWhatItOwns(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("echo CREATE_MAIL_SPOOL=yes >>/etc/default/useradd") // as other systems have it
	found := m.Print()
	m.Declare(accountScroll)
	plan := m.Plan()
	harness.Says(t, plan, "+ user:deploy create a new user, group deploy (created in this run), shell /bin/bash, home /home/deploy (created), expires 2031-12-31, with a password, joins adm, joins web (created in this run), 1 key in /home/deploy/.ssh/authorized_keys")
	harness.Says(t, plan, "+ directory:/srv/app create mode 0750, owner deploy (created in this run), group web (created in this run)")
	m.Same("after plan", found)
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	id := m.Must("id", "deploy")
	for _, part := range []string{"uid=1000(deploy)", "gid=1000(deploy)", "(web)", "(adm)"} {
		if !strings.Contains(id, part) {
			t.Errorf("%q is not in %q", part, id)
		}
	}
	if got := strings.TrimSpace(m.Must("stat", "-c", "%U:%G %a", "/srv/app", "/srv/app/conf", "/home/deploy", "/home/deploy/.profile", "/home/deploy/.ssh", "/home/deploy/.ssh/authorized_keys")); got !=
		"deploy:web 750\ndeploy:deploy 644\ndeploy:deploy "+homeMode(m)+"\ndeploy:deploy 644\ndeploy:deploy 700\ndeploy:deploy 600" {
		t.Errorf("owners and modes are\n%s", got)
	}
	if got := m.Must("getent", "shadow", "deploy"); !strings.HasPrefix(got, "deploy:$6$salt$0123456789abcdefghijklmnopqrstuvwxyz:") || !strings.Contains(got, ":22644:") {
		t.Errorf("its shadow line is %q", got)
	}
	if got := m.Must("systemctl", "show", "-P", "MainPID", "nap.service"); strings.TrimSpace(m.Must("ps", "-o", "user=", strings.TrimSpace(got))) != "deploy" {
		t.Errorf("nap does not run as deploy")
	}
	for _, text := range []string{plan, m.Golem(0, "plan", "--destroy", "--json", machine.Site).Stdout, m.Golem(0, "state", "show", "user:deploy").Stdout, m.Golem(0, "state", "show", "--json", "user:deploy").Stdout} {
		if strings.Contains(text, "0123456789abcdef") {
			t.Errorf("the hash is shown:\n%s", text)
		}
	}
	harness.Says(t, m.Plan("--destroy"), "- user:deploy remove golem created it, and its home /home/deploy")
	m.Destroy()
	m.Same("after destroy", found)
}

// A user that is there keeps every group but those that golem changed
// (folio-org/folio-ansible#400: groups = ["docker"] took sudo away).
func TestUserFoundKeepsItsGroups(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("groupadd", "docker")
	m.Must("useradd", "--create-home", "--groups", "sudo,adm", "--shell", "/bin/sh", "--comment", "By hand", "ann")
	m.Must("useradd", "zed")
	m.Must("usermod", "--append", "--groups", "docker,adm", "zed")
	found := m.Print()
	m.Declare("user \"ann\" {\n  groups = [\"docker\"]\n  shell = \"/bin/bash\"\n}\n")
	harness.Says(t, m.Plan(), "~ user:ann change shell /bin/sh → /bin/bash, joins docker")
	m.Apply()
	harness.Says(t, m.Must("id", "-Gn", "ann"), "ann adm sudo docker")
	m.Must("usermod", "--append", "--groups", "audio", "ann") // by hand; it stays
	harness.Says(t, m.Plan(), "No changes.")
	m.Must("gpasswd", "--delete", "ann", "docker")
	harness.Says(t, m.Plan(), "! user:ann repair joins docker")
	m.Apply()

	// Exclusive names what is lost, and that comes back, in its place among the members.
	m.Declare("user \"ann\" {\n  groups = [\"docker\"]\n  exclusive = true\n  group = \"users\"\n}\n")
	harness.Says(t, m.Plan(), "~ user:ann change shell /bin/bash → /bin/sh, group ann → users (files keep theirs), leaves adm, leaves audio, leaves sudo")
	m.Apply()
	harness.Says(t, m.Must("id", "-Gn", "ann"), "users docker")
	m.Must("gpasswd", "--add", "ann", "audio")
	harness.Says(t, m.Plan("--destroy"), "- user:ann restore the user was there before golem and stays:")
	m.Destroy()
	m.Must("gpasswd", "--delete", "ann", "audio")
	m.Same("after destroy", found)

	// A shell that somebody else changed since is theirs.
	m.Declare("user \"ann\" {\n  shell = \"/bin/bash\"\n}\n")
	m.Apply()
	m.Must("usermod", "--shell", "/bin/dash", "ann")
	m.Destroy()
	harness.Says(t, m.Must("getent", "passwd", "ann"), ":/bin/dash")
}

func TestUserInUseIsLeftAndNamed(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare("group \"crew\" {}\nuser \"ann\" { groups = [\"crew\"] }\nuser \"bob\" {}\nuser \"cat\" {}\nuser \"dan\" {}\n")
	m.Apply()
	m.Sh("touch /srv/hers && chown ann /srv/hers && chgrp crew /srv/hers && runuser -u bob -- touch /home/bob/new")
	m.Must("systemd-run", "--unit=held", "--property=Type=exec", "--uid=cat", "/bin/sleep", "infinity")
	m.Must("systemd-run", "--unit=login", "--property=Type=exec", "/usr/sbin/runuser", "--login", "dan", "--command", "sleep infinity")
	m.Sh("for i in $(seq 1000); do pgrep -u dan && break; sleep 0.1; done")
	plan := m.Plan("--destroy")
	if !regexp.MustCompile(`- user:dan +close +golem created it, but it is in use and stays,\s+with\s+its\s+home\s+/home/dan:\s+process\s+\d+\s+\(`).MatchString(plan) {
		t.Errorf("who is logged in is not told:\n%s", plan)
	}
	harness.Says(t, plan, "- user:ann close golem created it, but it is in use and stays, with its home /home/ann: /srv/hers; the account expires, leaves crew")
	harness.Says(t, plan, "· group:crew forget golem created it, but it is in use and stays: /srv/hers")
	harness.Says(t, plan, "- user:bob close golem created it, but it is in use and stays, with its home /home/bob: /home/bob/new")
	harness.Says(t, plan, "(sleep)")
	done := m.Destroy().Stdout
	harness.Says(t, done, "closed user:ann")
	harness.Says(t, done, "closed user:bob")
	isClosed(m, "ann")
	isClosed(m, "bob")
	isClosed(m, "cat")
	isClosed(m, "dan")
	if !m.Exists("/home/bob/new") || m.Exists("/home/ann/.bashrc") == false {
		t.Error("files in the homes are gone")
	}
	m.Declare("")
	harness.Says(t, m.Plan(), "No changes.")
}

// A unit, files of an earlier leaf and a directory hold users up until they are gone.
func TestUserWaitsForWhatGoesInTheSameRun(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare(`
scroll "accounts" {
  group "crew" {}
  user "ann" { group = "crew" }
}
scroll "files" {
  directory "/srv/ann" { owner = "ann" }
  file "/srv/ann/x" {
    owner = "ann"
    group = "crew"
    content = "x"
  }
  file "/etc/stays" { content = "x" }
}
`)
	m.Apply()
	m.Declare("scroll \"accounts\" {\n  file \"/etc/other\" { content = \"x\" }\n}\nscroll \"files\" {\n  file \"/etc/stays\" { content = \"x\" }\n}\n")
	plan := m.Plan()
	harness.Says(t, plan, "- user:ann remove golem created it, and its home /home/ann")
	harness.Says(t, plan, "- group:crew remove golem created it")
	m.Apply()
	if m.Run("id", "ann").Code == 0 || m.Run("getent", "group", "crew").Code == 0 {
		t.Error("ann or crew is still there")
	}
	m.Destroy()
	m.Same("after destroy", found)

	// A found user that goes back to its group lets go of one that goes.
	m.Must("useradd", "eve")
	found = m.Print()
	m.Declare("group \"crew\" {}\nuser \"eve\" { group = \"crew\" }\n")
	m.Apply()
	harness.Says(t, m.Plan("--destroy"), "- group:crew remove golem created it")
	m.Declare("user \"eve\" { group = \"crew\" }\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Golem created the group crew, and this run removes it")
	m.Destroy()
	m.Same("after destroy of eve's group", found)
}

// A home is a directory on the way to a file in it before its user comes, and after it went.
func TestUserComesToAHomeThatGolemMade(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	conf := "file \"/srv/homes/ann/.config/app/conf\" { content = \"x\\n\" }\n"
	users := "user \"ann\" { home = \"/srv/homes/ann\" }\nuser \"bob\" { home = \"/srv/homes/bob\" }\n"
	m.Declare(conf + users)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "move user:ann up")
	owners := func() string {
		return m.Must("stat", "-c", "%U %a", "/srv/homes", "/srv/homes/ann", "/srv/homes/ann/.config", "/srv/homes/ann/.config/app", "/srv/homes/ann/.config/app/conf")
	}
	m.Declare(conf)
	m.Apply()
	alone := m.Print()
	m.Declare(users + conf)
	harness.Says(t, m.Plan(), "home /srv/homes/ann (golem created it as a parent directory; the user will own it)")
	m.Apply()
	if is := owners(); is != "root 755\nann "+homeMode(m)+"\nann 755\nann 755\nroot 644\n" || !m.Exists("/srv/homes/ann/.profile") {
		t.Errorf("owners and modes are\n%s", is)
	}
	harness.Says(t, m.Plan(), "No changes.")
	m.Declare(users + "file \"/srv/homes/ann/.profile\" {\n  content = \"mine\\n\"\n  owner   = \"ann\"\n  group   = \"ann\"\n}\n" + conf)
	m.Apply()
	m.Declare(conf)
	harness.Says(t, m.Plan(), "- user:ann remove golem created it; its home /srv/homes/ann stays, because it holds /srv/homes/ann/.config/app/conf")
	m.Apply()
	if diff := harness.Difference(machine.WithoutTimes(alone), machine.WithoutTimes(m.Print())); diff != "" {
		t.Errorf("the host with the file alone is not as it was:\n%s", diff)
	}
	m.Declare(users)
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)
}

func TestUserMistakesAreToldBeforeAnythingIsTouched(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "--uid", "1700", "ann")
	m.Must("useradd", "--badname", "--uid", "1701", "Debian-exim")
	const adds = "useradd --no-log-init --no-create-home --gid 4711 --home-dir /home/eve --shell /bin/sh --comment Eve --uid "
	m.Recorded("accounts", "groupadd --gid 4711 -- crew", "groupadd --gid 4712 -- crew", "groupadd --gid 4711 -- other",
		adds+"1900 --groups sudo -- eve", adds+"1901 -- eve", adds+"1900 -- mal", "gpasswd --add eve users", "gpasswd --add eve nosuch",
		"grep -E '^eve:|[:,]eve$' /etc/passwd /etc/shadow /etc/group /etc/gshadow", "usermod --shell /bin/false -- mal",
		"userdel -- eve", "userdel -- eve", "groupdel -- crew", "groupdel -- crew")
	found := m.Print()
	for scroll, parts := range map[string][]string{
		"user \"eve\" { uid = 1700 }\n":            {"The uid 1700 is that of the user ann", "main.hcl line 2"},
		"user \"ann\" { uid = 1800 }\n":            {"has the uid 1700"},
		"group \"crew\" { gid = 27 }\n":            {"The gid 27 is that of the group sudo"},
		"group \"sudo\" { gid = 28 }\n":            {"has the gid 27"},
		"user \"eve\" { groups = [\"nosuch\"] }\n": {"No group is called \"nosuch\" here"},
		"user \"eve\" { group = \"nosuch\" }\n":    {"No group is called \"nosuch\" here"},
		"user \"JDoe\" {}\n":                       {"Invalid name for a new user or group"}, "group \"JDoe\" {}\n": {"Invalid name for a new user or group"},
		"user \"Eve Smith\" {}\n":                                                                {"Invalid user or group name"},
		"user \"eve\" { password = \"sesame\" }\n":                                               {"only as a hash"},
		"user \"eve\" { expires = \"1969-12-31\" }\n":                                            {"too early"},
		"user \"eve\" { locked = false }\n":                                                      {"The user eve has no password that could be unlocked"},
		"user \"eve\" { uid = 1900 }\nuser \"mal\" { uid = 1900 }\n":                             {"asks for the uid 1900, too"},
		"file \"/srv/x\" {\n  content = \"x\"\n  owner = \"eve\"\n}\nuser \"eve\" {}\n":          {"move user:eve up", "main.hcl line 4", "main.hcl line 6"},
		"user \"eve\" { groups = [\"crew\"] }\ngroup \"crew\" {}\n":                              {"move group:crew up"},
		"process \"nap\" {\n  command = [\"/bin/true\"]\n  user = \"eve\"\n}\nuser \"eve\" {}\n": {"move user:eve up"},
		"process \"nap\" {\n  command = [\"/bin/true\"]\n  user = \"eve\"\n}\n":                  {"No user is called \"eve\" here"},
	} {
		m.Declare(scroll)
		a := m.Golem(1, "apply", "--auto-approve", machine.Site)
		for _, part := range parts {
			harness.Says(t, a.Stderr, part)
		}
	}
	m.Same("after refusals", found)
	m.Declare("user \"Debian-exim\" { shell = \"/bin/false\" }\n") // of Debian's own naming, and there already
	m.Apply()
	m.Destroy()
	m.Same("after a user of another's naming", found)
}

func TestUsersKeysAreEditsAndFollowNoLink(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "--create-home", "ann")
	m.Must("useradd", "--create-home", "mal")
	m.Sh("mkdir -m 700 /home/ann/.ssh && printf '# by hand' >/home/ann/.ssh/authorized_keys && chmod 640 /home/ann/.ssh/authorized_keys && chown -R ann: /home/ann/.ssh")
	m.Sh("ln -s /root /home/mal/.ssh && chown -h mal: /home/mal/.ssh")
	found := m.Print()
	m.Declare("user \"mal\" { authorized_keys = [\"" + machine.DeployKey + "\"] }\n")
	harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, "is a link")
	m.Same("after a planted link", found)
	m.Declare("user \"ann\" { authorized_keys = [\"" + machine.DeployKey + "\"] }\n")
	m.Apply()
	if got := m.Read("/home/ann/.ssh/authorized_keys"); got != "# by hand\n"+machine.DeployKey+"\n" {
		t.Errorf("the keys are %q", got)
	}
	harness.Says(t, m.Must("stat", "-c", "%U:%G %a", "/home/ann/.ssh/authorized_keys"), "ann:ann 640")
	m.Sh("echo ssh-rsa hand >>/home/ann/.ssh/authorized_keys")
	harness.Says(t, m.Plan(), "No changes.")
	m.Sh("sed -i /hand$/d /home/ann/.ssh/authorized_keys")
	m.Write("/home/ann/.ssh/authorized_keys", "# by hand\n")
	harness.Says(t, m.Plan(), "! user:ann repair 1 key in /home/ann/.ssh/authorized_keys")
	m.Apply()
	m.Destroy()
	m.Sh("printf '# by hand' >/tmp/k && cp /tmp/k /home/ann/.ssh/authorized_keys && rm /tmp/k")
	m.Declare("user \"ann\" { authorized_keys = [\"" + machine.DeployKey + "\"] }\n")
	found = m.Print()
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)

	// Another home: the key goes from the old one into the new one, by whomever it is set.
	m.Sh("mkdir -p /srv/ann/.ssh && printf '# there' >/srv/ann/.ssh/authorized_keys && chown -R ann: /srv/ann")
	found = m.Print()
	m.Apply()
	m.Declare("user \"ann\" {\n  home = \"/srv/ann\"\n  authorized_keys = [\"" + machine.DeployKey + "\"]\n}\n")
	harness.Says(t, m.Plan(), "~ user:ann change home /home/ann → /srv/ann (nothing is moved there), 1 key removed, 1 key in /srv/ann/.ssh/authorized_keys")
	m.Apply()
	keys := func() string {
		return m.Read("/home/ann/.ssh/authorized_keys") + "|" + m.Read("/srv/ann/.ssh/authorized_keys")
	}
	if is := keys(); is != "# by hand|# there\n"+machine.DeployKey+"\n" {
		t.Errorf("the keys are %q", is)
	}
	harness.Says(t, m.Plan(), "No changes.")
	m.Must("usermod", "--home", "/home/ann", "ann") // by hand
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	m.Golem(0, "rollback", "--auto-approve", "--to", "2", "--name", "web")
	if is := keys(); is != "# by hand\n"+machine.DeployKey+"\n|# there" {
		t.Errorf("after a rollback the keys are %q", is)
	}
	m.Apply()
	m.Must("usermod", "--home", "/srv", "ann")
	m.Destroy()
	m.Must("usermod", "--home", "/home/ann", "ann")
	m.Same("after destroy from another home", found)
	m.Declare("user \"ann\" { home = \"/srv/none\" }\n")
	harness.Says(t, m.Plan(), "home /home/ann → /srv/none (not there and not made; nothing is moved)")
}

func TestUserDriftIsRepairedWithItsNumber(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare("group \"crew\" {}\nuser \"ann\" {\n  groups = [\"crew\"]\n  comment = \"Ann\"\n}\nfile \"/srv/hers\" {\n  content = \"x\"\n  owner = \"ann\"\n  group = \"crew\"\n}\n")
	m.Apply()
	before := m.Must("id", "ann")
	m.Must("userdel", "--remove", "ann")
	m.Must("groupdel", "crew")
	m.Must("useradd", "other") // which takes no number of theirs away
	m.Must("userdel", "other")
	harness.Says(t, m.Plan(), "! user:ann repair a new user")
	harness.Says(t, m.Plan(), "! group:crew repair a new group")
	m.Apply()
	if now := m.Must("id", "ann"); now != before {
		t.Errorf("ann is %s, and was %s", now, before)
	}
	harness.Says(t, m.Plan(), "No changes.")
	m.Sh("usermod --comment Eve ann && rm -r /home/ann")
	harness.Says(t, m.Plan(), "! user:ann repair comment Eve → Ann, its home /home/ann is created again")
	m.Apply()
	m.Declare("group \"crew\" {}\nuser \"bob\" {\n  group = \"crew\"\n  home = \"/srv/bob\"\n}\n")
	m.Apply()
	m.Declare("group \"crew\" {}\nuser \"bob\" {}\n")
	harness.Says(t, m.Plan(), "· user:bob record home stays /srv/bob, group stays crew")
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	m.Sh("umask 077; printf 'hush hush' >/dev/shm/note")
	m.Declare("data \"file\" \"note\" { path = \"/dev/shm/note\" }\ngroup \"crew\" {}\nuser \"bob\" { comment = data.file.note.content }\n")
	said := m.Plan() + m.Golem(0, "plan", "--json", machine.Site).Stdout
	harness.Says(t, said, "~ user:bob change another comment")
	said += m.Apply().Stdout + m.Plan("--destroy") + m.Golem(0, "plan", "--destroy", "--json", machine.Site).Stdout + m.Golem(0, "state", "show", "user:bob").Stdout
	if strings.Contains(said, "hush hush") {
		t.Errorf("what is sensitive is shown:\n%s", said)
	}
	m.Destroy()
	m.Same("after destroy", found)
}

// A user that a package's script makes is the package's: golem finds it, and removes it only with the package.
func TestUserOfAPackageIsFound(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "daemon", Postinst: "getent passwd madeup >/dev/null || useradd --system --home-dir /nonexistent madeup"})
	m.Declare("apt \"daemon\" {}\nuser \"madeup\" { groups = [\"adm\"] }\n")
	m.Apply()
	harness.Says(t, m.Must("id", "-Gn", "madeup"), "madeup adm")
	m.Declare("apt \"daemon\" {}\n")
	harness.Says(t, m.Plan(), "- user:madeup restore leaves adm; the package daemon created it, and it goes if that package is purged")
	m.Apply()
	if groups := strings.TrimSpace(m.Must("id", "-Gn", "madeup")); groups != "madeup" {
		t.Errorf("madeup is in %s", groups)
	}
	m.Destroy()
	if m.Run("id", "madeup").Code == 0 {
		t.Error("madeup outlives its package")
	}
}

// accountTools are the programs that change accounts.
var accountTools = []string{"useradd", "usermod", "userdel", "groupadd", "groupdel", "gpasswd"}

func TestUsersSurviveEveryKill(t *testing.T) {
	t.Parallel()
	machine.Acts(t, func(t *testing.T, act string) {
		m := machine.Boot(t)
		m.Must("useradd", "--create-home", "--groups", "sudo,adm", "ann")
		m.Sh("mkdir -p /srv/ann/.ssh && echo '# there' >/srv/ann/.ssh/authorized_keys && chown -R ann: /srv/ann")
		machine.NewSaboteur(m, accountTools...).Walk(act, `
group "crew" {}
user "deploy" {
  groups          = ["crew", "adm"]
  password        = "$6$salt$hash"
  authorized_keys = ["`+machine.DeployKey+`"]
}
user "ann" {
  groups    = ["crew"]
  exclusive = true
  shell     = "/bin/bash"
  locked    = true
  home      = "/srv/ann"
  authorized_keys = ["`+machine.DeployKey+`"]
}
file "/srv/hers" {
  content = "x"
  owner   = "deploy"
  group   = "crew"
}
`)
	})
}

func TestExampleAccountsSettlesAndComesBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "--create-home", "--groups", "adm", "ada")
	scroll := m.Example("accounts")
	m.Sh(`sed -i 's/"daily"/"2099-01-01"/' /root/accounts/*.hcl`) // the job is not to run in a test at midnight
	found := m.Print()
	harness.Says(t, m.Golem(0, "plan", scroll).Stdout, "+ user:backup-job create a new system user, group backup-job (created in this run)")
	m.Golem(0, "apply", "--auto-approve", scroll)
	harness.Says(t, m.Must("id", "-Gn", "ada"), "ada adm sudo operators")
	harness.Says(t, m.Must("stat", "-c", "%U:%G %a", "/var/lib/backup-job", "/home/bob/.ssh/authorized_keys"), "backup-job:operators 750 bob:bob 600")
	harness.Says(t, m.Golem(0, "plan", scroll).Stdout, "No changes.")
	m.Golem(0, "destroy", "--auto-approve", scroll)
	m.Same("after destroy", found)
}

func TestUserIsAdoptedAsItIs(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("useradd", "--create-home", "--groups", "sudo,adm", "--shell", "/bin/bash", "--comment", "By hand", "ann")
	found := m.Print()
	m.Declare(m.Golem(0, "adopt", "--print-only", "user", "ann").Stdout + m.Golem(0, "adopt", "--print-only", "group", "ann").Stdout)
	plan := m.Plan()
	harness.Says(t, plan, "· user:ann record already correct")
	harness.Says(t, plan, "· group:ann record already correct")
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)
}
