package fleet

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

func TestAScrollMeansTheSameWithOnAsOnTheHost(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "db1")
	o.files("web/main.hcl", `name = "site"
locals {
  own   = try(yamldecode(file("../vars/${host.hostname}.yaml")), { port = 80 })
  ports = { web1 = 1, db1 = 2 }
}
scroll "own" {
file "/etc/port" { content = "${local.own.port}" }
file "listed" {
  for_each = setunion(fileset("../hostfiles", "all/*"), fileset("../hostfiles", "${host.hostname}/*"))
  path     = "/etc/${basename(each.key)}"
  content  = "x"
}
file "/etc/db.conf" {
  when   = host.hostname == "db1"
  source = "../files/db.conf"
}
}
scroll "app" {
  source = "./modules/app"
  port   = local.ports[host.hostname]
}
`, "vars/web1.yaml", "port: 1\n", "hostfiles/all/common", "", "hostfiles/web1/own", "", "files/db.conf", "db",
		"modules/app/main.hcl", "variable \"port\" {}\nfile \"/etc/motd\" { content = templatefile(\"motd.tpl\", { port = var.port }) }\n",
		"modules/app/motd.tpl", "port ${port}")
	o.Must(os.Symlink("../modules", o.repo+"/web/modules"))

	o.there(0, "web1", "apply", "--auto-approve", o.repo+"/web")
	a := o.apply(0, "web1,db1", "web")
	harness.Says(t, a.Stdout, "web1 site@1 unchanged 0 -")
	o.has("web1", "etc/port", "1")
	o.has("web1", "etc/own", "x")
	o.has("db1", "etc/port", "80")
	o.has("db1", "etc/own", absent)
	o.has("db1", "etc/db.conf", "db")
	o.has("db1", "etc/motd", "port 2")
	o.there(0, "db1", "plan", "--detailed-exitcode", o.repo+"/web")
}

// The trees of an office share one machine, so a path through /proc/self/cwd tells who has looked at it.
func TestAbsolutePathsDataAndThePolicyAreTheHosts(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("own/a", "the laptop's", "own/laptop", "", "main.hcl", `name = "site"
data "file" "secret" { path = "/etc/seen" }
file "/etc/read" {
  content = "${file("/proc/self/cwd/own/a")}, ${fileexists("/proc/self/cwd/own/laptop")}, ${join(" ", fileset("/proc/self/cwd/own", "*"))}, ${data.file.secret.content}"
}
file "/etc/copied" { source = "/proc/self/cwd/own/a" }
file "/etc/sent" { source = "own/a" }
`)
	o.Write("hosts/web1/own/a", "the host's")
	o.Write("hosts/web1/tree/etc/seen", "data")
	o.apply(0, "web1")
	o.has("web1", "etc/read", "the host's, false, a, data")
	o.has("web1", "etc/copied", "the host's")
	o.has("web1", "etc/sent", "the laptop's")

	o.Write("hosts/web1/tree/etc/golem/golem.hcl", "policy { max_removes = 0 }\n")
	o.files("main.hcl", "name = \"site\"\nfile \"/etc/sent\" { source = \"own/a\" }\n")
	harness.Says(t, o.apply(3, "web1").Stderr, "web1 is left out: apply: this would remove 2 of 3 glyphs")
}

func TestAFileThatDidNotArriveNeverLooksAbsent(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("main.hcl", "name = \"site\"\nfile \"/etc/a\" { content = try(file(\"/proc/self/cwd/large\"), \"default\") }\n")
	o.Write("hosts/web1/large", strings.Repeat("x", 100_000))
	o.Write("hosts/web1/ssh", `sh -c "$1" | { dd bs=1 count=5000 2>/dev/null; kill -TERM -$$; }`)
	harness.Says(t, o.apply(3, "web1").Stderr, "web1 is left out: the connection was lost")
	o.has("web1", "etc/a", absent)
}

func TestTheGuardOfManyRemovalsHoldsWithOn(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("main.hcl", "name = \"many\"\nvariable \"n\" { default = 30 }\n"+
		"file \"f\" {\n  for_each = toset([for i in range(var.n) : tostring(i)])\n  path = \"/etc/f${each.key}\"\n  content = \"x\"\n}\n")
	o.apply(0, "web1")
	harness.Says(t, o.apply(3, "web1", "--var", "n=0").Stderr, "would remove 30 of 30 glyphs")
	o.has("web1", "etc/f7", "x")
}

