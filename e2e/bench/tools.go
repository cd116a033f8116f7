package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A tool brings files to what a source says.
type tool struct {
	name string
	most int  // files that it can be waited for
	slow bool // it is measured once
	// write writes the source of all files.
	write func(b *bench) error
	// argv is the command that applies it, with its environment. do is golem's command line for that.
	argv func(b *bench, do string) (env, argv []string)
}

// golemTool returns the tool for a binary of golem.
func golemTool(golem string) tool {
	return tool{name: "golem", most: math.MaxInt, write: writeScroll, argv: func(b *bench, do string) (env, argv []string) {
		argv = []string{golem, "--root", b.path("root"), "--state", b.path("journal/planroom.db")}
		paths := map[string]string{"SCROLL": b.path("source"), "PLAN": b.path("saved.plan")}
		for word := range strings.FieldsSeq(do) {
			argv = append(argv, cmp.Or(paths[word], word))
		}
		if !strings.HasPrefix(do, "plan") {
			argv = append(argv, "--auto-approve")
		}
		return nil, argv
	}}
}

// installed lists golem and the other tools that are there.
func installed(golem string) []tool {
	tools := []tool{golemTool(golem)}
	for _, t := range []struct {
		program string
		tool
	}{
		{"cf-agent", tool{name: "CFEngine", most: 10_000, write: writePolicy, argv: func(b *bench, _ string) (env, argv []string) {
			return []string{"CFENGINE_TEST_OVERRIDE_WORKDIR=" + b.path("work")}, []string{"cf-agent", "-K", "-f", b.path("source/p.cf")}
		}}},
		{"chezmoi", tool{name: "chezmoi", most: 10_000, write: writeDotfiles, argv: func(b *bench, _ string) (env, argv []string) {
			return nil, []string{
				"chezmoi", "apply", "--force", "--config", b.path("chezmoi.toml"), "--persistent-state", b.path("state"),
				"--source", b.path("source"), "--destination", b.path("root"),
			}
		}}},
		{"ansible-playbook", tool{name: "Ansible", most: 1, slow: true, write: writePlaybook, argv: func(b *bench, _ string) (env, argv []string) {
			return []string{"ANSIBLE_LOCALHOST_WARNING=false"}, []string{"ansible-playbook", "-c", "local", "-i", "localhost,", b.path("source/p.yml")}
		}}},
	} {
		if _, err := exec.LookPath(t.program); err == nil {
			tools = append(tools, t.tool)
		}
	}
	return tools
}

// text is what a file is to hold.
func (b *bench) text(i int) string {
	if i == b.n/2 {
		return text(i, 1+b.version)
	}
	return text(i, 1)
}

// line is what a line is to say.
func (b *bench) line(i int) string {
	if i == b.n/2 {
		return line(i) + strings.Repeat(" alias", b.version)
	}
	return line(i)
}

// texts calls each for every file with its path below the root, and what it is to hold.
func (b *bench) texts(each func(path, text string)) {
	for i := range b.n {
		each(fileIn("", i), b.text(i))
	}
}

// source writes a file of the source by parts: it may be large, and what this program holds would count as a tool's memory.
func (b *bench) source(name string, write func(w *bufio.Writer)) error {
	f, err := os.OpenFile(b.path("source/"+name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	write(w)
	return errors.Join(w.Flush(), f.Close())
}

// fileGlyphs is how many glyphs one file of a scroll has here. golem reads several files at once.
const fileGlyphs = 10_000

func writeScroll(b *bench) error {
	err := b.source("main.hcl", func(w *bufio.Writer) {
		fmt.Fprintln(w, `name = "bench"`)
		for i := 0; b.lines && i < b.n; i++ {
			fmt.Fprintf(w, "line \"l%d\" {\n  path = \"/etc/hosts\"\n  line = %q\n}\n", i, b.line(i))
		}
	})
	for from := 0; !b.lines && err == nil && from < b.n; from += fileGlyphs {
		err = b.source(fmt.Sprintf("part%d.hcl", from/fileGlyphs), func(w *bufio.Writer) {
			for i := from; i < min(b.n, from+fileGlyphs); i++ {
				fmt.Fprintf(w, "file \"/srv/%s\" {\n  content = %q\n  mode    = \"0640\"\n}\n", fileIn("", i), b.text(i))
			}
		})
	}
	return err
}

const policyHead = `body common control { bundlesequence => { "main" }; }
body perms m0640 { mode => "0640"; rxdirs => "false"; }
body edit_defaults fresh { empty_file_before_editing => "true"; edit_backup => "false"; }
bundle edit_line is(text) { insert_lines: "$(text)"; }
bundle agent main
{
files:
`

func writePolicy(b *bench) error {
	if err := os.MkdirAll(b.path("work/bin"), 0o755); err != nil {
		return err
	}
	if promises, err := exec.LookPath("cf-promises"); err == nil {
		if err := os.Symlink(promises, b.path("work/bin/cf-promises")); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	return b.source("p.cf", func(w *bufio.Writer) {
		fmt.Fprintf(w, "%s", policyHead)
		b.texts(func(path, text string) {
			fmt.Fprintf(w, "  %q create => \"true\", perms => m0640, edit_defaults => fresh, edit_line => is(%q);\n", b.path("root/srv/"+path), strings.TrimSpace(text))
		})
		fmt.Fprintln(w, "}")
	})
}

// writeDotfiles writes each file of the source that is another than before.
func writeDotfiles(b *bench) error {
	err := os.WriteFile(b.path("chezmoi.toml"), nil, 0o600)
	at := 0
	b.texts(func(path, text string) {
		if b.version == 0 || at == b.n/2 {
			name := b.path("source/srv/" + path)
			err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o640))
		}
		at++
	})
	return err
}

func writePlaybook(b *bench) error {
	return b.source("p.yml", func(w *bufio.Writer) {
		fmt.Fprintf(w, "- hosts: localhost\n  gather_facts: false\n  tasks:\n")
		last := ""
		b.texts(func(path, text string) {
			if dir := filepath.Dir(path); dir != last {
				last = dir
				fmt.Fprintf(w, "    - file: {path: %q, state: directory}\n", b.path("root/srv/"+dir))
			}
			fmt.Fprintf(w, "    - copy: {dest: %q, content: %q, mode: \"0640\"}\n", b.path("root/srv/"+path), text)
		})
	})
}
