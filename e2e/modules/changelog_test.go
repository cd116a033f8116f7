package modules

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// beforeChangelog is the commit of golem 1.6.0.
const beforeChangelog = "0f131158"

const shopExtras = `migrate = [["true"]]
checkpoint = ["database:shop"]
static = { "/static/" = "static" }`

// askedPages are the pages that the client asks for during the upgrade. Each answer of the first one is a visit.
var askedPages = []string{"shop.test/", "shop.test/static/logo", "notes.test/"}

// An upgradedServer has the example server of 1.6.0 with all other modules, in a git repository.
type upgradedServer struct {
	*machine.Machine
	client desk
	steps  string // the changelog's section on 2.0.0
}

func TestAServerOfGolem1FollowsTheChangelogAndLosesNothing(t *testing.T) {
	machine.NeedReleased(t)
	machine.NeedCompose(t)
	s := setUpWithGolem1(t)
	s.Sh(withRelease + "golem restic run | grep 'Backup 1 is whole'")
	snapshot, saved, savedVisits := snapshotFiles(s.Machine)[0], s.data(), s.visits()
	harness.Says(t, s.get("notes.test/files/private/list"), "200")

	answered := s.whileAsked(s.followChangelog)
	wantWords(s.Machine, "the data", s.data(), oneLine(saved))
	if got := s.visits(); got < savedVisits+answered {
		t.Errorf("the shop has %d visits, but had %d and answered %d more", got, savedVisits, answered)
	}
	harness.Says(t, s.get("notes.test/files/private/list"), "403")
	s.client.logsIn(login{user: "ada", key: "ada"})
	s.Settled()
	s.commit()
	s.Must("systemctl", "start", "golem-pull")

	s.Golem(0, "state", "check")
	harness.Says(t, s.Golem(0, "show", "web@1").Stdout, "file:/etc/token")

	s.Sh("echo lost >/var/lib/notes-uploads/picture; mariadb ledger -e 'DELETE FROM prices'")
	s.Must("golem", "restic", "restore", snapshot, "--all")
	wantWords(s.Machine, "the data of the old snapshot", s.data(), oneLine(saved))
	wantWords(s.Machine, "the visits of the old snapshot", fmt.Sprint(s.visits()), fmt.Sprint(savedVisits))

	t.Log(s.Golem(0, "rollback", "--auto-approve", "--data-from", "2").Stdout)
	wantWords(s.Machine, "the orders of the old checkpoint", s.SQL("postgresql", "shop", "TABLE orders"), "first")
	harness.Says(t, s.get("shop.test/"), "200")
}

