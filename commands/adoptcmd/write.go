package adoptcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/scrollcmd"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/adopt"
	"golem/reconcilers/host"
)

// A scanResult is the output of adopt --scan --out. Under --on the host sends it to the controller as JSON.
type scanResult struct {
	Files    []adopt.File `json:"files"`
	Leaves   []string     `json:"leaves"`
	Notes    []string     `json:"notes"`
	Suspects []string     `json:"suspects,omitempty"`
}

// checkOutDir rejects an --out directory in which the scan would overwrite a file or become part of another scroll.
func (opts *options) checkOutDir(env *command.Env) error {
	dir := opts.out.Value
	switch {
	case !opts.scan:
		return env.Usagef("--out goes with --scan")
	case dir == "":
		return env.Usagef("--out is empty; perhaps a variable in it is not set")
	case strings.HasSuffix(dir, ".hcl"):
		return env.Usagef("--out takes a directory; for one file, run golem adopt --scan > %s", host.Quoted(dir))
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write the scanned scroll: %w", err)
	}
	for _, e := range entries {
		name := e.Name()
		isScroll := strings.HasSuffix(name, ".hcl") && !strings.HasPrefix(name, ".") && name != "golem.hosts.hcl"
		isOtherIgnoreFile := name == adopt.IgnoreFile && !ignoresSecrets(dir)
		if isScroll || name == adopt.FilesDir || isOtherIgnoreFile {
			return phrases.WithHint(fmt.Sprintf("write the scanned scroll: %s exists, and golem overwrites nothing", host.Quoted(filepath.Join(dir, name))),
				"give --out a new directory, and compare the two with diff -r")
		}
	}
	return nil
}

func ignoresSecrets(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, adopt.IgnoreFile))
	return err == nil && slices.Contains(strings.Fields(string(text)), adopt.SecretsFile)
}

// writeScan writes a scan's files to --out and prints a summary. A host under --on sends the result as JSON instead.
func (opts *options) writeScan(env *command.Env, result scanResult) error {
	if env.Job != nil {
		return json.NewEncoder(env.UI.Stdout).Encode(result)
	}
	dir := opts.out.Value
	if ignoresSecrets(dir) {
		result.Files = slices.DeleteFunc(result.Files, func(f adopt.File) bool { return f.Name == adopt.IgnoreFile })
	}
	if err := writeScanFiles(dir, result.Files); err != nil {
		return fmt.Errorf("write the scanned scroll: %w", err)
	}
	wrote := "golem wrote " + filepath.Join(dir, adopt.ScrollFile)
	if len(result.Leaves) > 0 {
		wrote += ": " + phrases.AndList(result.Leaves)
	}
	sentences := []string{wrote + "."}
	if slices.ContainsFunc(result.Files, func(f adopt.File) bool { return f.Name == adopt.SecretsFile }) {
		sentences = append(sentences, fmt.Sprintf("Secrets are in %s, which only you can read and git ignores.", filepath.Join(dir, adopt.SecretsFile)))
	}
	for _, note := range result.Notes {
		sentences = append(sentences, "Not proposed: "+note)
	}
	sentences = append(sentences, fmt.Sprintf("Read the scroll before you share it: golem may have missed a secret. %s shows that it changes nothing.", scrollcmd.PlanCommandLine(env, dir)))
	if len(result.Suspects) > 0 {
		sentences = append(sentences, "", adopt.SuspectsHeading)
	}
	for _, sentence := range sentences {
		if err := env.UI.PrintSentence(plan.Printable(sentence)); err != nil {
			return err
		}
	}
	for _, place := range result.Suspects {
		if err := env.UI.Printer().Printf("  %s\n", plan.Printable(place)); err != nil {
			return err
		}
	}
	return nil
}

// writeScanFiles creates all of the files in dir, or none. A new dir and all files but git's ignore file are private to
// the user, because a scan includes texts like crontabs that other users cannot read on the host.
func writeScanFiles(dir string, files []adopt.File) (err error) {
	var made []string
	defer func() {
		if err != nil {
			for _, p := range slices.Backward(made) {
				os.Remove(p)
			}
		}
	}()
	for _, f := range files {
		if !filepath.IsLocal(f.Name) {
			return fmt.Errorf("%s is outside of the directory", host.Quoted(f.Name))
		}
		file, mode := filepath.Join(dir, f.Name), fs.FileMode(0o600)
		if f.Name == adopt.IgnoreFile { // git must be able to read it for every user
			mode = 0o644
		}
		if err := makeDirs(filepath.Dir(file), filepath.Clean(dir), &made); err != nil {
			return err
		}
		to, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if err != nil {
			return err
		}
		made = append(made, file)
		_, err = to.Write(f.Data)
		if err = errors.Join(err, to.Close()); err != nil {
			return err
		}
	}
	return nil
}

// makeDirs creates dir and its missing parents, appending each new path to *made. privateDir gets mode 0700 if created.
func makeDirs(dir, privateDir string, made *[]string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirs(filepath.Dir(dir), privateDir, made); err != nil {
		return err
	}
	mode := fs.FileMode(0o755)
	if dir == privateDir {
		mode = 0o700
	}
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	*made = append(*made, dir)
	return nil
}
