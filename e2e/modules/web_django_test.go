package modules

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// rule runs a part of a test under its own name. The parts share the host, each as the one before left it.
func (s *djangoShop) rule(name string, test func(t *testing.T)) {
	outer := s.T.(*testing.T)
	defer func() { s.T = outer }()
	outer.Run(name, func(t *testing.T) {
		s.T = t
		test(t)
	})
}

func TestTenReleasesALongMigrationAndARollbackLoseNoRequest(t *testing.T) {
	s := bootShop(t)
	s.declare("app", shopReleaseInputs, shopEnv, shopWorker)
	s.Apply()
	s.Settled()
	answered := s.visit(func() {
		s.Sh("mv /srv/repo/wheels /srv/repo/away") // unchanged requirements install nothing
		for range 10 {
			s.commit(nil)
			s.Apply()
			s.serves(s.newest)
		}
		s.Sh("mv /srv/repo/away /srv/repo/wheels")
		s.Write(shopRepository+"/requirements.txt", "greeting==2\n")
		s.commit(migration("SELECT pg_sleep(100); CREATE TABLE invoice ()"))
		s.Apply()
		s.serves(12)

		s.Sh("mv /srv/repo/wheels /srv/repo/away; mv " + shopRepository + " /srv/repo/gone")
		said := s.Golem(0, "rollback", "--auto-approve", "--name", "web").Stdout
		harness.Says(t, said, "what it did before this rollback stays")
		s.serves(11)
	})
	if len(answered) != 12 {
		t.Errorf("visitors saw %d releases, want 12", len(answered))
	}
	if kept := strings.Fields(s.Must("ls", shopDir+"/releases")); len(kept) != 4 {
		t.Errorf("want a release and three before it, got %v", kept)
	}

	s.Reboot()
	answers(s.Machine, 80, "shop.test", "/", pageOf(11))
	s.Is("shop-8000.socket active", "shop-mail.service active")
	s.SQL("postgresql", "shop", "TABLE invoice")
	if n := strings.Count(s.Read(shopSteps), "migrate"); n != 12 {
		t.Errorf("12 releases ran %d migrations", n)
	}
}

func TestABadReleaseLeavesTheOldOneServing(t *testing.T) {
	s := bootShop(t)
	s.Sh("mount -t tmpfs -o size=100M,mode=755 tmpfs /opt")
	s.declare("app", shopReleaseInputs, shopEnv, shopWorker)
	s.Apply()
	password := strings.TrimSpace(s.Golem(0, "secret", "shop-database").Stdout)
	failAt := func(step string) {
		s.commit(nil)
		s.Write(fmt.Sprintf("/run/fail-%s-%d", step, s.newest), "")
	}
	failsUnseen := func(t *testing.T, message string) {
		t.Helper()
		pids, said := s.PID("shop")+s.PID("shop-mail"), ""
		if answered := s.visit(func() { said = s.ApplyFails(3) }); answered[s.newest] > 0 {
			t.Error("visitors saw the release")
		}
		harness.Says(t, said, message)
		if strings.Contains(said, password) || strings.Contains(said, "attempt 1") {
			t.Errorf("golem shows the password, or tries again:\n%s", said)
		}
		if s.PID("shop")+s.PID("shop-mail") != pids {
			t.Error("the old release was restarted")
		}
	}
	s.rule("no visitor sees wrong requirements", func(t *testing.T) {
		s.commit(map[string]string{"requirements.txt": "greeting==3\n"})
		s.Write(shopRepository+"/requirements.txt", "greeting==1\n")
		failsUnseen(t, "No matching distribution found for greeting==3")
	})
	for _, step := range []string{"collectstatic", "migrate", "import"} {
		s.rule("no visitor sees a failure in "+step, func(t *testing.T) {
			failAt(step)
			failsUnseen(t, step+" fails with")
			if n := s.reached(step); n != 1 {
				t.Errorf("the step ran %d times", n)
			}
		})
	}
	s.rule("a release that failed migrates again at its next attempt", func(t *testing.T) {
		failAt("import")
		s.ApplyFails(3)
		s.ApplyFails(3)
		if n := s.reached("migrate"); n != 2 {
			t.Errorf("two attempts ran %d migrations", n)
		}
	})
	s.rule("no visitor sees an env with which the application cannot start", func(t *testing.T) {
		s.declare("app", shopReleaseInputs, shopWorker, `revision = "`+strings.TrimSpace(s.Read("/srv/shop/.git/HEAD"))+`"`,
			`env = { DATABASE_URL = scroll.database.url, WEB_CONCURRENCY = "many" }`)
		failsUnseen(t, "--check-config")
		s.declare("app", shopReleaseInputs, shopEnv, shopWorker)
	})
	s.rule("a full disk stops the build and gets its room back", func(t *testing.T) {
		s.Sh("truncate -s 10M " + shopRepository + "/large; fallocate -l $(($(df --output=avail /opt | tail -1) - 2000))K /opt/filler")
		s.commit(nil)
		failsUnseen(t, "the disk of "+shopDir+" is full")
		if s.reached("migrate") > 0 {
			t.Error("the database was migrated")
		}
		s.Sh("fallocate -l 1900K /opt/more; rm /opt/more /opt/filler " + shopRepository + "/large")
	})
	isGoneAgain := func(t *testing.T, message string) {
		t.Helper()
		said := s.ApplyFails(3)
		harness.Says(t, said, message)
		harness.Says(t, said, "rolled back")
		s.serves(1)
		harness.Says(t, s.Sh("cat /proc/$(systemctl show -P MainPID shop-mail)/cwd/shop/version.py"), "NUMBER = 1")
		s.Golem(0, "check")
	}
	s.rule("a release that fails its check is gone in that run", func(t *testing.T) {
		failAt("health")
		isGoneAgain(t, "500")
	})
	s.rule("a worker that fails takes the release and a new env back", func(t *testing.T) {
		failAt("worker")
		s.declare("app", shopReleaseInputs, shopWorker, machine.OneAttempt, `env = { DATABASE_URL = scroll.database.url, NEW = "1" }`)
		s.visit(func() { isGoneAgain(t, "start shop-mail.service: it ends again and again") })
		s.declare("app", shopReleaseInputs, shopEnv, shopWorker, `revision = "`+strings.TrimSpace(s.Read("/srv/shop/.git/HEAD"))+`"`)
		s.Apply()
		s.Settled()
	})
}