// sealed encrypts a text, and returns it with its key.
func sealed(t *testing.T, text string) (file, key string) {
	t.Helper()
	id, err := age.GenerateX25519Identity()
	harness.NoError(t, err)
	var out bytes.Buffer
	w, err := age.Encrypt(&out, id.Recipient())
	harness.NoError(t, err)
	_, err = w.Write([]byte(text))
	harness.NoError(t, err)
	harness.NoError(t, w.Close())
	return out.String(), id.String()
}

func TestAHostGetsOnlyWhatItsGlyphsAreMadeOf(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "db1")
	secrets, key := sealed(t, "web = \"the-web-password\"\ndb = \"NOT-db-password\"\n")
	o.files("key.txt", key+"\n", "secrets.age", secrets, ".env", "NOT-env", "db-only/tls.key", "NOT-tls", "web.conf", "the-web-file",
		"golem.hosts.hcl", "host \"web1\" { var_files = [\"secrets.age\"] }\nhost \"db1\" {\n  var_files = [\"secrets.age\"]\n  vars = { unused = \"NOT-inventory\" }\n}\n",
		"main.hcl", `name = "site" # NOT-comment
variable "web" {}
variable "db" {}
variable "unused" { default = "NOT-default" }
file "/etc/password" {
  content = host.name == "db1" ? var.db : var.web
  mode    = "0600"
}
file "/etc/conf" { source = host.name == "db1" ? "db-only/tls.key" : "web.conf" }
`)
	o.Write("hosts/web1/ssh", `echo "$1" >>received; tee -a received | sh -c "$1"`)
	o.Env = []string{"GOLEM_VAR_db-name=NOT-environment", "GOLEM_SUDO_PASSWORD=NOT-sudo"}

	cmd := o.on("@all", "apply", "--auto-approve", "--identity", "/dev/stdin", "--var", "unused=NOT-flag")
	cmd.Stdin = strings.NewReader(key) // a pipe, which two loads cannot both read
	a := o.Finish(cmd)
	harness.Says(t, a.Stdout, "All done: 2 hosts.")
	saysNot(t, a.Stdout+a.Stderr, "the-web-password")
	o.has("web1", "etc/password", "the-web-password")
	o.has("db1", "etc/password", "NOT-db-password")

	received := o.Read("hosts/web1/received")
	harness.Says(t, received, "the-web-password")
	harness.Says(t, received, "the-web-file")
	for _, part := range []string{"NOT-", key, key[20:40], "age-encryption.org", "key.txt", base64.StdEncoding.EncodeToString([]byte("NOT"))} {
		saysNot(t, received, part)
	}
	if left, _ := filepath.Glob(o.Dir + "/cache/golem/*"); len(left) != 1 {
		t.Errorf("beside golem stays more: %v", left)
	}

	o.Write("hosts/web1/received", "")
	o.apply(0, "web1", "--identity", "key.txt")
	saysNot(t, o.Read("hosts/web1/received"), "the-web-file") // the journal has it

	harness.Says(t, o.apply(1, "@all").Stderr, "it is encrypted, and no key was given")
}

func TestAMistakeIsToldOnceAtItsPlaceHere(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2", "db1")
	o.files("web/main.hcl", "name = \"web\"\nfile \"/etc/a\" {\n  content = \"a\"\n  owner   = host.name == \"db1\" ? null : \"nobody-here\"\n}\n")
	a := o.apply(3, "web1,web2,db1", "web") // only the hosts can find that
	harness.Says(t, a.Stderr, "web1, web2 are left out:")
	harness.Says(t, a.Stderr, `on web/main.hcl line 4, in file "/etc/a": 4: owner = host.name`)
	if n := strings.Count(a.Stdout+a.Stderr, "web/main.hcl"); n != 1 {
		t.Errorf("the mistake is told %d times:\n%s%s", n, a.Stdout, a.Stderr)
	}
	harness.Says(t, a.Stdout, "web1 - failed 0 -")
	o.has("db1", "etc/a", "a")

	o.files("web/main.hcl", "file \"/etc/a\" { content = var.none }\n")
	harness.Says(t, o.want(1, "web1,web2", "plan", "web").Stderr, "web1, web2 are left out: Error: Undeclared variable on web/main.hcl line 1")
	o.logins()
	harness.Says(t, o.apply(1, "web1", "nowhere").Stderr, "read scroll nowhere: no such file")
	if got := o.logins(); got != "" {
		t.Errorf("without a scroll, golem logs in to %s", got)
	}
}

