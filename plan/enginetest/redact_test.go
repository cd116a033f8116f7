package enginetest

import (
	"errors"
	"strings"
	"testing"

	"golem/plan"
	"golem/state"
)

const (
	password       = "hunter2-secret"
	secretContent  = `content = sensitive("` + password + `")`
	secretLine     = `line = sensitive("` + password + `")`
	quotesPassword = "it is " + password
)

// hides fails if a text has the password, or lacks the words around it.
func hides(t *testing.T, what, text string) {
	t.Helper()
	if strings.Contains(text, "hunter2") || !strings.Contains(text, "it is ") {
		t.Errorf("%s is\n%s", what, text)
	}
}

func TestASecretStaysHiddenAfterItLeftTheScroll(t *testing.T) {
	h := newTree(t)
	h.apply(block("file", "/x", secretContent))
	p := h.plan(file("/y", quotesPassword))
	hides(t, "the plan", printed(t, plan.Style{Verbose: true}, p.Text))
	hides(t, "a message", p.Redact(quotesPassword))
	p.Lack(map[string]error{"a": errors.New(quotesPassword)})
	hides(t, "the reason of an unplanned leaf", p.Unplanned[0].Reason)
}

func TestNoViewOfTheJournalShowsASecret(t *testing.T) {
	h := newTree(t)
	scroll := block("file", "/x", secretContent) + file("/y", quotesPassword)
	h.apply(file("/y", "1"))
	h.apply(scroll)
	h.write("/x", "edited "+password)
	h.apply(scroll)

	export, err := plan.MakeExport(h.read())
	h.must(err)
	var text strings.Builder
	h.must(plan.WriteJSON(&text, export))
	hides(t, "the export", text.String())
	if len(export.Kept) != 1 || !export.Kept[0].Sensitive || export.Kept[0].Size != 0 || export.Kept[0].SHA256 != "" {
		t.Errorf("the backup of a secret file is %+v", export.Kept)
	}

	key, err := plan.ShowKey(h.snapshot(), "file:/y")
	h.must(err)
	hides(t, "a key", printed(t, plan.Style{}, key.Text))

	old := h.revision(1, scroll) // an older golem journaled failures as they were
	old.Leaves = []state.LeafOutcome{{Outcome: "rolled_back", Failures: []string{quotesPassword}}}
	hides(t, "a failure in the list", plan.Revisions([]*state.Revision{old}, nil)[0].Leaves[0].Failures[0])
	hides(t, "a revision", printed(t, plan.Style{}, plan.ShowRevision(old, nil, nil).Text))
}

func TestSensitiveDataIsHiddenInThePlanAndInMessages(t *testing.T) {
	h := newTree(t)
	h.write("/d", password)
	p := h.plan("data \"file\" \"d\" {\npath = \"/d\"\nsensitive = true\n}\n" + file("/y", "it is public"))
	hides(t, "a message", p.Redact(quotesPassword))
	var text strings.Builder
	h.must(errors.Join(p.JSON(&text), p.Text(plan.NewPrinter(&text, plan.Style{}))))
	hides(t, "the plan", text.String())
}