func TestAReleaseSurvivesAKillAndACutAtEachStep(t *testing.T) {
	s := bootShop(t)
	s.declare("app", shopReleaseInputs, shopEnv, "requirements = null")
	s.Apply()
	for _, step := range []string{"collectstatic", "migrate", "import", "start", "health"} {
		t.Log("in", step)
		s.visit(func() {
			s.Must("rm", s.killAt(step))
			s.recovers(step)
		})
		s.killAt(step)
		s.Cut()
		s.PowerOn()
		answers(s.Machine, 80, "shop.test", "/", "200 OK")
		s.recovers(step)
	}
	s.Settled()
}

// killAt applies a new release, and kills golem in a step. The step waits until the returned file is gone.
func (s *djangoShop) killAt(step string) string {
	s.commit(migration("CREATE TABLE invoice ()"))
	wait := fmt.Sprintf("/run/wait-%s-%d", step, s.newest)
	s.Write(wait, "")
	golem := s.Start(append([]string{"golem"}, machine.ApplySite...)...)
	s.Until("the release reaches "+step, func() bool { return s.reached(step) > 0 })
	s.Signal(golem, syscall.SIGKILL)
	return wait
}

// recovers wants a recovery to bring the release before the newest, and an apply the newest. A migration needs --again.
func (s *djangoShop) recovers(step string) {
	s.Golem(0, "recover")
	s.serves(s.newest - 1)
	if step == "migrate" {
		harness.Says(s.T, s.ApplyFails(3), "a migration was cut off")
		s.serves(s.newest - 1)
		s.Apply("--again")
	} else {
		s.Apply()
	}
	s.serves(s.newest)
}

