package cli

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// setUp are the packages that take more than muchSetUp of memory before golem does anything, and why golem has them.
var setUp = map[string]string{
	"github.com/google/go-cmp/cmp":                   "hclwrite compares with it",
	"github.com/google/go-cmp/cmp/internal/function": "hclwrite compares with it",
	"github.com/ulikunitz/xz":                        "archives and packages",
	"github.com/zclconf/go-cty-yaml":                 "yamlencode and yamldecode",
	"go.yaml.in/yaml/v4/internal/libyaml":            "entries in YAML files",
	"golang.org/x/text/encoding/ianaindex":           "textencodebase64 and textdecodebase64",
	"mvdan.cc/sh/v3/fileutil":                        "the parser of shell words imports it",
}

const (
	muchSetUp = 20 << 10
	// ownSetUp limits the sum for golem's own packages. The libraries have no such sum: their sync.Maps are seeded at
	// random, so the total differs by several hundred bytes between starts.
	ownSetUp = 112 << 10
)

// measureSetUp returns the bytes that each package allocates at golem's start. It takes the lowest of five starts,
// because the Go runtime fills some caches by chance. With one thread and no collector, nothing else allocates meanwhile.
func measureSetUp(t *testing.T) map[string]int {
	t.Helper()
	golem, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	lowest := map[string]int{}
	for range 5 {
		cmd := exec.Command(golem, "version")
		cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1", "GOMAXPROCS=1", "GOGC=off")
		var said bytes.Buffer
		cmd.Stderr = &said
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes, \d+ allocs$`).FindAllStringSubmatch(said.String(), -1) {
			took, err := strconv.Atoi(m[2])
			if err != nil {
				t.Fatal(err)
			}
			if earlier, ok := lowest[m[1]]; !ok || took < earlier {
				lowest[m[1]] = took
			}
		}
	}
	return lowest
}

// TestLittleIsSetUpAtEachStart limits the work that golem does before its first command, which cron and every test pay for.
func TestLittleIsSetUpAtEachStart(t *testing.T) {
	own, seen := 0, 0
	for name, took := range measureSetUp(t) {
		if strings.HasPrefix(name, "golem/") {
			own += took
		}
		if setUp[name] != "" {
			seen++
		} else if took > muchSetUp {
			t.Errorf("%s takes %d bytes at each start; make its tables and patterns at their first use", name, took)
		}
	}
	if own > ownSetUp && testing.CoverMode() == "" { // the binary of make cover also sets up its counters
		t.Errorf("golem's own packages take %d bytes at each start, %d are allowed", own, ownSetUp)
	}
	if own == 0 {
		t.Error("the trace names no package of golem's")
	}
	if seen != len(setUp) {
		t.Errorf("%d of %d packages with much to set up are there: take the others off the list", seen, len(setUp))
	}
}
