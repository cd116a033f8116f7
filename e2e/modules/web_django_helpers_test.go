package modules

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/machine"
)

const (
	shopRepository = "/srv/repo/shop"
	shopDir        = "/opt/python-app/shop"
	shopSteps      = "/var/lib/shop/steps"

	// shopInputs are the inputs of the Django shop that the module of golem 1.0.0 has, too.
	shopInputs = `needs = ["database"]
name = "shop"
repository = "` + shopRepository + `"
system_site_packages = true
command = ["python", "-m", "gunicorn", "--bind", "127.0.0.1:8000", "shop.wsgi"]
after = ["postgresql"]
port = 8000`
	shopReleaseInputs = `health = "/health"
domain = "shop.test"
build = [["python", "manage.py", "collectstatic", "--no-input"]]
migrate = [["python", "manage.py", "migrate"]]
static = { "/static/" = "staticfiles" }
uploads = "/media/"`
	shopEnv    = `env = { DATABASE_URL = scroll.database.url }`
	shopWorker = `workers = { mail = ["python", "worker.py"] }`
)

// A djangoShop is a host with the site of testdata/django-shop. Its releases have numbers.
type djangoShop struct {
	*machine.Machine
	newest int
}

// bootShop is newShop for a test, which runs in parallel with others.
func bootShop(t *testing.T) *djangoShop {
	t.Helper()
	t.Parallel()
	return newShop(t)
}

// newShop boots a host, and commits the first release.
func newShop(tb testing.TB) *djangoShop {
	tb.Helper()
	s := &djangoShop{Machine: machine.BootDjango(tb)}
	addWheel(s.Machine, "greeting", "1")
	addWheel(s.Machine, "greeting", "2")
	s.CopyTree("../testdata/django-shop", shopRepository)
	s.commit(nil)
	return s
}

// commit commits the next release, with more files.
func (s *djangoShop) commit(files map[string]string) {
	s.T.Helper()
	s.newest++
	s.Write(shopRepository+"/shop/version.py", fmt.Sprintln("NUMBER =", s.newest))
	s.Write(shopRepository+"/page.txt", fmt.Sprint(s.newest))
	commit(s.Machine, shopRepository, files)
}

// declare declares the database, the application under a label, and its site.
func (s *djangoShop) declare(label string, inputs ...string) {
	s.T.Helper()
	s.Declare(use(s.Machine, "database", "postgresql", `name = "shop"`) +
		use(s.Machine, label, "python-app", append(inputs, shopInputs)...) +
		use(s.Machine, "site", "site", `domains = ["shop.test"]`, "proxy = scroll."+label+".url", "static = try(scroll."+label+".static, {})"))
}

// serves wants the site to answer with a release at once.
func (s *djangoShop) serves(number int) {
	s.T.Helper()
	if answer := ask(s.Machine, 80, "shop.test", "/"); !strings.HasSuffix(answer, pageOf(number)) {
		s.T.Fatalf("want release %d, got:\n%s", number, answer)
	}
}

func pageOf(number int) string { return fmt.Sprintf("code %d page %d", number, number) }

// reached counts how often the newest release has reached a step.
func (s *djangoShop) reached(step string) int {
	return strings.Count(s.Read(shopSteps), fmt.Sprintln(step, s.newest))
}

// visit asks for the page twenty times a second while work runs. Each answer must be the whole page of a release. It returns how
// many answers each release gave.
func (s *djangoShop) visit(work func()) map[int]int {
	s.T.Helper()
	s.Write("/run/visits", "")
	visitor := s.Start("sh", "-c", "exec python3 "+shopRepository+"/visitor.py >>/run/visits")
	s.Until("the visitor has an answer", func() bool { return s.Read("/run/visits") != "" })
	work()
	s.Signal(visitor, syscall.SIGTERM)
	s.Check(visitor.Wait())
	good, bad := map[int]int{}, map[string]int{}
	for line := range strings.Lines(s.Read("/run/visits")) {
		var number int
		if _, err := fmt.Sscanf(line, "code %d", &number); err == nil && line == pageOf(number)+"\n" {
			good[number]++
		} else {
			bad[line]++
		}
	}
	if len(bad) > 0 {
		s.T.Errorf("lost or mixed answers: %v", bad)
	}
	s.T.Logf("answers by release: %v", good)
	return good
}

// migration returns the shop's one migration, as a file of a commit.
func migration(sql string) map[string]string {
	return map[string]string{"shop/migrations/0001_sql.py": `from django.db import migrations
class Migration(migrations.Migration):
    operations = [migrations.RunSQL("` + sql + `")]
`}
}
