package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// TestHelpFitsATerminal: the help of every command is at most 80 columns wide.
func TestHelpFitsATerminal(t *testing.T) {
	for _, name := range append(commands(t), "") {
		for line := range strings.Lines(helpOf(t, name)) {
			if n := utf8.RuneCountInString(strings.TrimRight(line, "\n")); n > 80 {
				t.Errorf("golem %s --help has a line of %d columns: %s", name, n, line)
			}
		}
	}
}

func TestHelpSaysWhatAScrollIsAndListsTheDailyCommandsFirst(t *testing.T) {
	harness.SaysAll(t, helpOf(t, ""), "A scroll is an HCL file", "golem --on ", "golem adopt --scan")
	lists := commandList.FindAllString(helpOf(t, ""), -1)
	if len(lists) < 2 {
		t.Fatalf("the commands are not grouped:\n%s", helpOf(t, ""))
	}
	harness.SaysAll(t, lists[0], "DAILY COMMANDS: plan show", "apply change", "status show", "rollback roll")
	harness.SaysAll(t, lists[len(lists)-1], "OTHER COMMANDS: schema", "version say")
}

func TestTheFirstHelpHasOnlyTheDailyCommandsAndFlags(t *testing.T) {
	for _, args := range [][]string{nil, {"--help"}, {"help"}} {
		said := harness.Call{}.Must(t, 0, args...).Stdout
		var names []string
		for _, m := range regexp.MustCompile(`(?m)^   (--[a-z]+|[a-z]+  )`).FindAllStringSubmatch(said, -1) {
			names = append(names, strings.TrimSpace(m[1]))
		}
		const want = "plan apply status rollback upgrade new explain destroy history --on --sudo --var --help"
		if got := strings.Join(names, " "); got != want {
			t.Errorf("golem %v lists %q, want %q", args, got, want)
		}
		harness.Says(t, said, "golem help --all lists all commands and options.")
	}
	harness.SaysAll(t, harness.Call{}.Must(t, 0, "--help", "--all").Stdout, "OTHER COMMANDS:", "--lock-timeout")
	harness.Says(t, harness.Call{}.Must(t, 0, "complete", "--", "help", "--a").Stdout, "--all")
	harness.Says(t, harness.Call{}.Must(t, 0, "complete", "--", "gr").Stdout, "graph")
}

var flagList = regexp.MustCompile(`(?m)^([A-Z ]*OPTIONS[A-Z ]*):\n((?:.+\n)+)`)

func TestHelpShowsAFewDailyFlagsFirstAndGroupsTheRestByPurpose(t *testing.T) {
	for _, name := range append(commands(t), "") {
		lists := flagList.FindAllStringSubmatch(helpOf(t, name), -1)
		if len(lists) < 3 || !strings.HasSuffix(lists[0][1], "OPTIONS") {
			t.Fatalf("the flags are not grouped:\n%s", helpOf(t, name))
		}
		for _, list := range lists {
			if n := strings.Count(list[2], "\n"); n > 10 {
				t.Errorf("golem %s --help has %d flags under %s", name, n, list[1])
			}
			if list[1] == "OTHER OPTIONS" {
				t.Errorf("add these flags of golem %s to flagPurposes in commands/help:\n%s", name, list[2])
			}
		}
	}
	harness.SaysAll(t, flagList.FindString(helpOf(t, "apply")), "OPTIONS: --auto-approve", "--target", "--on HOST")
}

func TestTheHelpOfEachKindOfBackupNamesTheOtherTwo(t *testing.T) {
	harness.SaysAll(t, helpOf(t, "backups"), "golem restic", "golem state backup")
	harness.SaysAll(t, helpOf(t, "restic"), "golem backups", "golem state backup")
	harness.SaysAll(t, helpOf(t, "state backup"), "golem restic", "golem backups")
}

// helpExamples are the lines that a command's help shows.
func helpExamples(t *testing.T, name string) []string {
	t.Helper()
	_, section, _ := strings.Cut(helpOf(t, name), "EXAMPLES:\n")
	section, _, _ = strings.Cut(section, "\n\n")
	var lines []string
	for _, line := range strings.Split(section, "\n") {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		t.Errorf("golem %s --help has no example", name)
	}
	return lines
}

// needsSystemd are examples of what only a live host can do.
func needsSystemd(line string) bool {
	live := []string{"--confirm-within", "--unconfirmed", "--scan", "--on ", "check --host", "golem try -- ", "golem try --user", "golem try --live", "golem upgrade", "golem restic", "golem test"}
	return slices.ContainsFunc(live, func(flag string) bool { return strings.Contains(line, flag) })
}

const exampleScroll = `name = "web"

variable "port" {
  type    = number
  default = 8080
}

scroll "base" {
  file "/etc/motd" {
    content = "hello, port ${var.port}\n"
  }
  line "db" {
    path = "/etc/hosts"
    line = "10.0.0.5 db"
  }
}

scroll "nginx" {
  file "/etc/nginx/nginx.conf" {
    content = "listen ${var.port};\n"
  }
  link "/etc/nginx/on" {
    target = "/etc/nginx/nginx.conf"
  }
}
`

