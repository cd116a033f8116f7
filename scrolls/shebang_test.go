package scrolls

import (
	"os"
	"testing"

	"github.com/zclconf/go-cty/cty"
)

func TestAProgramWhoseFirstLineEndsInCRGetsAWarning(t *testing.T) {
	const warning = "Warning: Program has Windows line endings…main.hcl line 2….gitattributes…"
	kinds := func(o *Options) {
		o.Kinds = append(o.Kinds, Kind{
			Name: "copy", Identity: func(Attrs) []string { return []string{"x"} },
			Attrs: []Attr{
				{Name: "source", Type: cty.String, File: true, Directory: true},
				{Name: "folder", Type: cty.String, Folder: true},
				{Name: "content_base64", Type: cty.String},
			},
		})
		if err := os.Chmod("bin/run", 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for block, program := range map[string]string{
		"file \"/a\" {\ncontent = file(\"bin/run\")":             `file "/a"`,
		"file \"/a\" {\ncontent = templatefile(\"bin/run\", {})": `file "/a"`,
		"file \"/a\" {\ncontent = sensitive(file(\"bin/run\"))":  `file "/a"`,
		"job \"a\" {\nenv = { run = file(\"bin/run\") }":         `job "a"`,
		"copy \"a\" {\ncontent_base64 = filebase64(\"bin/run\")": `copy "a"`,
		"file \"/a\" {\nsource = \"bin/run\"":                    `"bin/run"`,
		"copy \"a\" {\nsource = \"bin\"":                         `"bin/run"`,
		"copy \"a\" {\nfolder = \"bin\"":                         `"bin/run"`,
	} {
		for text, want := range map[string]string{
			"#!/bin/sh\r\necho hunter2\r\n": warning + program,
			"#!/bin/sh\necho 'a\r\n'\n":     "",
			"@echo off\r\n":                 "",
		} {
			wantMessage(t, map[string]string{"main.hcl": block + "\n}", "bin/run": text, "bin/empty": ""}, want, kinds)
		}
	}
}

func TestAHeredocInAScrollWithCRLFIsNoSuchProgram(t *testing.T) {
	wantMessage(t, map[string]string{"main.hcl": "file \"/a\" {\r\ncontent = <<END\r\n#!/bin/sh\r\nEND\r\n}\r\n"}, "")
}
