package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	indexRow   = regexp.MustCompile(`(?m)^\| \[\d{4}\]\((.+?)\) \| (.+?) \| (.+?) \|$`)
	recordLink = regexp.MustCompile(`\[\d{4}\]\((.+?)\)`)
	changedBy  = regexp.MustCompile(`^(amended|superseded) by `)
)

// An indexEntry is a row of adr/README.md.
type indexEntry struct{ title, status string }

// readIndex returns the rows of the index, by file name.
func readIndex(t *testing.T) map[string]indexEntry {
	t.Helper()
	index := map[string]indexEntry{}
	for _, row := range indexRow.FindAllStringSubmatch(readRecord(t, "README.md"), -1) {
		if _, listed := index[row[1]]; listed {
			t.Errorf("the index lists %s twice", row[1])
		}
		index[row[1]] = indexEntry{title: row[2], status: row[3]}
	}
	return index
}

func readRecord(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("adr", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// linkedRecords lists the files that a status links to.
func linkedRecords(status string) []string {
	var names []string
	for _, link := range recordLink.FindAllStringSubmatch(status, -1) {
		names = append(names, link[1])
	}
	return names
}

func TestTheIndexListsEveryDecisionByItsTitle(t *testing.T) {
	files, err := filepath.Glob("adr/[0-9]*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no decisions (%v)", err)
	}
	index := readIndex(t)
	for _, file := range files {
		name := filepath.Base(file)
		entry, listed := index[name]
		heading, _, _ := strings.Cut(readRecord(t, name), "\n")
		if !listed {
			t.Errorf("adr/README.md has no row for %s", name)
		} else if want := "# " + name[:4] + " " + entry.title; heading != want {
			t.Errorf("%s begins with %q, and the index has %q", name, heading, want)
		}
	}
}

func TestAChangedDecisionNamesItsSuccessorsInTheIndexAndUnderItsTitle(t *testing.T) {
	index := readIndex(t)
	for name, entry := range index {
		_, body, _ := strings.Cut(readRecord(t, name), "\n\n")
		paragraph, _, _ := strings.Cut(body, "\n\n")
		own, hasStatus := strings.CutPrefix(paragraph, "Status: ")
		if entry.status == "accepted" {
			if hasStatus {
				t.Errorf("the index calls %s accepted, but it says: %s", name, paragraph)
			}
			continue
		}
		verb, successors := changedBy.FindString(entry.status), linkedRecords(entry.status)
		if verb == "" || len(successors) == 0 {
			t.Errorf("%s has the status %q; write accepted, or amended by or superseded by with links", name, entry.status)
			continue
		}
		for _, successor := range successors {
			if _, listed := index[successor]; !listed || successor <= name {
				t.Errorf("%s is %s%s, which is no later decision", name, verb, successor)
			}
		}
		if !strings.HasPrefix(own, verb) || !slices.Equal(linkedRecords(own), successors) {
			t.Errorf("under its title, %s does not say: Status: %s", name, entry.status)
		}
	}
}