const exampleInventory = `host "db1" { address = "db1.example" }
host "web1" {
  address = "web1.example"
  groups  = ["web"]
}
host "web2" { groups = ["web"] }
`

// TestEveryExampleOfEveryHelpRuns runs each line as it stands, where web@2 is in force and an
// edit by hand was displaced. "yes" is said beforehand, and what goes to a path of the host goes
// to one of the test's.
func TestEveryExampleOfEveryHelpRuns(t *testing.T) {
	t.Parallel()
	r := exampleRunner(t)
	fresh := r.kept(t)
	ran := 0
	for _, name := range append(commands(t), "") {
		lines := helpExamples(t, name)
		ran += len(lines)
		t.Run("golem "+name, func(t *testing.T) {
			for i, line := range lines {
				if i == 0 || slices.Contains([]string{"apply", "destroy"}, name) {
					fresh(t) // what the line before it did is not undone
				}
				if name == "hosts" {
					r.write(t, "golem.hosts.hcl", exampleInventory, 0o644)
				}
				if strings.HasPrefix(name, "vars") {
					steady.NeedPrograms(t, "age", "age-keygen", "git")
					line = encryptsVariables + line
				}
				if !needsSystemd(line) {
					r.sh(t, strings.NewReplacer("> /", "> "+r.dir+"/host/", "~/", r.dir+"/host/root/").Replace(line))
				}
			}
		})
	}
	if ran < 40 {
		t.Errorf("only %d examples", ran)
	}
}

// encryptsVariables prepares a key, an editor, a repository and an encrypted file for the examples of golem vars.
const encryptsVariables = `git init -q; rm -f key.txt; age-keygen -o key.txt 2>/dev/null; age-keygen -y key.txt >recipients.txt
echo 'port = 1' | age -R recipients.txt -o secrets.auto.vars.hcl; export GOLEM_IDENTITY=key.txt VISUAL='sed -i s/1/2/'
`

// exampleRunner is a place where the examples make sense.
func exampleRunner(t *testing.T) *runner {
	t.Helper()
	r := newRunner(t)
	bin := harness.ReadPage(t, filepath.Join(r.dir, "bin/golem"))
	approved := strings.Replace(bin, "exec", "case \"$1\" in apply|destroy|rollback) set -- \"$@\" --auto-approve;; esac\nexec", 1)
	r.write(t, "bin/golem", approved, 0o755)
	for _, dir := range []string{"etc/bash_completion.d", "usr/local/share/zsh/site-functions", "root/.config/fish/completions"} {
		if err := os.MkdirAll(filepath.Join(r.dir, "host", dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for path, text := range map[string]string{
		"web.hcl": exampleScroll, "expressions": "var.port + 1\n", "tree/etc/hosts": "127.0.0.1 localhost\n",
		"tree/etc/passwd": "root:x:0:0:root:/root:/bin/sh\n", "tree/etc/group": "root:x:0:\n", "tree/etc/issue": "Debian\n", "tree/root/.keep": "",
	} {
		r.write(t, path, text, 0o644)
	}
	r.sh(t, "golem apply web.hcl >apply.txt")
	r.write(t, "tree/etc/motd", "by hand\n", 0o644)
	r.sh(t, "golem apply --var port=80 web.hcl >apply.txt; golem plan --out web.plan web.hcl >plan.txt")
	return r
}

// TestExplainIsWrappedAtATerminal reads every kind's page at 80 columns: no word is cut but in
// code and addresses, and every argument is there.
func TestExplainIsWrappedAtATerminal(t *testing.T) {
	t.Parallel()
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	pages, err := filepath.Glob("../../docs/kinds/*.md")
	if err != nil || len(pages) < 16 {
		t.Fatal(err, pages)
	}
	argument := regexp.MustCompile("(?m)^\\| (`[a-z_0-9]+`) \\|")
	for _, page := range append(pages, "") {
		kind := strings.TrimSuffix(filepath.Base(page), ".md")
		term := harness.NewTerminal(t, 80)
		cmd := exec.Command(bin, "explain", kind)
		if page == "" {
			cmd.Args = cmd.Args[:2]
		}
		cmd.Stdout, cmd.Stderr = term.Tty, term.Tty
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
		shown, fenced := term.Ended(), false
		for _, line := range strings.Split(shown, "\n") {
			if fenced = fenced != strings.HasPrefix(line, "```"); !fenced && utf8.RuneCountInString(line) > 80 {
				t.Errorf("golem explain %s has a line of %d columns: %s", kind, utf8.RuneCountInString(line), line)
			}
		}
		if page == "" {
			continue
		}
		for _, m := range argument.FindAllStringSubmatch(harness.ReadPage(t, page), -1) {
			if !strings.Contains(shown, "\n"+m[1]+": ") {
				t.Errorf("golem explain %s does not show %s", kind, m[1])
			}
		}
	}
}
