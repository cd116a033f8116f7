package fetch

import (
	"net/url"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// hexSum matches a SHA-256 in hex.
var hexSum = pattern.Of(`^[0-9a-fA-F]{64}$`)

// arguments holds the arguments that all kinds with a downloadable source share.
type arguments struct {
	URL   string
	IsURL bool
	// LocalPath and LocalSHA256 describe a source that is a file of the scroll. The loader computes the checksum.
	LocalPath, LocalSHA256 string
	HasLocalSHA256         bool
	SHA256                 string // as declared
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{SHA256: port.Str(a, "sha256")}
	switch source := a["source"].(type) {
	case string:
		args.URL, args.IsURL = source, true
	case map[string]any:
		args.LocalPath, _ = source["path"].(string)
		args.LocalSHA256, args.HasLocalSHA256 = source["sha256"].(string)
	}
	return args
}

// Checksum returns the SHA-256 of a glyph's source.
func Checksum(a scrolls.Attrs) string {
	args := argumentsOf(a)
	if args.HasLocalSHA256 {
		return args.LocalSHA256
	}
	return strings.ToLower(args.SHA256)
}

// Check validates a source, which may be a URL, and its checksum. noun names the kind of source in messages.
func Check(a scrolls.Attrs, sum string, given bool, noun string) []scrolls.Problem {
	var problems port.Problems
	hasValidSum := given && hexSum().MatchString(sum)
	if given && !hasValidSum {
		problems.Addf("sha256", "Not a SHA-256", "%q is not 64 digits of hex, as sha256sum prints them.", sum)
	}
	if args := argumentsOf(a); args.IsURL {
		u, err := url.Parse(args.URL)
		isWebAddress := err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != ""
		switch {
		case !isWebAddress:
			problems.Addf("source", "Not an https URL", "%s must begin with \"https://\" or \"http://\", and name a host.", Shown(a))
		case !given:
			problems.Addf("source", noun+" without a checksum", "What is downloaded must be known beforehand. Write sha256, as sha256sum prints it.")
		}
	} else if has := Checksum(a); hasValidSum && has != "" && !strings.EqualFold(has, sum) {
		problems.Addf("sha256", noun+" has another checksum",
			"The file has %s. Either it is not the one that is meant, or its new checksum has to be written here.", has)
	}
	return problems
}

// Shown returns a source's path or URL for display, without any password.
func Shown(a scrolls.Attrs) string {
	args := argumentsOf(a)
	if !args.IsURL {
		return host.Quoted(args.LocalPath)
	}
	if u, err := url.Parse(args.URL); err == nil {
		return host.Quoted(u.Redacted())
	}
	return host.Quoted(args.URL)
}
