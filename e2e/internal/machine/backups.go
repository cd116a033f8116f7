package machine

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// BackedUp wants a backup of a file that has a text.
func (m *Machine) BackedUp(file, want string) {
	m.T.Helper()
	for _, b := range m.Backups() {
		if b.Path == file && strings.Contains(b.Text, want) {
			return
		}
	}
	m.T.Errorf("no backup of %s has %q:\n%s", file, want, m.Golem(0, "backups", "list").Stdout)
}

// PlanSection returns the lines below a heading of a plan, joined by blanks.
func PlanSection(plan, heading string) string {
	_, rest, found := strings.Cut(plan, "\n"+heading+"\n")
	if !found {
		return ""
	}
	lines, _, _ := strings.Cut(rest, "\n\n")
	return " " + strings.Join(strings.Fields(lines), " ") + " "
}

// KeptData returns the section "Data that stays" of the plan in golem's output.
func KeptData(output string) string {
	plan, _, _ := strings.Cut(output, "\nPlan: ")
	return PlanSection(plan, "Data that stays")
}

// A BackupText is a backup with its content.
type BackupText struct {
	ID   int
	Path string
	Text string
}

// Backups returns all backups. The flags go to golem.
func (m *Machine) Backups(flags ...string) []BackupText {
	m.T.Helper()
	list := struct{ Kept []BackupText }{[]BackupText{}}
	m.Check(json.Unmarshal([]byte(m.Golem(0, append([]string{"backups", "list", "--json"}, flags...)...).Stdout), &list))
	for i, b := range list.Kept {
		list.Kept[i].Text = m.Golem(0, append([]string{"backups", "show", fmt.Sprint(b.ID)}, flags...)...).Stdout
	}
	return list.Kept
}

// BackupOf returns the id of the newest backup of a path.
func (m *Machine) BackupOf(at string) string {
	m.T.Helper()
	list := m.Golem(0, "backups", "list").Stdout
	all := regexp.MustCompile(`(?m)^\s*(\d+) .* `+regexp.QuoteMeta(at)+` `).FindAllStringSubmatch(list, -1)
	if len(all) == 0 {
		m.T.Fatalf("%s is not in the backups:\n%s", at, list)
	}
	return all[len(all)-1][1]
}
