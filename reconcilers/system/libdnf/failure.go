package libdnf

import (
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// The kinds of Failure, each with the content of its Message.
const (
	Locked       = "locked"       // the number of the other process
	Unknown      = "unknown"      // nothing
	NoVersion    = "version"      // the versions that the repositories have
	Excluded     = "excluded"     // the name
	Unresolvable = "unresolvable" // the solver's problems
	NoDownload   = "download"     // dnf's message
	BadSignature = "signature"    // dnf's message
	UnreadKey    = "key"          // the URLs
	NotRoot      = "user"         // nothing
	Failed       = "failed"       // dnf's message
)

// A Failure is the reason why the driver could not carry a request out.
type Failure struct {
	Kind    string `json:"kind"`
	Message string `json:"message"`
	// Want names the package at fault, if there is one.
	Want string `json:"want,omitempty"`

	// Call copies these from the Reply.
	Dead   []string `json:"-"`
	Output []string `json:"-"`
}

// IsMissing reports whether the repositories lack a package, a version or a dependency, which another repository may have.
func (f *Failure) IsMissing() bool {
	return slices.Contains([]string{Unknown, NoVersion, Excluded, Unresolvable}, f.Kind)
}

func (f *Failure) Error() string {
	text := f.cause()
	if f.IsMissing() && len(f.Dead) > 0 {
		text += "; " + DeadText(f.Dead)
	}
	return text
}

func (f *Failure) cause() string {
	message := strings.Join(strings.Fields(f.Message), " ")
	switch f.Kind {
	case Locked:
		return "the process " + message + " holds dnf's lock"
	case NotRoot:
		return "run dnf: only root can change packages"
	case Unknown:
		return "no repository has a package " + f.Want
	case NoVersion:
		return fmt.Sprintf("no repository has that version of %s; there is %s", f.Want, phrases.AndList(strings.Fields(message)))
	case Excluded:
		return "a versionlock, an exclude or a module stream hides the package " + f.Want + ", or that version of it"
	case Unresolvable:
		return "resolve the dependencies: " + strings.TrimPrefix(message, "Problem: ")
	case NoDownload:
		return "download the packages: " + message
	case BadSignature:
		return "check the signature of " + f.Want + ": " + message
	case UnreadKey:
		return "check the signature of " + f.Want + ": the signing key " + phrases.AndList(strings.Fields(message)) + " cannot be read"
	}
	return "run dnf's transaction: " + message
}

// Hint returns advice for the user.
func (f *Failure) Hint() string {
	if f.IsMissing() && len(f.Dead) > 0 {
		return DeadHint(f.Dead)
	}
	switch f.Kind {
	case Locked:
		return "wait until that dnf has ended, and apply again"
	case NotRoot:
		return "run golem with sudo"
	case Unknown:
		return "look for the name with dnf search, or declare its repository above, as a file in " + RepositoryDir
	case NoVersion:
		return "write one of those versions"
	case Excluded:
		return "see dnf versionlock list, dnf module list, and exclude in /etc/dnf/dnf.conf and in the .repo files in " + RepositoryDir
	case Unresolvable:
		return "see whether a repository is missing, or whether a glyph forbids one of those packages or versions"
	case NoDownload:
		return "see whether the host reaches its repositories, with dnf makecache, and apply again"
	case BadSignature:
		return "get a signed package, or name the key that signed it in gpgkey of the repository's file"
	case UnreadKey:
		return "declare the key as a file above the package, or correct gpgkey in the repository's file"
	}
	return ""
}

// Retryable reports whether a second attempt may succeed. The driver has already waited for a lock, and a scriptlet must not run twice.
func (f *Failure) Retryable() bool { return f.Kind == NoDownload || (f.IsMissing() && len(f.Dead) > 0) }

// ChangedNothing reports whether dnf has stopped before rpm touched a package. The engine then restarts no unit for the undo.
func (f *Failure) ChangedNothing() bool { return f.Kind != Failed }

// Diagnose returns the cause, and the end of the scriptlets' output as evidence.
func (f *Failure) Diagnose() (cause string, found []host.Diagnostic) {
	if lines := host.LastLines(strings.Join(f.Output, "\n")); len(f.Output) > 0 && len(lines) > 0 {
		found = []host.Diagnostic{{Kind: "stderr", Of: "dnf", Lines: lines}}
	}
	return f.Error(), found
}

// DeadText says that some repositories cannot be read.
func DeadText(ids []string) string {
	if len(ids) == 1 {
		return "the repository " + ids[0] + " cannot be read"
	}
	return "the repositories " + phrases.AndList(ids) + " cannot be read"
}

// DeadHint returns the next step after DeadText.
func DeadHint(ids []string) string {
	return "see the cause with dnf makecache --repo " + strings.Join(ids, ",") + ", and fix or remove its file in " + RepositoryDir
}
