package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// A pastLimit is a shell script that gives golem more than one row of the table of limits allows.
type pastLimit struct {
	script string
	names  string // how the refusal names the input
}

const (
	memoryCap = "ulimit -d 1048576\n"
	// timeCap ends a golem that reads on past a limit. Input that has to fill the memory first takes seconds, which differ
	// severalfold between machines, so make bench BENCH=refusals measures those.
	timeCap = "ulimit -t 10\n"
)

// limitsPrelude defines the commands of the scripts.
const limitsPrelude = `golem() { "$GOLEM" "$@"; }
plan() { golem --root tree --state state/planroom.db plan "$@"; }
repeat() { yes "$2" | head -n "$1" | tr -d '\n'; }
content() { printf 'file "/a" {\n content = jsonencode(%s)\n}\n' "$1" >site.hcl; }
huge() { truncate -s 3G "$1"; }
aliases() { echo "a0: &a0 $1"; for i in 1 2 3 4 5 6 7 8 9 10; do echo "a$i: &a$i [$(repeat 9 "*a$((i-1)),")]"; done; }
ansible() { mkdir bin; ln -s /bin/true bin/ansible-config; printf '#!/bin/sh\n%s\n' "$1" >bin/ansible-inventory; chmod +x bin/ansible-inventory; PATH=$PWD/bin:$PATH; : >hosts.ini; }
content 1
`

const entryScroll = `printf 'entry "e" {\n path = "/a.yaml"\n key = "b"\n value = 1\n}\n' >site.hcl; plan site.hcl`

const memoryShare = "that memory, as a share of `ulimit -d`"

var pastLimits = map[string]pastLimit{
	"a file of a scroll":             {`huge site.hcl; plan site.hcl`, "site.hcl"},
	"words and signs in such a file": {`echo "a = [$(repeat 1600000 1,)]" >site.hcl; plan site.hcl`, "site.hcl"},
	"nested brackets":                {`content "$(repeat 600 [)"; plan site.hcl`, "site.hcl"},
	"operators in one expression":    {`content "$(repeat 10100 1+)1"; plan site.hcl`, "site.hcl"},
	"a file of variables":            {`huge v.hcl; plan --var-file v.hcl site.hcl`, "v.hcl"},
	"a pipe for `--var-file`":        {`yes | plan --var-file - site.hcl`, "variables -"},
	"an inventory":                   {`huge hosts.ini; golem --inventory hosts.ini hosts`, "hosts.ini"},
	"a file in `group_vars` or `host_vars`": {
		`ansible false; mkdir -p group_vars/all; huge group_vars/all/a.yml; golem --inventory hosts.ini hosts`, "group_vars/all/a.yml",
	},
	"the output of `ansible-inventory`": {`ansible 'exec yes'; golem --inventory hosts.ini hosts`, "hosts.ini"},
	memoryShare: {
		`yes -- '- 1' | head -c 24000000 >a; content 'yamldecode(file("a"))'; plan site.hcl`, `yamldecode(file("a"))`,
	},
	"a value": {
		`repeat 100000 0123456789 >a; echo 'locals { a = [for a in [file("a")] : [for i in range(70) : a]] }' >>site.hcl; plan site.hcl`, "site.hcl",
	},
	"a file that a function reads":                      {`huge a.txt; content 'file("a.txt")'; plan site.hcl`, "a.txt"},
	"nesting in `jsondecode` or `yamldecode`":           {`repeat 10001 [ >a; content 'jsondecode(file("a"))'; plan site.hcl`, "jsondecode"},
	"values that the aliases in `yamldecode` stand for": {`aliases x >a; content 'yamldecode(file("a"))'; plan site.hcl`, "yamldecode"},
	"text that those aliases stand for":                 {`aliases "$(repeat 9000 x)" >a; content 'yamldecode(file("a"))'; plan site.hcl`, "yamldecode"},
	"numbers from `range`":                              {`content 'range(1025)'; plan site.hcl`, "range"},
	"combinations from `setproduct`":                    {`content 'setproduct(range(1000), range(101))'; plan site.hcl`, "setproduct"},
	"spaces for `indent`":                               {`content 'indent(1001, "")'; plan site.hcl`, "indent"},
	"the text of a `data` value":                        {`huge tree/big; content data.file.d.content; echo 'data "file" "d" { path = "/big" }' >>site.hcl; plan site.hcl`, "data.file.d"},
	"a file that `line`, `region` or `entry` edits":     {`truncate -s 65M tree/a.yaml; ` + entryScroll, "/a.yaml"},
	"values in a YAML file that `entry` edits":          {`aliases x >tree/a.yaml; ` + entryScroll, "/a.yaml"},
	"standard input of `golem fmt -`":                   {`yes | golem fmt -`, "standard input"},
	"standard input of `golem exec`, without `--raw`":   {`mkdir bin; ln -s /bin/false bin/ssh; yes | PATH=$PWD/bin golem --on web1.invalid exec -- true`, "standard input"},
	"standard input of `golem vars set`":                {`echo ` + someRecipient + ` >recipients.txt; yes | golem vars set --force v.hcl a`, "standard input"},
	"a file for `golem vars`":                           {`huge v.hcl; golem vars show v.hcl`, "v.hcl"},
	"the file of `--identity`":                          {`echo age-encryption.org/v1 >v.hcl; plan --identity /dev/zero --var-file v.hcl site.hcl`, "identity /dev/zero"},
	"`recipients.txt`":                                  {`huge recipients.txt; echo x | golem vars set v.hcl a`, "recipients.txt"},
	"a file for `golem report`":                         {`huge run.json; golem report run.json`, "run.json"},
	"a line for `golem console`":                        {`golem console </dev/zero`, "expression"},
	"a message to `golem lsp`":                          {`printf 'Content-Length: 99999999999\r\n\r\n' | golem lsp`, "message"},
}

const someRecipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"

// declaredLimits has the limits that take too long to reach here: the figure of the table, and its declaration in a source file.
var declaredLimits = map[string]struct{ figure, file, declaration string }{
	"glyphs and instances in a scroll":      {"100,000", "scrolls/limits.go", "maxDeclared = 100_000"},
	"modules that include one another":      {"32", "scrolls/module.go", "maxModuleDepth = 32"},
	"memory for loading a scroll":           {"2 GiB", "scrolls/limits.go", "maxMemory = 2 << 30"},
	"processor time for one expression":     {"30 seconds", "scrolls/limits.go", "maxCPUTime = 30 * time.Second"},
	"files and directories in a `source`":   {"100,000", "scrolls/directory_tar.go", "maxDirectoryEntries = 100_000"},
	"files and directories in an `archive`": {"100,000", "reconcilers/kinds/archive/list.go", "Entries: 100_000,"},
	"an unpacked `archive`": {
		"1 GiB, or 200 times its size if that is more", "reconcilers/kinds/archive/list.go", "Floor: 1 << 30, Ratio: 200}",
	},
	"a download":                                      {"64 GiB", "reconcilers/kit/fetch/fetch.go", "maxDownload = 64 << 30"},
	"the glyphs that `--on` sends to a host":          {"128 MiB", "commands/fleet/wire.go", "maxFrameSize = 128 << 20"},
	"a file in the copy of a module, for `golem add`": {"16 MiB", "commands/modules/copy.go", "maxFileSize = 16 << 20"},
}

func TestEachInputPastItsLimitIsRefusedAsTheReferenceSays(t *testing.T) {
	t.Parallel()
	rows := regexp.MustCompile(`(?m)^\| (.+) \| (\d.*) \|$`).FindAllStringSubmatch(harness.ReadPage(t, "../../docs/reference/input-limits.md"), -1)
	if known := len(pastLimits) + len(declaredLimits); len(rows) != known {
		t.Errorf("the table has %d limits, and this test %d", len(rows), known)
	}
	for _, row := range rows {
		input, figure := row[1], row[2]
		t.Run(input, func(t *testing.T) {
			if past, ok := pastLimits[input]; ok {
				caps := memoryCap
				if input != memoryShare {
					caps += timeCap
				}
				past.wantRefusal(t, caps, figure)
				return
			}
			declared := declaredLimits[input]
			if declared.figure != figure {
				t.Fatalf("the table says %q, and this test %q", figure, declared.figure)
			}
			source := strings.Join(strings.Fields(harness.ReadPage(t, filepath.Join("../..", declared.file))), " ")
			if !strings.Contains(source, declared.declaration+" ") {
				t.Errorf("%s does not declare %s", declared.file, declared.declaration)
			}
		})
	}
}

func TestInputThatOutgrowsTheMemoryCapIsRefusedByName(t *testing.T) {
	t.Parallel()
	const longList = `echo "v = [$(repeat 1400000 1,)]" >v.hcl; `
	for name, past := range map[string]pastLimit{
		"JSON":              {`echo "[$(repeat 12000000 1,)1]" >a; content 'jsondecode(file("a"))'; plan site.hcl`, "jsondecode"},
		"CSV":               {`yes | head -c 24000000 >a; content 'csvdecode(file("a"))'; plan site.hcl`, "csvdecode"},
		"variables in JSON": {`echo "{\"v\": [$(repeat 2900000 1,)1]}" >v.json; plan --var-file v.json site.hcl`, "variables v.json"},
		"variables in HCL":  {longList + `plan --var-file v.hcl site.hcl`, "variables v.hcl"},
		"a scroll":          {longList + `plan v.hcl`, "scroll v.hcl"},
		"fmt":               {longList + `golem fmt v.hcl`, "scroll v.hcl"},
		"an inventory":      {longList + `golem --inventory v.hcl hosts`, "inventory v.hcl"},
		"group_vars": {
			`ansible 'echo {}'; mkdir group_vars; echo "v: [$(repeat 12000000 1,)1]" >group_vars/all; golem --inventory hosts.ini hosts`, "inventory hosts.ini",
		},
	} {
		t.Run(name, func(t *testing.T) { past.wantRefusal(t, memoryCap, "682 MiB") })
	}
}

func (p pastLimit) wantRefusal(t *testing.T, caps, figure string) {
	b := harness.NewBox(t)
	golem, err := harness.Binary()
	b.Must(err)
	cmd := exec.Command("sh", "-c", caps+limitsPrelude+p.script)
	cmd.Dir, cmd.Env = b.Dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + b.Dir, "GOLEM=" + golem}
	a := b.Finish(cmd)
	said := strings.Join(strings.Fields(a.Stdout+a.Stderr), " ")
	namesLimit := regexp.MustCompile(fmt.Sprintf(`\b%s\b`, strings.ReplaceAll(figure, ",", ",?"))).MatchString(said)
	isRefused := a.Code != 0 && !strings.Contains(said, "goroutine ")
	if !isRefused || !namesLimit || !strings.Contains(said, p.names) {
		t.Errorf("exit %d, want a refusal with %q and %q:\n%.1000s", a.Code, figure, p.names, said)
	}
}
