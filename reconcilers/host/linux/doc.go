// Package linux wraps the Linux-only names of package unix, so that the kinds also compile for macOS. There golem needs the
// kinds only to load scrolls: it opens no host, and every call of this package fails.
//
// Add a new name to both calls_linux.go and calls_other.go. make lint compiles for macOS, and so finds a missing wrapper.
package linux
