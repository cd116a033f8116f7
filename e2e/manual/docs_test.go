package manual

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
)

var updateDocs = flag.Bool("update-docs", false, "write the plan in docs/output.md and the README's picture anew from what golem prints")

// TestTheOutputPagesPlanIsWhatGolemPrints makes the host that docs/output.md tells of, and plans the page's scroll on it.
func TestTheOutputPagesPlanIsWhatGolemPrints(t *testing.T) {
	const name = "../../docs/output.md"
	page := harness.ReadPage(t, name)
	from, to, err := harness.MarkedBlock(page, "<!-- scroll -->")
	if err != nil {
		t.Fatal(err)
	}
	scroll := page[from:to]
	before, err := os.ReadFile("../testdata/readme/before.hcl")
	if err != nil {
		t.Fatal(err)
	}
	s := harness.NewStage(t)
	s.Write(t, "etc/hosts", "127.0.0.1 localhost\n")
	s.Write(t, "etc/motd", "Welcome to Debian GNU/Linux 12.\n")
	s.Write(t, "etc/aliases", "postmaster: root\n")
	s.Write(t, "srv/.keep", "")
	if err := os.Symlink("/usr/share/zoneinfo/Etc/UTC", filepath.Join(s.Root, "etc/localtime")); err != nil {
		t.Fatal(err)
	}
	s.Declare(t, string(before))
	s.Run(t, 0, "apply", "--auto-approve")
	s.Write(t, "etc/sysctl.d/60-web.conf", "net.core.somaxconn = 128\n")
	s.Declare(t, scroll)
	plan := s.Run(t, 0, "plan").Stdout
	if from, to, err = harness.MarkedBlock(page, "<!-- plan"); err != nil {
		t.Fatal(err)
	}
	if *updateDocs {
		if err := os.WriteFile(name, []byte(page[:from]+plan+page[to:]), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if have := page[from:to]; have != plan {
		t.Errorf("%s shows another plan than golem prints; go test ./e2e/manual -run OutputPage -update-docs writes it anew\nit prints:\n%s\nthe page has:\n%s", name, plan, have)
	}
}

// pages are all Markdown pages of the project.
func pages(t *testing.T) []string {
	t.Helper()
	list := []string{"../../README.md", "../../CHANGELOG.md", "../../CONTRIBUTING.md", "../../SECURITY.md"}
	for _, dir := range []string{"../../docs", "../../examples"} {
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && strings.HasSuffix(path, ".md") {
				list = append(list, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(list) < 15 {
		t.Fatalf("only %d pages: %v", len(list), list)
	}
	return list
}

func TestEveryLinkInThePagesLeadsSomewhere(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#\s]*)(#[^)]*)?\)`)
	for _, page := range pages(t) {
		for _, m := range link.FindAllStringSubmatch(harness.ReadPage(t, page), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			target := page
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", page, err)
			} else if m[2] != "" && !slices.Contains(anchors(harness.ReadPage(t, target)), m[2]) {
				t.Errorf("%s: %s has no heading %s", page, target, m[2])
			}
		}
	}
}

// anchors returns the fragments by which a forge links to a page's headings, like "#exit-codes".
func anchors(page string) []string {
	var all []string
	dropped := regexp.MustCompile(`[^\w -]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		all = append(all, "#"+strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

func TestEveryHCLBlockInThePagesIsFormatted(t *testing.T) {
	fence := regexp.MustCompile("(?ms)^```hcl\n(.*?)^```")
	n, dir := 0, t.TempDir()
	for _, page := range pages(t) {
		for _, m := range fence.FindAllStringSubmatch(harness.ReadPage(t, page), -1) {
			n++
			name := fmt.Sprintf("%d of %s.hcl", n, strings.ReplaceAll(strings.TrimPrefix(page, "../../"), "/", "_"))
			if err := os.WriteFile(filepath.Join(dir, name), []byte(m[1]), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	if a := (harness.Call{}).Golem(t, "fmt", "--check", "--diff", dir); a.Code != 0 {
		t.Errorf("not formatted:\n%s%s", a.Stdout, a.Stderr)
	}
	if n < 3 {
		t.Fatalf("only %d HCL blocks in the pages", n)
	}
}

// helpOf is what a command's --help says; "" for golem's own, in full.
func helpOf(t *testing.T, name string) string {
	t.Helper()
	if said, ok := helps.Load(name); ok {
		return said.(string)
	}
	args := append(strings.Fields(name), "--help")
	if name == "" {
		args = []string{"help", "--all"}
	}
	said := harness.Call{}.Must(t, 0, args...).Stdout
	helps.Store(name, said)
	return said
}

var helps sync.Map // by command: each is asked once

// commandList matches one list of commands in a help text, with its heading.
var commandList = regexp.MustCompile(`(?m)^[A-Z ]*COMMANDS[A-Z ]*:\n(.+\n)+`)

// commands are all of golem's commands, by what --help lists.
func commands(t *testing.T) []string {
	t.Helper()
	listed := regexp.MustCompile(`(?m)^   ([a-z]+)  `)
	var all []string
	var walk func(prefix string)
	walk = func(prefix string) {
		lists := strings.Join(commandList.FindAllString(helpOf(t, prefix), -1), "")
		for _, m := range listed.FindAllStringSubmatch(lists, -1) {
			name := strings.TrimSpace(prefix + " " + m[1])
			all = append(all, name)
			walk(name)
		}
	}
	walk("")
	if len(all) < 15 {
		t.Fatalf("only %d commands: %v", len(all), all)
	}
	return all
}

var flagName = regexp.MustCompile(`--[a-z][a-z-]+`)

// reference returns the text of the pages that describe the commands and their flags.
func reference(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, name := range []string{
		"commands.md",
		"adopt.md",
		"journal.md",
		"plan-files.md",
		"try.md",
	} {
		all.WriteString(harness.ReadPage(t, "../../docs/"+name))
	}
	return all.String()
}

func TestCommandsPageHasEveryCommandAndFlagAndNoOther(t *testing.T) {
	page := regexp.MustCompile(`\]\([^)]*\)`).ReplaceAllString(reference(t), "]") // anchors look like flags
	known := map[string]bool{}
	for _, name := range append(commands(t), "") {
		for _, f := range flagName.FindAllString(helpOf(t, name), -1) {
			known[f] = true
		}
		if name != "" && !strings.Contains(page, "`golem "+name) {
			t.Errorf("the reference does not have golem %s", name)
		}
	}
	for f := range known {
		if !strings.Contains(page, "`"+f) {
			t.Errorf("the reference does not have %s", f)
		}
	}
	for _, f := range flagName.FindAllString(page, -1) {
		if !known[f] {
			t.Errorf("the reference has %s, which no command takes", f)
		}
	}
	for _, m := range regexp.MustCompile("`golem ([a-z]+(?: [a-z]+)?)").FindAllStringSubmatch(page, -1) {
		name := m[1]
		if first, _, _ := strings.Cut(name, " "); first != "state" && first != "backups" {
			name = first
		}
		if !slices.Contains(commands(t), name) {
			t.Errorf("the reference has golem %s, which is no command", name)
		}
	}
}

// The page lists functions between two markers, each in backquotes.
func TestEveryFunctionOnTheLanguagePageIsThere(t *testing.T) {
	page := harness.ReadPage(t, "../../docs/language.md")
	_, list, ok := strings.Cut(page, "<!-- functions -->")
	list, _, ok2 := strings.Cut(list, "<!-- /functions -->")
	names := regexp.MustCompile("`([a-z0-9]+)`").FindAllStringSubmatch(list, -1)
	if !ok || !ok2 || len(names) < 50 {
		t.Fatalf("docs/language.md lists %d functions", len(names))
	}
	// A few at a time: golem shows the first hundred mistakes and counts the rest.
	for part := range slices.Chunk(names, 50) {
		said := callEach(t, append([][]string{{"", "nosuchfunction"}}, part...))
		for _, m := range part {
			if strings.Contains(said, fmt.Sprintf("no function named %q", m[1])) {
				t.Errorf("docs/language.md has the function %s, which golem does not know", m[1])
			}
		}
		if !strings.Contains(said, `no function named "nosuchfunction"`) {
			t.Errorf("an unknown function is not told in the words this test looks for:\n%s", said)
		}
	}
	for _, name := range harness.FunctionsInTheSource(t) {
		if !strings.Contains(list, "`"+name+"`") {
			t.Errorf("docs/language.md does not have the function %s", name)
		}
	}
}

// callEach is what golem says of a scroll that calls each function without arguments,
// on one line.
func callEach(t *testing.T, names [][]string) string {
	t.Helper()
	var scroll strings.Builder
	for i, m := range names {
		fmt.Fprintf(&scroll, "file \"/etc/f%d\" { content = %s() }\n", i, m[1])
	}
	file := filepath.Join(t.TempDir(), "s.hcl")
	if err := os.WriteFile(file, []byte(scroll.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	said := harness.Call{}.Must(t, 1, "validate", file).Stderr
	return strings.Join(strings.Fields(said), " ")
}

// TestEveryYesOfTheTerraformPageHasItsTest: each row of docs/terraform.md says yes, other or
// no; other and no say why, and a yes names an existing test in a comment.
func TestEveryYesOfTheTerraformPageHasItsTest(t *testing.T) {
	tests := testNames(t)
	rows := 0
	for _, line := range strings.Split(harness.ReadPage(t, "../../docs/terraform.md"), "\n") {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| terraform |") {
			continue
		}
		rows++
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		for i := range cells {
			cells[i] = strings.Trim(cells[i], "| ")
		}
		switch {
		case len(cells) < 3:
			t.Errorf("a row with too few cells: %s", line)
		case cells[1] == "yes":
			_, comment, _ := strings.Cut(cells[2], "<!-- ")
			if name := strings.TrimSuffix(comment, " -->"); !tests[name] {
				t.Errorf("%s: there is no test %q", cells[0], name)
			}
		case cells[1] != "other" && cells[1] != "no" || len(cells[2]) < 8:
			t.Errorf("neither yes, nor other or no with a reason: %s", line)
		}
	}
	if rows < 50 {
		t.Errorf("only %d rows", rows)
	}
}

// testNames are those of all tests, and of the scripts as "script NAME".
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	declared := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case strings.HasSuffix(path, "_test.go"):
			for _, m := range declared.FindAllStringSubmatch(harness.ReadPage(t, path), -1) {
				names[m[1]] = true
			}
		case strings.HasSuffix(path, ".txtar"):
			names["script "+strings.TrimSuffix(filepath.Base(path), ".txtar")] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestModulesOfTheLanguagePageLoad writes the page's own example into a directory, with a
// module that the page leaves out, and validates it.
func TestModulesOfTheLanguagePageLoad(t *testing.T) {
	_, page, ok := strings.Cut(harness.ReadPage(t, "../../docs/language.md"), "\n## Modules\n")
	if !ok {
		t.Fatal("docs/language.md has no section about modules")
	}
	blocks := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllStringSubmatch(page, 2)
	if len(blocks) != 2 {
		t.Fatalf("the section has %d blocks", len(blocks))
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"main.hcl": blocks[0][1], "modules/db/main.hcl": blocks[1][1],
		"modules/web/main.hcl": "variable \"port\" {}\nvariable \"database\" {}\nfile \"conf\" {\n  path = \"/etc/web-${var.port}\"\n  content = var.database\n}\n",
	} {
		path := filepath.Join(dir, "page", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	s := harness.NewStage(t)
	out := harness.Call{}.Must(t, 0, "plan", "--root", s.Root, filepath.Join(dir, "page")).Stdout
	if !strings.Contains(out, "web[\"b\"]") || !strings.Contains(out, "127.0.0.1:5432") {
		t.Errorf("golem plan says\n%s", out)
	}
}

func TestCommandsPageHasEveryExitCode(t *testing.T) {
	page := harness.ReadPage(t, "../../docs/commands.md")
	for _, code := range []string{"0", "1", "2", "3", "4", "5", "130"} {
		if !strings.Contains(page, "\n| "+code+" |") {
			t.Errorf("docs/commands.md's table has no exit code %s", code)
		}
	}
}
