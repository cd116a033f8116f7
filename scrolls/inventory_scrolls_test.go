package scrolls

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// readInventoryIn writes files, given as names and texts by turns, into a new working directory, and reads its inventory.
func readInventoryIn(t *testing.T, inventory string, files ...string) *Inventory {
	t.Helper()
	t.Chdir(t.TempDir())
	files = append(files, InventoryFile, inventory)
	for i := 0; i < len(files); i += 2 {
		if err := os.MkdirAll(filepath.Dir(files[i]), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(files[i], []byte(files[i+1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	inv, err := ReadInventory(InventoryFile, func(string) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return inv
}

func TestTheListsOfScrollsAddUpAndScrollComesLast(t *testing.T) {
	inv := readInventoryIn(t, `group "all" { scrolls = ["./common"] }
group "web" {
  scroll  = "./web"
  scrolls = ["./proxy", "common/"]
}
group "mail" { scrolls = ["./mail", "./proxy"] }
host "both" {
  groups  = ["mail", "web"]
  scrolls = ["./own"]
}
host "plain" {}
`)
	for host, want := range map[string]string{"both": "common mail proxy own web", "plain": "common"} {
		if got := strings.Join(inv.Member(host).AllScrolls(), " "); got != want {
			t.Errorf("%s has %s, want %s", host, got, want)
		}
	}
}

func TestANoteTellsOfAReplacedScrollAndOfGroupsThatDisagree(t *testing.T) {
	inv := readInventoryIn(t, `group "all" {
  scroll = "./common"
  vars   = { ports = [22] }
}
group "web" {
  scroll = "./app"
  vars   = { ports = [80], zone = "a" }
}
group "mail" { vars = { ports = [25], zone = "a" } }
group "filed" { var_files = ["filed.hcl"] }
host "replaced" { groups = ["web"] }
host "listed" {
  groups  = ["web"]
  scrolls = ["./common"]
}
host "decided" {
  groups = ["web", "mail"]
  scroll = "./own"
  vars   = { ports = [25, 80] }
}
host "torn" {
  groups = ["web", "mail"]
  scroll = "./own"
}
host "byfile" { groups = ["mail", "filed"] }
`, "filed.hcl", "zone = \"b\"\nports = [25]\n")
	for host, want := range map[string]string{
		"replaced": "the scroll app of the group web replaces common of the group all. To get both, name them in scrolls",
		"torn":     "the groups web and mail give the variable ports different values, and that of mail wins",
		"byfile":   "the groups mail and filed give the variable zone different values",
		"listed":   "",
		"decided":  "",
	} {
		notes := inv.Notes(inv.Member(host), true)
		if len(notes) != min(len(want), 1) || !strings.HasPrefix(strings.Join(notes, ""), want) {
			t.Errorf("%s has the notes %q, want %q", host, notes, want)
		}
	}
	if notes := inv.Notes(inv.Member("replaced"), false); len(notes) > 0 {
		t.Errorf("a run of another scroll has the notes %q", notes)
	}
}

func TestAVariableOfTheCommandLineNeedsOnlyOneOfAHostsScrolls(t *testing.T) {
	inv := readInventoryIn(t, "host \"h\" { scrolls = [\"./a\", \"./b\"] }\nhost \"old\" { scroll = \"./a\" }\n",
		"a/main.hcl", `name = "a"`, "b/main.hcl", "name = \"b\"\nvariable \"release\" {}\n", "good.hcl", "release = 1\n", "bad.hcl", "relaese = 1\n")
	for _, c := range []struct {
		host    string
		o       Options
		isValid bool
	}{
		{"h", Options{Vars: []string{"release=1"}}, true},
		{"h", Options{VarFiles: []string{"good.hcl"}}, true},
		{"h", Options{Vars: []string{"relaese=1"}}, false},
		{"h", Options{VarFiles: []string{"bad.hcl"}}, false},
		{"old", Options{Vars: []string{"release=1"}}, false},
	} {
		c.o.Inventory, c.o.Member = inv, inv.Member(c.host)
		if _, err := Load("a", c.o); (err == nil) != c.isValid {
			t.Errorf("%s with %v%v: %v", c.host, c.o.Vars, c.o.VarFiles, err)
		}
	}
}

func TestAScrollsNameIsReadDespiteItsMistakes(t *testing.T) {
	readInventoryIn(t, "", "a/main.hcl", "name = \"written\"\nnonsense \"x\" {}\n", "defaulted/main.hcl", "nonsense \"x\" {}\n",
		"c/main.hcl", "name = \"app-${var.tier}\"\nvariable \"tier\" { default = \"test\" }\n")
	for path, want := range map[string]string{"a": "written", "defaulted": "defaulted", "c": "app-test"} {
		if got, err := ReadName(path, Options{Name: "other"}); got != want || err != nil {
			t.Errorf("%s is named %q, %v; want %s", path, got, err, want)
		}
	}
}