func TestEachFlagWorksWithOnOrIsRefused(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	o.files("one/main.hcl", oneScroll)
	local := func(args ...string) string {
		return o.there(0, "web1", append(args, o.repo+"/one")...).Stdout
	}
	for _, flag := range []string{"--markdown", "--html"} {
		if got, want := o.want(0, "web1", "plan", flag, "one").Stdout, local("plan", flag); got != want {
			t.Errorf("plan %s prints\n%s\nand on the host\n%s", flag, got, want)
		}
	}
	harness.Says(t, o.want(0, "web1,web2", "plan", "--markdown", "one").Stdout, "## `web2` ### golem plan")
	if page := o.want(0, "web1,web2", "plan", "--html", "one").Stdout; strings.Count(page, "<title>") != 1 || strings.Count(page, "<h1>") != 2 {
		t.Errorf("two plans are not one page:\n%s", page)
	}
	h := hostResults(t, o.want(2, "web1", "plan", "--json", "--detailed-exitcode", "one"))[0]
	var got, want bytes.Buffer
	harness.NoError(t, json.Compact(&got, h.Plan))
	harness.NoError(t, json.Compact(&want, []byte(local("plan", "--json"))))
	if h.Outcome != "planned" || h.Changes != 1 || h.Name != "one" || got.String() != want.String() {
		t.Errorf("plan --json has %+v\nand on the host\n%s", h, &want)
	}
	harness.Says(t, o.want(0, "web1", "plan", "--verbose", "--target", "file:/etc/one", "one").Stdout, "0644")
	harness.Says(t, o.want(0, "web1", "graph", "--format", "dot", "one").Stdout, "digraph")

	o.apply(0, "web1,web2", "one")
	if a := o.apply(0, "web1,web2", "--quiet", "--no-cache", "one"); a.Stdout+a.Stderr != "" {
		t.Errorf("with nothing to do, --quiet prints:\n%s%s", a.Stdout, a.Stderr)
	}
	o.Write("hosts/web2/tree/etc/one", "by hand\n")
	harness.Says(t, o.want(2, "web2", "plan", "--drift", "--detailed-exitcode", "--name", "one").Stdout, "golem plan --drift · one on web2")
	harness.Says(t, o.want(0, "web1", "plan", "--destroy", "--name", "one").Stdout, "- file:/etc/one")
	o.want(0, "web1,web2", "destroy", "--auto-approve", "--name", "one")
	o.has("web1", "etc/one", absent)

	for why, args := range map[string][]string{
		"--drift does not go with --out":       {"plan", "--drift", "--out", "x.plan", "one"},
		"golem: plan: --markdown does not go":  {"plan", "--markdown", "--json", "one"},
		"--batch is how many hosts":            {"apply", "--batch", "0", "one"},
		"or a share like 25%":                  {"apply", "--batch", "12.5%", "one"},
		"it works on one host, and --on names": {"try", "--", "true"},
		`--to "x" is not a revision`:           {"rollback", "--to", "x"},
	} {
		harness.Says(t, o.want(1, "web1,web2", args...).Stderr, why)
	}
	harness.Says(t, o.there(1, "web1", "apply", "--rollback-all", o.repo+"/one").Stderr, "--rollback-all goes with --on")
}

