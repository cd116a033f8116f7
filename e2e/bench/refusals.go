package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// refusalsTable measures the processor seconds until golem refuses input that outgrows a cap of 1 GiB.
func refusalsTable(golem string) (string, error) {
	const size, mostSeconds = 24_000_000, 10
	var goals []goal
	for _, input := range []struct{ function, start, item string }{
		{"jsondecode", "[", "1,"},
		{"yamldecode", "", "- 1\n"},
		{"csvdecode", "", "y\n"},
	} {
		text := input.start + strings.Repeat(input.item, size/len(input.item))
		took, err := measureRefusals(golem, input.function, text)
		if err != nil {
			return "", err
		}
		what := fmt.Sprintf("processor seconds until `%s` of 24 MB is refused under 1 GiB", input.function)
		goals = append(goals, goal{what: what, is: took.cpu() / 1000, most: mostSeconds})
	}
	return goalsText(goals), nil
}

// measureRefusals times three runs of golem validate on a scroll that decodes text with the named function, like yamldecode.
func measureRefusals(golem, function, text string) (took runs, err error) {
	dir, err := os.MkdirTemp("", "golem-bench")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	scroll := fmt.Sprintf("file \"/a\" {\n  content = jsonencode(%s(file(\"a\")))\n}\n", function)
	for name, content := range map[string]string{"a": text, "site.hcl": scroll} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			return nil, err
		}
	}
	for range 3 {
		cmd := exec.Command("sh", "-c", `ulimit -d 1048576; exec "$0" validate site.hcl`, golem)
		cmd.Dir = dir
		said, failure := cmd.CombinedOutput()
		if failure == nil || !bytes.Contains(said, []byte("682 MiB")) {
			return nil, errors.Join(fmt.Errorf("validate with %s: no refusal for memory:\n%.2000s", function, said), failure)
		}
		took = append(took, runOf(cmd.ProcessState))
	}
	return took, nil
}
