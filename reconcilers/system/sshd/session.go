package sshd

import (
	"os"
	"os/user"
	"slices"
	"strings"

	"golem/reconcilers/host/proc"
)

// A Client is the other end of a login, as SSH_CONNECTION describes it. The zero value is an unknown client.
type Client struct{ Address, ServerAddress, ServerPort string }

// OwnClient returns the client of the login that runs golem, or the zero value. sudo drops SSH_CONNECTION from the
// environment, so OwnClient also reads that of the parent processes.
func OwnClient() Client {
	for _, pid := range append([]int{os.Getpid()}, proc.Ancestors(os.Getpid())...) {
		for variable := range strings.SplitSeq(proc.Of(pid).Read("environ"), "\x00") {
			value, isConnection := strings.CutPrefix(variable, "SSH_CONNECTION=")
			if words := strings.Fields(value); isConnection && len(words) == 4 {
				return Client{Address: words[0], ServerAddress: words[2], ServerPort: words[3]}
			}
		}
	}
	return Client{}
}

// OwnUsers returns the user who ran sudo and the user who logged in, or else root.
func OwnUsers() (names []string) {
	if name := os.Getenv("SUDO_USER"); name != "" {
		names = append(names, name)
	}
	uid := proc.Of(os.Getpid()).Read("loginuid") // a kernel without auditing has no such file
	if loggedIn, err := user.LookupId(uid); err == nil {
		names = append(names, loggedIn.Username)
	}
	if len(names) == 0 {
		return []string{"root"}
	}
	return slices.Compact(names)
}
