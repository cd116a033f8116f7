package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A feature is one use of golem, at a size. Its files are by their paths in a directory that has the host's tree in root,
// and the inventory and the scrolls in repo.
type feature struct {
	what  string
	usual int
	// files returns the files before the first apply, and those that the change overwrites.
	files func(n int) (first, change map[string]string)
}

const (
	inventoryFile = "repo/golem.hosts.hcl"
	scrollA       = "repo/a/main.hcl"
	scrollB       = "repo/b/main.hcl"
	onlyA         = `host "bench" { scrolls = ["./a"] }`
	bothScrolls   = `host "bench" { scrolls = ["./a", "./b"] }`
)

// named returns a scroll that may remove any number of glyphs.
func named(name, blocks string) string {
	return fmt.Sprintf("name = %q\npolicy { max_removes = 100000 }\n%s", name, blocks)
}

// edits is a feature in which one block for each item comes to a host's file.
func edits(what, path, head, item, tail, arguments string) feature {
	return feature{what, 30, func(n int) (first, change map[string]string) {
		blocks := numbered("entry \"e%[1]d\" {\n path = \""+path+"\"\n"+arguments+"\n}\n", n)
		return map[string]string{"root" + path: head + numbered(item, n) + tail, inventoryFile: onlyA, scrollA: named("a", someFiles("a", 1))},
			map[string]string{scrollA: named("a", someFiles("a", 1)+blocks)}
	}}
}

func someFiles(dir string, n int) string {
	return numbered("file \"/srv/"+dir+"/%d\" { content = \"text\" }\n", n)
}

var features = []feature{
	edits("words join sshd's `AllowUsers`", "/etc/ssh/sshd_config", "", "AllowUsers old%d\n", "", "key = \"AllowUsers\"\n member = \"new%[1]d\""),
	edits("members leave a list in JSON", "/etc/a.json", `{"dns": [`, `"a%d", `, `"z"]}`, "key = \"dns\"\n member = \"a%[1]d\"\n absent = true"),
	edits("items of YAML, chosen by a field", "/etc/a.yml", "jobs:\n", "  - name: j%d\n    every: 1m\n", "",
		"key = [\"jobs\", { name = \"j%[1]d\" }, \"every\"]\n value = \"5s\""),
	edits("words replace others by a `prefix`", "/etc/default/app", `OPTS="`, "-Dp%d=old ", "-server\"\n",
		"key = \"OPTS\"\n word = \"-Dp%[1]d=new\"\n prefix = \"-Dp%[1]d=\""),
	{"files get a secret", 100, func(n int) (first, change map[string]string) {
		text := func(version int) string {
			return named("a", fmt.Sprintf("variable \"key\" {\n sensitive = true\n default = \"a long secret %d\"\n}\n", version)+
				numbered("file \"/srv/%d\" { content = \"key %[1]d = ${sha256(\"%[1]d${var.key}\")}\" }\n", n))
		}
		return map[string]string{inventoryFile: onlyA, scrollA: text(1)}, map[string]string{scrollA: text(2)}
	}},
	{"scrolls of 20 files, and one changes", 3, func(n int) (first, change map[string]string) {
		first = map[string]string{inventoryFile: "host \"bench\" { scrolls = [" + numbered(`"./s%d", `, n) + "] }"}
		for i := range n {
			name := fmt.Sprint("s", i)
			first["repo/"+name+"/main.hcl"] = named(name, someFiles(name, 20))
		}
		return first, map[string]string{"repo/s0/main.hcl": named("s0", someFiles("s0", 21))}
	}},
	{"files move to another scroll", 100, func(n int) (first, change map[string]string) {
		a, b, moving := someFiles("a", 1), someFiles("b", 1), someFiles("moving", n)
		return map[string]string{inventoryFile: bothScrolls, scrollA: named("a", a+moving), scrollB: named("b", b)},
			map[string]string{scrollA: named("a", a), scrollB: named("b", b+moving)}
	}},
	{"files in a scroll that leaves the list", 100, func(n int) (first, change map[string]string) {
		return map[string]string{inventoryFile: bothScrolls, scrollA: named("a", someFiles("a", 1)), scrollB: named("b", someFiles("b", n))},
			map[string]string{inventoryFile: onlyA}
	}},
	{"files read another scroll's outputs", 100, func(n int) (first, change map[string]string) {
		outputs := func(value string) string {
			return named("a", someFiles("a", 1)+numbered("output \"o%d\" { value = \""+value+"\" }\n", n))
		}
		readers := "data \"scroll\" \"a\" {}\n" + numbered("file \"/srv/b/%d\" { content = data.scroll.a.outputs.o%[1]d }\n", n)
		return map[string]string{inventoryFile: bothScrolls, scrollA: outputs("old"), scrollB: named("b", readers)},
			map[string]string{scrollA: outputs("new")}
	}},
}

// featureSteps are golem's arguments after the change, in their order.
var featureSteps = [][]string{
	{"validate"},
	{"plan"},
	{"plan", "--json"},
	{"apply", "--auto-approve"},
	{"plan", "--no-cache"},
	{"status"},
	{"rollback", "--auto-approve"},
	{"destroy", "--auto-approve"},
}

// featuresTable has the processor time of each feature in each command, at its usual size and at ten times that. Each is one run.
func featuresTable(golem string) (string, error) {
	text := "| ms at the usual size, and ten times the size / that |"
	for _, step := range featureSteps {
		text += " `" + strings.TrimSuffix(strings.Join(step, " "), " --auto-approve") + "` |"
	}
	text += "\n|---|" + strings.Repeat("---:|", len(featureSteps)) + "\n"
	worst := goal{what: "the worst of these ratios", most: mostGrowth}
	for _, f := range features {
		usual, errUsual := f.measure(golem, f.usual)
		large, errLarge := f.measure(golem, 10*f.usual)
		if err := errors.Join(errUsual, errLarge); err != nil {
			return "", fmt.Errorf("measure %q: %w", f.what, err)
		}
		text += fmt.Sprintf("| %d %s |", f.usual, f.what)
		for i := range featureSteps {
			ratio := large[i].cpu.Seconds() / usual[i].cpu.Seconds()
			worst.is = max(worst.is, ratio)
			text += fmt.Sprintf(" %d, %.1f |", usual[i].cpu.Milliseconds(), ratio)
		}
		text += "\n"
	}
	return text + "\n" + goalsText([]goal{worst}), nil
}

// measure applies a feature's first files, writes its change, and times featureSteps.
func (f feature) measure(golem string, n int) (took runs, err error) {
	dir, err := os.MkdirTemp("", "golem-bench")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	do := func(arguments ...string) (run, error) {
		return timed(nil, append([]string{"env", "-C", dir + "/repo", golem, "--root", dir + "/root", "--state", dir + "/planroom.db"}, arguments...)...)
	}
	first, change := f.files(n)
	first["root/etc/hostname"] = "bench\n"
	if err := writeAll(dir, first); err != nil {
		return nil, err
	}
	if _, err := do("apply", "--auto-approve"); err != nil {
		return nil, err
	}
	if err := writeAll(dir, change); err != nil {
		return nil, err
	}
	for _, step := range featureSteps {
		r, err := do(step...)
		if err != nil {
			return nil, err
		}
		took = append(took, r)
	}
	return took, nil
}

func writeAll(dir string, files map[string]string) (err error) {
	for name, text := range files {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
	}
	return err
}
