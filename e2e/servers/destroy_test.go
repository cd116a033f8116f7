package servers

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A job is a scroll that installs and configures a server. A server of the table also gets its file and its service.
type job struct {
	name     string // of the package
	glyphs   string // between the package and the server's file
	use      string // a shell script that runs before the destroy
	keptHome string
	goneHome string
}

//nolint:misspell // mosquitto is a package
var jobs = []job{
	{name: "apache2", glyphs: `apt "libapache2-mod-php" {}
file "/srv/new/index.html" { content = "new\n" }
entry "memory_limit" {
  path  = "/etc/php/PHP_VERSION/apache2/php.ini"
  key   = "PHP.memory_limit"
  value = "256M"
}`},
	{name: "bind9", glyphs: `file "/etc/bind/db.new" { content = "$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\n" }`},
	{name: "fail2ban"},
	{name: "caddy", glyphs: `file "/srv/new/index.html" { content = "new\n" }`},
	{name: "mosquitto", glyphs: `file "/etc/mosquitto/new.passwd" { content = "" }`},
	{
		name: "dovecot-imapd", glyphs: `user "inbox" {}`,
		use: "runuser -u inbox -- sh -c 'mkdir /home/inbox/mail; echo hello >/home/inbox/mail/saved'", keptHome: "/home/inbox",
	},
	{name: "unbound"},
	{name: "redis-server", use: "redis-cli set a 1; redis-cli save"},
	{name: "vsftpd", glyphs: `user "upload" {}`, goneHome: "/home/upload"},
	{name: "ufw", glyphs: `entry "LOGLEVEL" {
  path   = "/etc/ufw/ufw.conf"
  format = "env"
  key    = "LOGLEVEL"
  value  = "medium"
}`},
}

func (j job) scroll() string {
	php := map[string]string{"bullseye": "7.4", "bookworm": "8.2", "trixie": "8.4"}[machine.Suite]
	text := fmt.Sprintf("apt %q {}\n%s\n", j.name, strings.ReplaceAll(j.glyphs, "PHP_VERSION", php))
	if at := slices.IndexFunc(servers, func(s server) bool { return s.name == j.name }); at >= 0 {
		text += servers[at].glyphs(servers[at].text, true)
	}
	return text
}

func TestTheDestroyOfTenServersHasAShortAndTruePlan(t *testing.T) {
	steady.Servers.Only(t, "it installs and removes ten servers")
	names := []string{"libapache2-mod-php"}
	for _, j := range jobs {
		names = append(names, j.name)
	}
	var mu sync.Mutex
	var lengths []int
	t.Cleanup(func() { // after the parallel subtests
		slices.Sort(lengths)
		if n := len(lengths); n > 0 {
			median := float64(lengths[(n-1)/2]+lengths[n/2]) / 2
			t.Logf("lines at 80 columns, with blank ones and without diffs: %v, median %v", lengths, median)
			if median > 25 {
				t.Error("want a median of at most 25")
			}
		}
	})
	for _, j := range jobs {
		t.Run(j.name, func(t *testing.T) {
			t.Parallel()
			length := j.applyAndDestroy(machine.HostWithArchive(t, names))
			mu.Lock()
			defer mu.Unlock()
			lengths = append(lengths, length)
		})
	}
}

// promises are the parts of a plan's JSON that its text and its run are compared with.
type promises struct {
	Units   map[string][]struct{ Unit string }
	Backups []struct{ Path string }
}

// planAt80Columns returns the lines of a plan on a terminal, without its diffs. It fails if one is too wide.
func planAt80Columns(m *machine.Machine, flags ...string) (lines []string, p promises) {
	m.Check(json.Unmarshal([]byte(m.Plan(append(flags, "--json")...)), &p))
	command := "stty cols 80 rows 24; golem plan --no-color " + strings.Join(flags, " ") + " " + machine.Site
	text := strings.ReplaceAll(m.Must("script", "--quiet", "--return", "--command", command, "/dev/null"), "\r", "")
	isDiff := regexp.MustCompile(`^      [-+ @\\…]`).MatchString
	all := strings.Split(strings.TrimSpace(text), "\n")
	for i, line := range all {
		// Only a heading follows a blank line outside of a diff.
		isBlankOfDiff := line == "" && (all[i+1] == "" || all[i+1][0] == ' ')
		if isDiff(line) || isBlankOfDiff {
			continue
		}
		lines = append(lines, line)
		if utf8.RuneCountInString(line) > 80 {
			m.T.Errorf("too wide: %s", line)
		}
	}
	m.T.Log("\n" + strings.Join(lines, "\n"))
	return lines, p
}

func installedPackages(m *machine.Machine) []string {
	return strings.Fields(m.Sh(`dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p'`))
}

func runningServices(m *machine.Machine) []string {
	return strings.Fields(m.Sh("systemctl list-units --type=service --state=running --plain --no-legend | cut -d' ' -f1"))
}

// applyAndDestroy compares the destroy with its plan, and returns the plan's length.
func (j job) applyAndDestroy(m *machine.Machine) int {
	m.Sh("touch /var/log/auth.log") // fail2ban reads it
	m.Declare(j.scroll())
	planAt80Columns(m)
	m.Apply()
	m.Sh(j.use)
	lines, p := planAt80Columns(m, "--destroy")
	before := slices.Concat(installedPackages(m), runningServices(m))
	plan, report, _ := strings.Cut(m.Destroy().Stdout, "\nPlan: ")
	m.T.Log(report)

	names := harness.Without(before, slices.Concat(installedPackages(m), runningServices(m)))
	if !slices.Contains(names, j.name) {
		m.T.Errorf("%s is still installed", j.name)
	}
	for _, u := range slices.Concat(p.Units["stop"], p.Units["restore"], p.Units["forget"]) {
		names = append(names, u.Unit)
	}
	words := regexp.MustCompile(`[\s,;:]+`).Split(strings.Join(lines, " "), -1)
	for _, name := range names {
		if !slices.Contains(words, name) {
			m.T.Errorf("the plan does not name %s", name)
		}
	}
	for _, b := range p.Backups {
		m.BackupOf(b.Path)
	}
	for _, data := range regexp.MustCompile(`(/\S+) \(`).FindAllStringSubmatch(machine.KeptData(plan), -1) {
		if !m.Exists(data[1]) || !strings.Contains(report, data[0]) {
			m.T.Errorf("%s is gone, or the report does not name it", data[1])
		}
	}
	j.checkHomes(m, plan)
	return len(lines)
}

func (j job) checkHomes(m *machine.Machine, plan string) {
	homeOf := func(verb string) string {
		if found := regexp.MustCompile(`user:\w+ +` + verb + ` .*?its home (/home/\w+)`).FindStringSubmatch(plan); found != nil {
			return found[1]
		}
		return ""
	}
	if kept, gone := homeOf("close"), homeOf("remove"); kept != j.keptHome || gone != j.goneHome {
		m.T.Errorf("the plan keeps the home %q and removes %q, want %q and %q", kept, gone, j.keptHome, j.goneHome)
	}
	if homes := strings.TrimSpace(m.Sh("find /home -mindepth 1 -maxdepth 1")); homes != j.keptHome {
		m.T.Errorf("the host has the homes %q, want %q", homes, j.keptHome)
	}
}
