package cli

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// secretHolders are blocks that keep a secret in different ways. Three of them share one file, and one makes a large blob.
var secretHolders = []string{
	`file "/etc/token" { content = "${sensitive(%q)}\n" }`,
	"file \"/etc/whole\" {\ncontent = %q\nsensitive = true\n}",
	`file "/etc/large" { content = format("%%s%%2000000s", sensitive(%q), "") }`,
	"line \"a\" {\npath = \"/etc/shared\"\nmatch = \"^a=\"\nline = \"a=${sensitive(%q)}\"\n}",
	"line \"b\" {\npath = \"/etc/shared\"\nmatch = \"^b=\"\nline = \"b=${sensitive(%q)}\"\n}",
	"region \"c\" {\npath = \"/etc/shared\"\ncontent = sensitive(%q)\n}",
	"entry \"d\" {\npath = \"/etc/app.json\"\nkey = \"auth.password\"\nvalue = sensitive(%q)\n}",
}

// A secretHistory applies random versions of a scroll. Each secret that it makes is unique.
type secretHistory struct {
	*harness.Box
	random  *rand.Rand
	current map[int]string // by index in secretHolders
	made    []string
}

// applyNext gives some blocks a new secret, removes others, and applies the scroll.
func (h *secretHistory) applyNext() {
	scroll := fmt.Sprintf("file \"/etc/version\" { content = \"%d\" }\n", h.random.Int())
	for i, block := range secretHolders {
		switch h.random.IntN(5) {
		case 0, 1:
			h.current[i] = fmt.Sprintf("secret-%03d-value", len(h.made))
			h.made = append(h.made, h.current[i])
		case 2:
			delete(h.current, i)
		}
		if h.current[i] != "" {
			scroll += fmt.Sprintf(block+"\n", h.current[i])
		}
	}
	h.Declare(scroll)
	h.Apply()
}

// pruneLeavesOnlyCurrentSecrets prunes, and searches the journal's files and the tree.
func (h *secretHistory) pruneLeavesOnlyCurrentSecrets() {
	h.T.Helper()
	h.Want(0, "state", "prune", "--secrets")
	files, err := filepath.Glob(h.Journal + "*")
	h.Must(err)
	found, err := exec.Command("grep", append([]string{"-rhaoE", "secret-[0-9]+-value|original-line", h.Tree}, files...)...).Output()
	h.Must(err)
	for _, secret := range h.made {
		isCurrent := strings.Contains(fmt.Sprint(h.current), secret)
		if isFound := strings.Contains(string(found), secret); isFound != isCurrent {
			h.T.Errorf("%s is in use: %t, and is on the disk: %t", secret, isCurrent, isFound)
		}
	}
	for _, args := range [][]string{{"state", "check"}, {"show", "--name", "web"}, {"state", "export"}} {
		h.Want(0, args...)
	}
}

func TestAPruneOfSecretsLeavesOnlyThoseInUseAndTheUndoExact(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "grep")
	for seed := range uint64(steady.Tries(3, 40)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &secretHistory{Box: harness.NewBox(t), random: steady.Rand(t, seed), current: map[int]string{}}
			h.Write("tree/etc/shared", "original-line\na=original\n")
			h.Write("tree/etc/app.json", `{"auth": {"password": "original"}}`)
			h.Write("tree/etc/token", "original")
			for _, name := range []string{"shared", "app.json", "token"} {
				h.Must(os.Chmod(h.Tree+"/etc/"+name, 0o640))
			}
			found := h.Print()
			for range 2 {
				for range 1 + h.random.IntN(3) {
					h.applyNext()
				}
				h.pruneLeavesOnlyCurrentSecrets()
				h.Want(0, "plan", "--detailed-exitcode", h.Scroll)
			}
			h.Destroy()
			h.Same("after destroy", found)
			clear(h.current)
			h.pruneLeavesOnlyCurrentSecrets()
		})
	}
}