// setUpWithGolem1 has golem 1.6.0 apply the server, and then release the shop once more, which takes a checkpoint.
func setUpWithGolem1(t *testing.T) *upgradedServer {
	t.Helper()
	m := bootWhole(t)
	_, steps, _ := strings.Cut(harness.ReadPage(t, "../../CHANGELOG.md"), "\n## 2.0.0\n")
	steps, _, _ = strings.Cut(steps, "\n## ")
	m.NewMachineID()
	m.Sh("apt-get install -y -qq --no-install-recommends python3 jq >/dev/null 2>&1")
	m.Write(shopRepository+"/static/logo", "logo")
	addShop(m)
	commit(m, "/srv/repo/notes", map[string]string{"index.html": "notes", "files/private/.htaccess": "Require all denied\n", "files/private/list": "names"})
	m.StartDocker()
	createCheapRepository(t, m.Inside("/mnt")+"/store/prod")
	s := &upgradedServer{m, newDesk(m), steps}

	example, err := machine.OfHistory("show", beforeChangelog+":examples/server/scroll.hcl").Output()
	m.Check(err)
	m.Write(machine.Site+"/main.hcl", string(example)+harness.ReadPage(t, "../testdata/changelog-server.hcl"))
	s.edit(`name = "server"`, `name = "web"`)
	s.edit(`scroll "app" {`, `scroll "app" {`+"\n"+shopExtras)
	s.edit("restore    = var.restore", `restore = "none"`+"\n"+`ignore = ["/srv"]`)
	m.Write(machine.Site+"/compose.yaml", `{ services: { web: { image: "`+machine.PodImage+`", command: [serve, "80", tool], ports: ["8080:80"] } } }`)
	m.Write(machine.Site+"/test.auto.vars.hcl", fmt.Sprintf("repository = %q\ndomain = \"shop.test\"\nbackup_%s\nbackup_%s\n%s\n",
		shopRepository, inDirectory, withPassword, s.client.admins("ada")))
	m.CopyIn(machine.ReleasedGolem(t, beforeChangelog), "/root/release/golem")
	m.Sh("chmod +x /root/release/golem; " + withRelease + "cd " + machine.Site + `; git init -q -b main
for name in $(golem add --json | jq -r '.. | .name? // empty'); do grep -q "modules/$name\"" main.hcl; golem add $name >/dev/null; done`)
	s.commit()
	const apply = withRelease + "golem apply --auto-approve " + machine.Site
	m.Sh(apply)
	m.SQL("postgresql", "shop", "SET ROLE shop; CREATE TABLE orders AS SELECT 'first'")
	commit(m, shopRepository, map[string]string{"version": "2"})
	harness.Says(t, m.Sh(apply), "takes a checkpoint first")
	m.SQL("postgresql", "shop", "INSERT INTO orders VALUES ('second')")
	m.Sh(`mariadb ledger -e 'CREATE TABLE prices AS SELECT 42 AS cents'; runuser -u notes -- sh -c 'echo picture >/var/lib/notes-uploads/picture'`)
	return s
}

// followChangelog takes the steps that describe this server, and pastes the section's blocks in their order.
func (s *upgradedServer) followChangelog() {
	harness.Says(s.T, s.Golem(1, "validate", machine.Site).Stderr, "env")
	s.edit(`$0 $(date +%N)\" >/etc/key", data.secret.token.value]`,
		`$TOKEN $(date +%N)\" >/etc/key"]`+"\nenv = { TOKEN = data.secret.token.value }\n"+s.lineOf("A secret in an argument list", "on_change ="))
	s.edit(s.lineOf("A rebuild started empty", "restore ="), "")
	s.paste("validate")
	s.paste("apply")
	harms := s.Paste("(" + harness.Snippet(s.T, s.steps, "status") + ") || test $? = 3")
	harness.Says(s.T, harms, "/etc/token")

	s.edit(`file "/etc/token" {`, `file "/etc/token" {`+"\n"+s.lineOf("A file with a secret", "mode ="))
	lacksTLS := !machine.IsDebian13OrNewer // MariaDB offers TLS by itself since 11.4
	if strings.Contains(harms, "require_tls") != lacksTLS {
		s.T.Errorf("the status must name require_tls: %t\n%s", lacksTLS, harms)
	}
	if lacksTLS {
		s.edit(`scroll "ledger" {`, `scroll "ledger" {`+"\n"+s.lineOf("`mariadb` before", "require_tls ="))
	}
	s.edit(`scroll "notes-site" {`, `scroll "notes-site" {`+"\n"+s.lineOf("`site` asked for the passwords", "trusted_proxies")+` = ["127.0.0.1"]`)
	_, afterGrant, _ := strings.Cut(s.paste("modules"), "created access:"+shopDir)
	harness.Says(s.T, afterGrant, "changed directory:"+shopDir) // the client would miss so short a gap
	harness.SaysAll(s.T, s.paste("backup"), "Backup 2 is whole", "is verified")
	s.paste("status")
	if s.Run("cmp", "/usr/local/bin/golem", "/usr/local/lib/golem-restic/golem").Code != 0 {
		s.T.Error("the old golem still makes the backups: is this golem's version higher?")
	}
}

