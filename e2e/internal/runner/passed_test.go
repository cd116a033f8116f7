package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// twoJobs has tests that skip unless REST is set, and one that never does.
const twoJobs = `package m

import ("os"; "testing")

func slow(t testing.TB) {
	if os.Getenv("REST") == "" { t.Skip("slow") }
	t.Log("ran", t.Name())
}
func TestQuick(t *testing.T) { t.Log("ran", t.Name()) }
func TestSlow(t *testing.T)  { slow(t) }
func TestPart(t *testing.T)  { t.Run("quick", func(*testing.T) {}); t.Run("slow", func(t *testing.T) { slow(t) }) }
func FuzzSlow(f *testing.F)  { slow(f); f.Fuzz(func(*testing.T, int) {}) }
`

func TestTheSecondJobRunsAllThatTheFirstDidNotPassWhole(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	runner := func(flags ...string) string {
		var out strings.Builder
		if err := run(dir, append(flags, "bin/passed", "-v", ".", "--", "-vet=off", "-ldflags=-s -w"), &out); err != nil {
			t.Fatalf("%v\n%s", err, out.String())
		}
		return out.String()
	}
	write("go.mod", "module m\n")
	write("m_test.go", twoJobs)
	quick, slow := []string{"ran TestQuick"}, []string{"ran TestSlow", "ran TestPart/slow", "ran FuzzSlow"}
	t.Setenv("REST", "")
	wantText(t, runner("-record"), quick, slow)
	t.Setenv("REST", "1")
	wantText(t, runner("-stories=times", "-except"), slow, quick)
	write("m_test.go", twoJobs+"// changed\n")
	wantText(t, runner("-stories=times", "-except"), append(quick, slow...), nil)
}

// go test says nothing of a name in -run that matches no test.
func TestEveryTestThatTheMakefileNamesForUbuntuExists(t *testing.T) {
	wantNamedTests(t, "ON_UBUNTU", "UBUNTU_ROOMS")
}

func TestEveryTestThatTheMakefileNamesForDebianTestingExists(t *testing.T) {
	wantNamedTests(t, "ON_TESTING", "TESTING_ROOMS")
}

// wantNamedTests takes the Makefile's variables for some tests, and for the packages that must have them.
func wantNamedTests(t *testing.T, testsVariable, roomsVariable string) {
	t.Helper()
	rooms := strings.Fields(makeVariable(t, roomsVariable))
	selected, err := job{dir: root, patterns: rooms, run: regexp.MustCompile("")}.selectTests(nil)
	if err != nil {
		t.Fatal(err)
	}
	var tests strings.Builder
	for _, s := range selected {
		tests.WriteString(anyOf(s.tests))
	}
	for name := range strings.FieldsSeq(makeVariable(t, testsVariable)) {
		if !regexp.MustCompile(`\b` + name + `\b`).MatchString(tests.String()) {
			t.Errorf("%s names %s, which is no test in %v", testsVariable, name, rooms)
		}
	}
}