func TestADjangoSiteHasWhatItNeedsEachWeek(t *testing.T) {
	s := bootShop(t)
	const text = `a'b"c $HOME %n \ ;`
	inputs := []string{
		shopReleaseInputs, shopWorker, fmt.Sprintf(`env = { DATABASE_URL = scroll.database.url, TEXT = %q, UNSET = null }`, text),
		`jobs = { report = { schedule = "2099-01-01", command = ["python", "manage.py", "showmigrations"] } }`,
	}
	s.declare("app", inputs...)
	s.Apply()
	get := func(path string) string { return ask(s.Machine, 80, "shop.test", path) }
	s.rule("a command by hand has the user and the env", func(t *testing.T) {
		harness.Says(t, s.Must("shop-run", "sh", "-c", `id -un; printenv TEXT; test ! -w . && test ! -w staticfiles`), "shop "+text)
		harness.Says(t, s.Sh("echo 'import greeting; print(greeting.version)' | shop-run python"), "1")
		if code := s.Run("shop-run", "sh", "-c", "exit 7").Code; code != 7 {
			t.Errorf("exit code %d, want 7", code)
		}
	})
	s.rule("uploads and the last static files outlast a release", func(t *testing.T) {
		s.Must("shop-run", "sh", "-c", "echo photo >$UPLOADS/a.txt")
		s.Sh("rm " + shopRepository + "/shop/static/site.css")
		s.commit(map[string]string{"shop/static/new.css": "padding"})
		s.Apply()
		harness.Says(t, get("/media/a.txt"), "photo")
		harness.Says(t, get("/static/site.css"), "margin")
		harness.Says(t, get("/static/new.css"), "padding")
		s.commit(nil)
		s.Apply()
		harness.Says(t, get("/static/site.css"), "404")
	})
	s.rule("workers and jobs run the new release", func(t *testing.T) {
		s.Is("shop-report.timer active")
		s.Must("systemctl", "start", "shop-report")
		if s.reached("worker") != 1 || s.reached("showmigrations") != 1 {
			t.Errorf("steps:\n%s", s.Read(shopSteps))
		}
	})
	s.rule("static files may be relative links, and outlast a rollback", func(t *testing.T) {
		s.Sh("cd " + shopRepository + "; mkdir staticfiles; ln -s ../vendor staticfiles/vendor")
		s.commit(map[string]string{"vendor/lib.js": "library", "shop/static/late.css": "border"})
		s.Apply()
		harness.Says(t, get("/static/vendor/lib.js"), "library")
		s.Golem(0, "rollback", "--auto-approve", "--name", "web")
		harness.Says(t, get("/static/late.css"), "border")
	})
	s.rule("a stopped application is not started by a visitor", func(t *testing.T) {
		s.Must("systemctl", "stop", "shop", "shop-mail")
		harness.Says(t, get("/"), "502")
		harness.Says(t, s.Run("golem", "check").Stdout, "shop-mail")
		s.Apply()
		s.serves(s.newest)
	})
	s.rule("a socket that goes and comes back listens again", func(t *testing.T) {
		s.declare("app", append(inputs, "socket = false")...)
		s.Apply()
		s.Is("shop-8000.socket inactive")
		s.declare("app", inputs...)
		s.Apply()
		harness.Says(t, s.Must("ss", "-ltnp", "sport = 8000"), `"systemd"`)
	})
	s.rule("a renamed block changes nothing", func(t *testing.T) {
		pid, before := s.PID("shop"), s.Sh("find "+shopDir+" -printf '%p %C@\n'")
		s.declare("shop", inputs...)
		s.Apply()
		if s.PID("shop") != pid || s.Sh("find "+shopDir+" -printf '%p %C@\n'") != before {
			t.Error("the application was restarted, or its files changed")
		}
	})
	s.rule("an upgrade that breaks an import is rolled back", func(t *testing.T) {
		s.Repo(machine.Package{Name: "python3-sqlparse", Version: "99", Files: map[string]string{"/usr/lib/python3/dist-packages/sqlparse/__init__.py": "raise ImportError"}})
		harness.Says(t, s.Golem(3, "upgrade", "--auto-approve", "python3-sqlparse").Stdout, "shop.service")
		s.Must("systemctl", "restart", "shop")
		s.serves(s.newest)
	})
	s.rule("a second application on the port is refused", func(t *testing.T) {
		s.Write(machine.Site+"/second.hcl", use(s.Machine, "blog", "python-app", `name = "blog"`, `repository = "/srv/repo/shop"`, `command = ["gunicorn"]`, "port = 8000"))
		harness.Says(t, s.ApplyFails(1), "tcp:8000")
	})
	s.rule("destroy leaves the uploads and no release", func(t *testing.T) {
		harness.Says(t, machine.PlanSection(s.Destroy().Stdout, "Parent directories golem created"), "it stays as long as it holds")
		s.Holds("/var/lib/shop-uploads/a.txt", "photo\n")
		s.Is("shop-8000.socket inactive")
		if s.Exists("/opt/python-app") {
			t.Errorf("left: %s", s.Must("ls", "-A", shopDir))
		}
	})
}

