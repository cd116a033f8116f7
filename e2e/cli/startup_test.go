package cli

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"golem/e2e/internal/harness"
)

// setUp are the packages that take more than muchSetUp of memory before golem does anything, and why golem has them.
var setUp = map[string]string{
	"github.com/google/go-cmp/cmp":                   "hclwrite compares with it",
	"github.com/google/go-cmp/cmp/internal/function": "hclwrite compares with it",
	"github.com/ulikunitz/xz":                        "archives and packages",
	"github.com/zclconf/go-cty-yaml":                 "yamlencode and yamldecode",
	"go.yaml.in/yaml/v3":                             "entries in YAML files",
	"golang.org/x/text/encoding/ianaindex":           "textencodebase64 and textdecodebase64",
}

const (
	muchSetUp = 20 << 10
	allSetUp  = 600 << 10
)

// measureSetUp returns the bytes that each package allocates at golem's start. It takes the median of five starts, because
// a single start on a busy machine can count a few kilobytes more.
func measureSetUp(t *testing.T) map[string]int {
	t.Helper()
	golem, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string][]int{}
	for range 5 {
		cmd := exec.Command(golem, "version")
		cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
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
			samples[m[1]] = append(samples[m[1]], took)
		}
	}
	medians := map[string]int{}
	for name, all := range samples {
		slices.Sort(all)
		medians[name] = all[len(all)/2]
	}
	return medians
}

// TestLittleIsSetUpAtEachStart holds golem to what it takes today before its first command, which cron and every test pay for.
func TestLittleIsSetUpAtEachStart(t *testing.T) {
	all, seen := 0, 0
	for name, took := range measureSetUp(t) {
		all += took
		if setUp[name] != "" {
			seen++
		} else if took > muchSetUp {
			t.Errorf("%s takes %d bytes at each start; make its tables and patterns at their first use", name, took)
		}
	}
	if all > allSetUp && testing.CoverMode() == "" { // the binary of make cover also sets up its counters
		t.Errorf("all packages take %d bytes at each start, %d are allowed", all, allSetUp)
	}
	if seen != len(setUp) {
		t.Errorf("%d of %d packages with much to set up are there: take the others off the list", seen, len(setUp))
	}
}
