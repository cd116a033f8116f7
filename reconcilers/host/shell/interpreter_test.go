package shell

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestATextRunsInTheProgramOfItsFirstLine(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	filled, err := Fill("#!/bin/bash\necho {1,2}%s\n", "a b")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		argv []string
		want string
		code int
	}{
		{Words("#!/bin/bash\n[[ a == a ]] && echo bash\nfalse\necho on\n"), "bash\n", 1},
		{Words("#!/usr/bin/env bash\necho {1..2}\n"), "1 2\n", 0},
		{Words("#!/bin/sh -\nfalse | true\ncat\n"), "input", 0},
		{Words("#!/usr/bin/env -S awk -f\nBEGIN { print \"100%s\"; exit 7 }\n"), "100%s\n", 7},
		{filled, "1a b 2a b\n", 0},
	} {
		argv := Interpreted(c.argv)
		command := exec.Command(argv[0], argv[1:]...)
		command.Stdin = strings.NewReader("input")
		out, _ := command.CombinedOutput()
		if string(out) != c.want || command.ProcessState.ExitCode() != c.code {
			t.Errorf("%q prints %q, and exits %d", argv, out, command.ProcessState.ExitCode())
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("the script stays: %v, %v", left, err)
	}
}
