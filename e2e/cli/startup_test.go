package cli

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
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

// TestLittleIsSetUpAtEachStart holds golem to what it takes today before its first command, which cron and every test pay for.
func TestLittleIsSetUpAtEachStart(t *testing.T) {
	golem, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(golem, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	all, seen := 0, 0
	for _, m := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes, \d+ allocs$`).FindAllStringSubmatch(said.String(), -1) {
		took, err := strconv.Atoi(m[2])
		if err != nil {
			t.Fatal(err)
		}
		all += took
		if setUp[m[1]] != "" {
			seen++
		} else if took > muchSetUp {
			t.Errorf("%s takes %d bytes at each start; make its tables and patterns at their first use", m[1], took)
		}
	}
	if all > allSetUp && testing.CoverMode() == "" { // the binary of make cover also sets up its counters
		t.Errorf("all packages take %d bytes at each start, %d are allowed", all, allSetUp)
	}
	if seen != len(setUp) {
		t.Errorf("%d of %d packages with much to set up are there: take the others off the list", seen, len(setUp))
	}
}
