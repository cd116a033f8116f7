package nginx

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// nginx reads no .htaccess. This file turns those that deny a whole directory into directives. An application may write the
// directories, so only their escaped names reach the directives.

const (
	longestURL      = 900 // four bytes for each must fit into one word of nginx's configuration
	mostLinks       = 3   // on the way to one directory
	largestHtaccess = 1 << 20
)

// DenyRules returns directives for a server block that answer 403 in each directory whose .htaccess denies all, or "" if there
// is none. served has the site's directories by their URL paths.
func DenyRules(served map[string]string) (string, error) {
	var s htaccessScan
	for _, url := range slices.Sorted(maps.Keys(served)) {
		top := strings.TrimSuffix(url, "/")
		if len(s.rules) > 0 { // the directory replaces whatever an earlier one has at its URL
			s.addRule(top, false)
		}
		dir, err := filepath.EvalSymlinks(served[url])
		if err == nil {
			err = s.visit(dir, top, false, mostLinks)
		}
		if unlessGone(err) != nil {
			return "", fmt.Errorf("look for .htaccess in %s: %w", served[url], err)
		}
	}
	if len(s.rules) == 0 {
		return "", nil
	}
	return "# Managed by golem. The directories whose .htaccess denies all.\nset $golem_denied \"\";\n" +
		strings.Join(s.rules, "") + "if ($golem_denied) { return 403; }\n", nil
}

// An htaccessScan has the directives so far. Of those that fit a request, the last one decides.
type htaccessScan struct{ rules []string }

func (s *htaccessScan) addRule(url string, isDenied bool) {
	var escaped strings.Builder
	for _, c := range []byte(url) {
		if plainInURL().Match([]byte{c}) {
			escaped.WriteByte(c)
		} else {
			fmt.Fprintf(&escaped, `\x%02x`, c)
		}
	}
	value := `""`
	if isDenied {
		value = "yes"
	}
	s.rules = append(s.rules, fmt.Sprintf("if ($uri ~ \"^%s(/|\\z)\") { set $golem_denied %s; }\n", &escaped, value))
}

var plainInURL = pattern.Of(`[\w/-]`)

// visit adds the rules of a directory without links in its path, and of those below it.
func (s *htaccessScan) visit(dir, url string, isDenied bool, linksLeft int) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return unlessGone(err)
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == ".htaccess" }) {
		text, err := readHtaccess(filepath.Join(dir, ".htaccess"))
		if unlessGone(err) != nil {
			return err
		}
		if now := deniesAll(text, isDenied); now != isDenied {
			isDenied = now
			s.addRule(url, isDenied)
		}
	}
	for _, e := range entries {
		child, childURL := filepath.Join(dir, e.Name()), url+"/"+e.Name()
		isHidden := strings.HasPrefix(e.Name(), ".") && e.Name() != ".well-known" // the site serves none of these
		switch {
		case isHidden || len(childURL) > longestURL:
		case e.IsDir():
			err = s.visit(child, childURL, isDenied, linksLeft)
		case e.Type() == fs.ModeSymlink && linksLeft > 0:
			target, broken := filepath.EvalSymlinks(child)
			leadsUp := target == "/" || target == dir || host.Beneath(dir, target)
			if broken == nil && !leadsUp && !host.IsKernels(target) {
				err = s.visit(target, childURL, isDenied, linksLeft-1)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unlessGone drops the error for a path that is missing, or is no directory.
func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP) {
		return nil
	}
	return err
}

// readHtaccess returns "" for anything but a regular file.
func readHtaccess(file string) (string, error) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return "", err
	}
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, largestHtaccess))
	return string(text), err
}

var (
	denial = pattern.Of(`^(require all denied|deny from all)\b`)
	grant  = pattern.Of(`^(require all granted|allow from all)\b`)
	// wholeSection matches the start of a section that concerns every request.
	wholeSection = pattern.Of(`^<(ifmodule|ifversion|requireall|requireany)\b|^<files(match)? (~ )?(\*|\^?\.[*+]?\$?) ?>`)
)

// deniesAll reports whether an .htaccess denies its directory to the public. inherited is the answer for the directory above.
// A file that grants some requests to everybody does not deny all.
func deniesAll(text string, inherited bool) bool {
	var isPartial []bool // for each open section
	denies := inherited
	for line := range strings.Lines(strings.ToLower(strings.TrimPrefix(text, "\ufeff"))) {
		line = strings.Join(strings.Fields(strings.ReplaceAll(line, `"`, "")), " ")
		switch {
		case strings.HasPrefix(line, "</"):
			isPartial = isPartial[:max(0, len(isPartial)-1)]
		case strings.HasPrefix(line, "<"):
			isPartial = append(isPartial, !wholeSection().MatchString(line))
		case grant().MatchString(line):
			return false
		case denial().MatchString(line) && !slices.Contains(isPartial, true):
			denies = true
		}
	}
	return denies
}