func (s *upgradedServer) paste(name string) string {
	s.T.Helper()
	return s.Paste("cd " + machine.Site + "\n" + harness.Snippet(s.T, s.steps, name))
}

// lineOf returns the code that begins with a prefix in the changelog's step for a fault.
func (s *upgradedServer) lineOf(fault, prefix string) string {
	s.T.Helper()
	_, step, _ := strings.Cut(s.steps, "\n- **"+fault)
	step, _, _ = strings.Cut(step, "\n- ")
	found := regexp.MustCompile("`(" + regexp.QuoteMeta(prefix) + "[^`]*)`").FindStringSubmatch(step)
	if found == nil {
		s.T.Fatalf("the changelog has no %q in a step for %q", prefix, fault)
	}
	return found[1]
}

func (s *upgradedServer) edit(old, next string) {
	s.T.Helper()
	scroll := s.Read(machine.Site + "/main.hcl")
	if strings.Count(scroll, old) != 1 {
		s.T.Fatalf("the scroll has no single %q", old)
	}
	s.Write(machine.Site+"/main.hcl", strings.Replace(scroll, old, next, 1))
}

func (s *upgradedServer) commit() { s.T.Helper(); commit(s.Machine, machine.Site, nil) }

// data prints everything that people have stored on the server, except the shop's visits.
func (s *upgradedServer) data() string {
	s.T.Helper()
	return s.SQL("postgresql", "shop", "TABLE orders") + s.Sh(`mariadb ledger -BNe 'SELECT * FROM prices'
cat /var/lib/notes-uploads/picture /etc/key /etc/token; sha256sum </etc/certificates/shop.test/current/privkey.pem`)
}

func (s *upgradedServer) visits() (count int) {
	s.T.Helper()
	_, err := fmt.Sscan(s.SQL("postgresql", "shop", "SELECT count(*) FROM visits"), &count)
	s.Check(err)
	return count
}

// request returns a shell line that asks for a page, follows a redirect to HTTPS, and prints the status and the page.
func request(page string) string {
	return fmt.Sprintf(`curl -skL -m 60 -o /dev/null -u 'ada:open sesame' --connect-to ::%s: -w '%%{http_code} %s\n' http://%[2]s`, machine.HostAddress, page)
}

func (s *upgradedServer) get(page string) string {
	s.T.Helper()
	return s.client.Must("sh", "-c", request(page))
}

// whileAsked has the client ask for each page without a pause while work runs. Each request must succeed. It returns the number of the
// shop's answers.
func (s *upgradedServer) whileAsked(work func()) int {
	s.T.Helper()
	const answers, stop = "/run/answers", "/run/stop-asking"
	s.Write(answers, "")
	loops := ""
	for _, page := range askedPages {
		loops += fmt.Sprintf("until [ -e %s ]; do %s; sleep 0.05; done >>%s &\n", stop, request(page), answers)
	}
	visitor := s.Start(s.client.Argv("sh", "-c", loops+"wait")...)
	s.Until("each page has an answer", func() bool {
		return !slices.ContainsFunc(askedPages, func(page string) bool { return !strings.Contains(s.Read(answers), page+"\n") })
	})
	const showContainer = "docker inspect --format='{{.Id}} {{.State.StartedAt}}' $(docker ps -q)"
	container := s.Sh(showContainer)
	work()
	s.Write(stop, "")
	s.Check(visitor.Wait())
	wantOutput(s.Machine, showContainer, container)
	counts := map[string]int{}
	for line := range strings.Lines(s.Read(answers)) {
		counts[strings.TrimSpace(line)]++
	}
	s.T.Logf("answers: %v", counts)
	for answer, count := range counts {
		if !strings.HasPrefix(answer, "200 ") {
			s.T.Errorf("%d requests were lost: %s", count, answer)
		}
	}
	return counts["200 "+askedPages[0]]
}