func TestEveryCommandOfTheJournalTakesOn(t *testing.T) {
	steady.NeedPrograms(t, "git")
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	o.files("main.hcl", oneScroll)
	for _, line := range []string{"init -q", "add .", "-c user.name=a -c user.email=a@example.org commit -qm one"} {
		harness.NoError(t, harness.Quiet(exec.Command("git", append([]string{"-C", o.repo}, strings.Fields(line)...)...)))
	}
	commit, err := exec.Command("git", "-C", o.repo, "rev-parse", "--short=9", "HEAD").Output()
	harness.NoError(t, err)
	machine, err := os.Hostname()
	harness.NoError(t, err)
	o.apply(0, "web1,web2")
	o.Write("hosts/web1/tree/etc/one", "by \xff hand\x1b[2J")
	o.files("new.hcl", "# not committed\n")
	o.apply(0, "web1,web2", "--var", "v=2")

	from := fmt.Sprintf("@%s %[1]s:%s at %s", machine, o.repo, bytes.TrimSpace(commit))
	history := o.want(0, "web1,web2", "history").Stdout
	harness.Says(t, history, from+" one@2")
	harness.Says(t, history, from+"-dirty")
	var runs []string
	for _, h := range hostResults(t, o.want(0, "web1,web2", "show", "--json", "2")) {
		var doc struct {
			Revision struct{ Origin struct{ Run string } }
		}
		harness.NoError(t, json.Unmarshal(h.Result, &doc))
		runs = append(runs, doc.Revision.Origin.Run)
	}
	if runs[0] == "" || runs[0] != runs[1] {
		t.Errorf("the run has the ids %q", runs)
	}
	if got := o.want(0, "web1", "backups", "show", "1").Stdout; got != "by \xff hand\x1b[2J" {
		t.Errorf("one host's backup arrives as %q", got)
	}
	a := o.want(1, "web1,web2", "backups", "show", "1")
	harness.Says(t, a.Stdout, `== web1 by \xff hand\u001b[2J`)
	harness.Says(t, a.Stderr, "web2: find backup 1: there is none")
	harness.Says(t, o.want(0, "web1,web2", "state", "list").Stdout, "== web1, web2")
	harness.Says(t, o.want(0, "web1,web2", "recover").Stdout, "Nothing to recover")
	harness.Says(t, o.want(1, "web1,web2", "confirm").Stderr, "web1, web2: no run is waiting for confirmation")
	harness.Says(t, o.want(0, "web1", "adopt", "--name", "mine", "file", "/etc/hostname").Stdout, `file "/etc/hostname"`)
	harness.Says(t, o.want(3, "web1,web2", "state", "forget", "file:/etc/hostname").Stdout, "Forgotten: file:/etc/hostname")

	console := o.on("web2", "console")
	console.Stdin = strings.NewReader("\"${host.hostname} ${var.v}\"\n")
	harness.Says(t, o.Finish(console).Stdout, `"web2 1"`)
}

func TestABackupOfTheJournalTravelsByPipes(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	original := make([]byte, 3<<20) // more than may be on its way at once
	_, err := rand.Read(original)
	o.Must(err)
	o.Write("hosts/web1/tree/etc/one", string(original))
	o.apply(0, "web1", "--brief")
	backup := o.want(0, "web1", "state", "backup", "-").Stdout
	harness.Says(t, o.want(1, three, "state", "backup", "-").Stderr, "it works on one host")
	o.Must(os.RemoveAll(o.Dir + "/hosts/web1/state"))

	restore := o.on("web1", "state", "restore", "-")
	restore.Stdin = strings.NewReader(backup)
	a := o.Finish(restore)
	harness.Says(t, a.Stdout+a.Stderr, "Restored")
	o.want(0, "web1", "destroy", "--auto-approve", "--brief", "--name", "one")
	if o.Read("hosts/web1/tree/etc/one") != string(original) {
		t.Error("the original did not come back")
	}
}

func TestAScrollThatGolemWritesForAHostLiesHere(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.Write("hosts/web1/tree/etc/debian_version", "12\n")
	o.Write("hosts/web1/main.hcl", oneScroll) // where the login begins
	harness.Says(t, o.want(0, "web1", "new", "site").Stdout, "golem wrote site/main.hcl. Edit it; golem --on web1")
	harness.Says(t, o.Read("repo/site/main.hcl"), `name = "site"`)
	harness.Says(t, o.Read("repo/site/main.hcl"), `apt "curl"`)
	harness.Says(t, o.want(1, "web1", "new", "site").Stderr, "there is a scroll already")
	o.apply(0, "web1", "site")
	harness.Says(t, o.want(1, "web1", "new", "--name", "site").Stderr, `web1: new: golem manages a scroll named "site" on this host already`)

	o.want(0, "web1", "try", "--hcl", "tried", "--", "true")
	harness.Says(t, o.Read("repo/tried/main.hcl"), `/hosts/web1"`)
}

func TestAnUnreadValueGetsAWarningOnOtherHosts(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.files("golem.hosts.hcl", `host "web1" { vars = { wrokers = 8 } }`, "main.hcl", `name = "site"
variable "workers" { default = 1 }
file "/etc/workers" { content = var.workers }
`)
	harness.SaysAll(t, o.apply(0, "web1").Stdout, "golem.hosts.hcl:1", `"wrokers". Did you mean "workers"?`)
	harness.Says(t, o.apply(0, "web1").Stdout, `"wrokers"`)
	harness.Says(t, o.apply(0, "web1", "--json").Stdout, "golem.hosts.hcl:1")
}
