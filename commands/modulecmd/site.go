package modulecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/system/nginx"
)

// runForSite runs a step of the module site. args are a file, and then pairs of a URL path and its directory.
//
//	deny        writes nginx's rules for the .htaccess files of those directories to the file, or removes it if there are none
//	needs-deny  fails if the file has those rules already
func runForSite(verb string, args []string) error {
	if len(args)%2 != 1 || (verb != "deny" && verb != "needs-deny") {
		return errors.New("run a step of the module site: it takes deny or needs-deny, a file, and pairs of a URL path and a directory")
	}
	file, served := args[0], map[string]string{}
	for pair := range slices.Chunk(args[1:], 2) {
		served[pair[0]] = pair[1]
	}
	rules, err := nginx.DenyRules(served)
	switch {
	case verb == "needs-deny":
		if present, _ := os.ReadFile(file); err == nil && string(present) == rules { // after an error, deny runs, and reports it
			return fmt.Errorf("%s is up to date", file)
		}
		return nil
	case err != nil:
		return err
	case rules == "":
		if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	return host.ReplaceFile(file, ".golem-denied-*", func(f *os.File) error {
		_, err := f.WriteString(rules)
		return errors.Join(err, f.Chmod(0o644), f.Sync())
	})
}
