package database

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A mariaLogin holds the login options from the host's option files. golem runs MariaDB's programs without these files,
// because any other option may change their output, or the contents of a dump.
type mariaLogin struct {
	options  []string
	password string // passed in the environment, because every user can read a command line
}

// mariaClientGroups are the groups of the option files that the client reads.
var mariaClientGroups = []string{"client", "client-server", "client-mariadb", "mysql", "mariadb-client"}

// readMariaLogin reads the login options of golem's user with my_print_defaults. Without that program, the defaults apply.
func readMariaLogin(ctx context.Context, w *port.World) (mariaLogin, error) {
	cmd := host.Command{Argv: append([]string{"my_print_defaults"}, mariaClientGroups...), Dir: "/", Timeout: w.Timeout}
	if w.Host.UID == 0 {
		cmd.Env = []string{"HOME=/root"} // for .my.cnf, also under systemd and sudo
	}
	out, err := w.Host.Do(ctx, cmd)
	if errors.Is(err, exec.ErrNotFound) {
		return mariaLogin{}, nil
	}
	return parseMariaLogin(string(out.Stdout)), failed(err, "read the option files of MariaDB")
}

// parseMariaLogin picks the login from the output of my_print_defaults. A value may have several lines.
func parseMariaLogin(printed string) mariaLogin {
	var login mariaLogin
	for option := range strings.SplitSeq("\n"+strings.TrimSuffix(printed, "\n"), "\n--") {
		name, value, hasValue := strings.Cut(option, "=")
		name = strings.TrimPrefix(strings.ReplaceAll(name, "_", "-"), "loose-")
		switch {
		case strings.HasPrefix(name, "pas") && strings.HasPrefix("password", name): // the client accepts abbreviations
			if hasValue { // without a value, the client would prompt
				login.password = value
			}
		case isLoginOption(name):
			login.options = append(login.options, "--"+option)
		}
	}
	return login
}

// isLoginOption reports whether an option chooses the server or the user, or how the two authenticate.
func isLoginOption(name string) bool {
	for _, prefix := range []string{"skip-", "disable-", "enable-"} {
		name = strings.TrimPrefix(name, prefix)
	}
	return strings.HasPrefix(name, "ssl") ||
		slices.Contains([]string{"user", "socket", "default-auth", "plugin-dir", "tls-version"}, name)
}
