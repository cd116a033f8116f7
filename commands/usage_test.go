package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// mistakes are command lines that fail, each with what golem answers.
var mistakes = []struct{ line, says string }{
	// Commands.
	{`state shwo`, `^golem: state: there is no command "shwo"; did you mean "show"\?$`},
	{`kept lsit`, `did you mean "list"\?`},
	{`PLAN`, `did you mean "plan"\?`},
	{`nosuch --help`, `^golem: there is no command "nosuch"$`},
	{`-h nosuch`, `^golem: there is no command "nosuch"$`},
	{`state lsit --help`, `^golem: state: there is no command "lsit"; did you mean "list"\?$`},
	{`help state lst`, `did you mean "list"\?`},

	// Of two mistakes the first is told.
	{`plna --json`, `did you mean "plan"\?`},
	{`state lsit --nosuch`, `did you mean "list"\?`},
	{`--nosuch plna`, `there is no flag --nosuch$`},
	{`plan --nosuch plna`, `plan: there is no flag --nosuch$`},

	// A revision where a scroll belongs.
	{`rollback web@4`, `^golem: rollback: there is no scroll web@4; to roll back to that revision, write --to web@4$`},

	// Words from terraform.
	{`init`, `^hint: golem needs no init: golem plan is the first step$`},
	{`import`, `^hint: golem adopt KIND ID`},
	{`state rm file:/etc/motd`, `^hint: golem state forget KEY$`},
	{`plan -refresh=false`, `(?s)^golem: plan: there is no flag --refresh$.*^hint: use --no-observe`},
	{`apply -destroy`, `^hint: golem destroy undoes everything$`},

	// Flags and arguments.
	{`plan --targt base`, `^golem: plan: there is no flag --targt; did you mean --target\?$`},
	{`--no-colour plan`, `^golem: there is no flag --no-colour; did you mean --no-color\?$`},
	{`plan --lock-timeout soon`, `^golem: plan: --lock-timeout soon: write a duration, like 30s or 5m$`},
	{`plan --out`, `^golem: plan: --out needs a value$`},
	{`adopt --root tree --out d file /etc/motd`, `--out goes with --scan`},
	{`adopt --root tree --scan --out host.hcl`, `--out takes a directory`},
	{`history x`, `^golem: history: it takes no arguments, but got "x"$`},
	{`version x`, `takes no argument`},
	{`completion tcsh`, `it needs the name of a shell: bash, zsh, fish`},
	{`graph --root tree --format svg s.hcl`, `--format is mermaid or dot, not "svg"`},
	{`new --root tree x.hcl`, `it takes a directory`},
	{`new a b`, ``},
	{`apply --root tree --auto-aprove s.hcl`, `(?s)golem: apply: .*auto-aprove.*^hint: golem apply --help lists what there is$`},
	{`apply --root tree s.hcl other.hcl`, `it takes one scroll, not 2`},
	{`apply --root tree --json s.hcl`, `--json cannot ask for approval; add --auto-approve`},
	{`plan --root missing s.hcl`, `missing`},

	// Kinds, in commands and in scrolls; attributes.
	{`explain lien`, `(?s)there is no topic "lien".*^hint: nearest: line; golem explain lists all topics$`},
	{`explain polcy`, `^hint: nearest: policy;`},
	{`adopt --root tree --name web flie /etc/motd`, `(?s)^golem: adopt: there is no kind "flie"$.*^hint: did you mean file\?`},
	{`adopt --root tree --name web nokind x`, `there is no kind "nokind"`},
	{`validate --root tree bad.hcl`, `(?s)Did you mean "file"\?.*Did you mean "content"\?`},

	// What cannot be adopted, or not so.
	{`adopt --root tree --name web file etc`, `adopt file etc: `},
	{`adopt --root tree --name web line /etc/motd`, `name it with its file, like /etc/hosts:10.0.0.5 db`},
	{`adopt --root tree --name web process backup`, `(?s)adopt process backup: golem creates the unit of a process.*existing unit as a service, and its text as a file`},
	{`adopt --root tree --name web archive /opt/tool`, `Declare the archive with its source`},
	{`adopt --root tree --name web command init`, `Write creates, unless or onlyif`},
	{`adopt --root tree --print-only user root`, `adopt user root: that needs a host that runs, and this is a file tree`},
	{`adopt --root tree --print-only container web`, `adopt container web: that needs a host that runs`},
	{`adopt --root tree --scan`, `needs a Debian host`},

	// Keys.
	{`state show --root tree file:/etc/mod`, `(?s)^golem: show file:/etc/mod: golem manages no such key$.*^hint: did you mean file:/etc/motd\?`},
	{`state forget --root tree file:/etc/mod`, `^hint: did you mean file:/etc/motd\?`},
	{`state show --root tree /etc/motd`, `^hint: did you mean file:/etc/motd\?`},
	{`plan --root tree --target /etc/motd s.hcl`, `^hint: did you mean file:/etc/motd\?`},
	{`state move --root tree fille:/etc/motd base`, `^hint: did you mean file:/etc/motd\?`},
	{`plan --root tree --target file:/etc/mod s.hcl`, `^hint: did you mean file:/etc/motd\?`},

	{`state show --root tree file:/etc/no.conf`, `show file:/etc/no.conf: golem manages no such key`},
	{`state show --root tree`, ``},
	{`state move --root tree file:/etc/nothing extra`, `^golem: move file:/etc/nothing: golem manages no such key$`},

	// What names nothing, or everything. A comma is part of a key.
	{`apply --root tree --auto-approve --target nothing s.hcl`, `(?s)^golem: --target "nothing": there is no such key or leaf$.*^hint: name a key `},
	{`plan --root tree --exclude file:/etc/[ s.hcl`, `it is not a pattern`},
	{`plan --root tree --target base --exclude base s.hcl`, `^golem: --target and --exclude: together they leave out everything$`},
	{`plan --root tree --target base,web s.hcl`, `"base,web"`},

	// Leaves, revisions, scrolls, kept files.
	{`plan --root tree --target bsae s.hcl`, `^hint: did you mean base\?`},
	{`show --root tree 9`, `^hint: the newest is web@1; golem history lists`},
	{`show --root tree wbe@1`, `(?s)^golem: show: there is no scroll named "wbe" here$.*^hint: did you mean web\?`},
	{`show --root tree nothing.plan`, `is neither a revision nor a plan file`},
	{`rollback --root tree --to 9`, `^hint: golem history lists the revisions there are$`},
	{`rollback --root tree --to 99`, `^golem: roll back web: there is no revision 99$`},
	{`rollback --root tree --to 0`, `is not a revision`},
	{`rollback --root tree --to yesterday`, `is not a revision: write a number, or NAME@NUMBER$`},
	{`rollback --root tree --to other@1`, `^golem: rollback: nothing was ever applied under the name "other" here$`},
	{`show --root tree web@9`, `there is no revision 9`},
	{`show --root tree web@two`, `"two" is neither a revision`},
	{`show --root tree 1 2 1`, `^golem: show: it takes one revision, or two to compare, not 3$`},
	{`show --root tree --against 1 1 2`, `^golem: show: use either two revisions or --against, not both$`},
	{`show --root tree --against 9 1`, `there is no such revision of web$`},
	{`history --root tree --name nobody`, `^golem: list revisions: there is no scroll named "nobody" here$`},
	{`history --root tree --name wbe`, `^hint: did you mean web\?`},
	{`state list --root tree --name wbe`, `^hint: did you mean web\?`},
	{`state rename --root tree wbe x`, `^hint: did you mean web\?`},
	{`state rename --root tree net other`, `^golem: rename "net" to "other": there is no scroll named "net" here$`},
	{`state rename --root tree web web`, `there is a scroll of that name already`},
	{`state rename --root tree web n@1`, `"n@1" is not a name\.`},
	{`state rename --root tree web`, `^hint: golem state rename --help`},
	{`destroy --root tree --name wbe --auto-approve`, `^hint: did you mean web\?`},
	{`kept show --root tree 9`, `^hint: golem backups list shows them$`},
	{`kept show --root tree 7`, `find backup 7: there is none`},
	{`kept restore --root tree seven`, `it is not a number`},
	{`backups delete --root tree`, `it needs IDs, or --all; golem backups list shows them`},

	// The journal.
	{`state export --root tree something`, `it takes no argument`},
	{`state prune --root tree`, `says how much history to keep, like 90d$`},
	{`state prune --root tree --keep soon`, `is no time, like 90d or 720h$`},
	{`state prune --root tree --keep -1h`, ``},
}

