package help

import (
	"io/fs"
	"path"
	"strings"
	"testing"

	"golem/docs"
	"golem/scrolls"
)

// TestEveryTopicLeadsToItsPlaceInTheManual fails for a renamed heading, and for a topic that shares its word with a kind or a function.
func TestEveryTopicLeadsToItsPlaceInTheManual(t *testing.T) {
	for word, topic := range topics() {
		text, err := Explain(word)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(text, "# "+topic.title) || strings.Count(text, "\n") < 10 || strings.Contains(text, "<!--") {
			t.Errorf("golem explain %s says\n%s", word, text)
		}
		if whole := topics()[topic.page]; topic.isSection && (whole.page != topic.page || whole.isSection) {
			t.Errorf("golem explain %s does not print the page of %s", topic.page, word)
		}
		if scrolls.ExplainFunction(word) != "" {
			t.Errorf("the topic %s hides a function", word)
		}
	}
}

func TestExplainCoversFleetTerms(t *testing.T) {
	for word, want := range map[string]string{
		"reboot": "--reboot", "upgrade": "golem upgrade", "firewall": "golem add firewall", "certificate": "golem add certificate", "hosts": "`host.groups`",
		"serial": "--batch", "run_once": "when = host.name", "delegate_to": "`before` and `after`",
		"drain": "GOLEM_HOST", "scan": "--scan --out", "rollback": "golem rollback", "notify": "reload_on",
		"backup": "golem add restic", "restore": "take_over",
	} {
		if text, err := Explain(word); err != nil || !strings.Contains(text, want) {
			t.Errorf("golem explain %s lacks %q: %v\n%s", word, want, err, text)
		}
	}
}

func TestTheOldNameOfAMovedTopicLeadsToItsRules(t *testing.T) {
	for oldName, rule := range map[string]string{
		"fleet": "ansible_become_password", "inventory": "Within one block, the files override", "drain": "runs the `before` commands of all",
		"failed-rollouts": "The journal cannot record the drain", "rollback": "inode flags", "running": "If the update was interrupted",
		"notifications": "`failed_units`", "status": "`missed a rollback`", "pause": "survives a reboot", "on_worse": "`ca-bundle`",
		"upgrade": "policy-rc.d", "reboot": "`not_checked`", "scan": "`node_modules`", "vault": "XDG_RUNTIME_DIR",
		"backup": "MyISAM", "restore": "logical replication", "troubleshooting": "golem.env",
		"apt": "in four steps", "command": "A private key is never a cache", "service": "An open leaf ends",
	} {
		text, err := Explain(oldName)
		if err != nil {
			t.Fatal(err)
		}
		_, pointers, _ := strings.Cut(text, "\nMore: golem explain ")
		pointers, _, _ = strings.Cut(pointers, "\n")
		for name := range strings.SplitSeq(pointers, ", golem explain ") {
			more, err := Explain(name)
			if err != nil || more == "" {
				t.Errorf("golem explain %s points to %q, which explains nothing: %v", oldName, name, err)
			}
			text += more
		}
		if !strings.Contains(strings.Join(strings.Fields(text), " "), rule) {
			t.Errorf("golem explain %s does not lead to %q", oldName, rule)
		}
	}
}

func TestEveryPageOfRulesIsATopic(t *testing.T) {
	files, err := fs.Glob(docs.Files, "reference/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("no pages of rules: %v", err)
	}
	for _, file := range files {
		if page := strings.TrimSuffix(file, ".md"); topics()[path.Base(page)].page != page {
			t.Errorf("golem explain %s does not print docs/%s", path.Base(page), file)
		}
	}
}