// bootReleasedShop applies the shop with the module of golem 1.0.0, and returns its inputs, too.
func bootReleasedShop(t *testing.T) (*djangoShop, []string) {
	t.Helper()
	const released = "245d7e80"
	s := bootShop(t)
	machine.NeedCommit(t, released)
	inputs := []string{`env = { DATABASE_URL = scroll.database.url, UPLOADS = "media" }`, `before_start = [["python", "manage.py", "migrate"]]`}
	s.declare("app", inputs...)
	s.Must("rm", machine.Site+"/modules/python-app/common.hcl")
	for _, name := range []string{"main.hcl", "variables.hcl", "make-venv.sh"} {
		text, err := machine.OfHistory("show", machine.ModulesOf(released)+"/python-app/"+name).Output()
		s.Check(err)
		s.Write(machine.Site+"/modules/python-app/"+name, string(text))
	}
	s.Apply()
	return s, inputs
}

func TestADestroyAfterTheUpdatePromisesNoReleaseAndLeavesNone(t *testing.T) {
	s, inputs := bootReleasedShop(t)
	s.declare("app", inputs...)
	s.Apply()
	said := s.Destroy().Stdout
	t.Log(said)
	harness.Says(t, said, "its undo may delete data in /opt/python-app")
	if strings.Contains(said, "stays: /opt/python-app") {
		t.Error("the plan says that the releases stay")
	}
	if s.Exists("/opt/python-app") {
		t.Errorf("left: %s", s.Must("ls", "-A", shopDir))
	}
}

func TestAnApplicationOfTheReleasedModuleIsUpdatedWithOneRestartAndNoPip(t *testing.T) {
	s, inputs := bootReleasedShop(t)
	s.Sh("mv /srv/repo/wheels /srv/repo/away; cd /srv/shop; echo mine >.env; install -d -o shop media; echo old >media/a")

	s.declare("app", append(inputs, `build = [["false"]]`)...)
	if said := s.ApplyFails(3); strings.Contains(said, "app: run command") {
		t.Errorf("the rollback ran the old, captured command on the real host:\n%s", said)
	}
	s.declare("app", inputs...)
	s.Apply()
	s.Settled()
	s.serves(1)
	if n := s.reached("start"); n != 2 {
		t.Errorf("the application started %d times, want 2", n)
	}
	s.Golem(0, "rollback", "--auto-approve", "--name", "web")
	s.serves(1)
	s.Apply()

	harness.Says(t, s.Must("shop-run", "sh", "-c", "cat .env media/a; echo new >media/b"), "mine old")
	s.Settled()
	s.visit(func() {
		s.Must("rm", s.killAt("start"))
		s.recovers("start")
	})
	harness.Says(t, s.Must(shopDir+"/venv/bin/pip", "list", "--local"), "greeting")
	s.Destroy()
	s.Holds("/srv/shop/media/b", "new\n")
	if s.Exists("/opt/python-app") {
		t.Errorf("left: %s", s.Must("ls", "-A", shopDir))
	}
}

// releaseByHand has the steps of a release as a person would script them.
const releaseByHand = `cd /srv/by-hand; git pull -q
release=$(mktemp -d /opt/by-hand.XXXXXX); chmod 755 $release; mkdir $release/code; ln -s $(readlink -f ` + shopDir + `/venv) $release/venv
git archive HEAD | tar -xC $release/code; cd $release/code; chown shop .
(. ` + shopDir + `/env; setpriv --reuid shop --regid shop --clear-groups sh -ec 'PATH=../venv/bin; python manage.py collectstatic --no-input; python manage.py migrate
python -m gunicorn --check-config shop.wsgi')
ln -sfn $release /opt/by-hand; systemctl restart shop`

// BenchmarkRelease measures a release with unchanged requirements up to its first answer, by golem and by hand.
func BenchmarkRelease(b *testing.B) {
	s := newShop(b)
	s.declare("app", shopReleaseInputs, shopEnv, machine.NoWatch)
	s.Apply()
	s.Must("git", "clone", "-q", shopRepository, "/srv/by-hand")
	compareReleases(b, s.Machine, releaseByHand, func() { s.commit(nil) }, func() { s.serves(s.newest) })
}