// Whoever mistypes is told what was most likely meant, or where it is listed. Nothing is applied.
func TestATypoOnTheCommandLineGetsASuggestion(t *testing.T) {
	t.Setenv("GOLEM_STATE", "")
	t.Chdir(t.TempDir())
	for path, text := range map[string]string{
		"s.hcl":           "name = \"web\"\nscroll \"base\" {\n  file \"/etc/motd\" { content = \"hello\" }\n}\n",
		"bad.hcl":         "name = \"web\"\nfile \"/etc/motd\" { contnet = \"hello\" }\nflie \"/etc/issue\" { content = \"hello\" }\n",
		"tree/etc/passwd": "root:x:0:0::/root:/bin/sh\n",
		"tree/etc/group":  "root:x:0:\n",
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if code, stdout, stderr := runGolem(t, "apply", "--root", "tree", "--auto-approve", "s.hcl"); code != 0 {
		t.Fatalf("apply: exit %d\n%s%s", code, stdout, stderr)
	}
	for _, m := range mistakes {
		if code, _, stderr := runGolem(t, strings.Fields(m.line)...); code != 1 || !regexp.MustCompile("(?m)"+m.says).MatchString(stderr) {
			t.Errorf("golem %s: exit %d, want 1 and %s:\n%s", m.line, code, m.says, stderr)
		}
	}
}

func TestTheCommandIsFoundAfterGlobalFlags(t *testing.T) {
	for line, want := range map[string]string{
		"plan": "plan", "--root plan apply": "apply", "--root=/x --no-color plan apply": "plan",
		"": "", "--root": "", "--target plan apply": "", "--help plan": "", "-- plan": "", "--no-color complete": "",
	} {
		if got := peekCommandName(strings.Fields(line)); got != want {
			t.Errorf("golem %s: the command is %q, not %q", line, got, want)
		}
	}
}

// runGolem runs golem in this process, and returns its exit code and output.
func runGolem(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var files [2]*os.File
	for i, name := range []string{"stdout", "stderr"} {
		f, err := os.Create(filepath.Join(t.TempDir(), name))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files[i] = f
	}
	code = Main(version, append([]string{"golem"}, args...), os.Stdin, files[0], files[1])
	var texts [2]string
	for i, f := range files {
		text, err := os.ReadFile(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = string(text)
	}
	return code, texts[0], texts[1]
}
