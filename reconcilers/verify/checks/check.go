package checks

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// Kinds are the kinds of check that a scroll may have.
var Kinds = []scrolls.Kind{httpKind, tcpKind, tlsKind, commandKind, unitKind}

var timeoutAttr = scrolls.Attr{Name: "timeout", Type: cty.String, Default: "`10s`", Doc: "How long one attempt may take."}

var monitorAttr = scrolls.Attr{
	Name: "monitor", Type: cty.Bool, Default: "`false`",
	Doc: "With `true`, the check fails a run only if it passed before that run. `golem check` always makes it.",
}

var descriptionAttr = scrolls.Attr{
	Name: "description", Type: cty.String, DisplayOnly: true,
	Doc: "What holds if the check passes, like `\"the shop answers\"`. golem shows this in place of the other arguments.",
}

func withoutDescription(a scrolls.Attrs) scrolls.Attrs { return port.Without(a, descriptionAttr.Name) }

// Description returns the scroll's own text for a check of any kind, or "".
func Description(g *scrolls.Glyph) string { return commandKind.Description(g) }

// IsMonitor reports whether a check has monitor = true. Such a check fails an apply only if it passed before the apply.
func IsMonitor(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).monitor }

// arguments are the arguments of a check, except its durations. Each kind sets only its own fields.
type arguments struct {
	monitor bool

	url, contains, resolve string         // http
	from                   string         // http
	status                 expectedStatus // http
	verify                 bool           // http
	headers                map[string]any // http; each value is a string or nil

	address string   // tcp
	run     []string // command
	unit    string   // unit
}

func argumentsOf(a scrolls.Attrs) arguments {
	return arguments{
		monitor:  a["monitor"] == true,
		url:      port.Str(a, "url"),
		contains: port.Str(a, "contains"),
		resolve:  port.Str(a, "resolve"),
		from:     port.Str(a, "from"),
		status:   statusOf(a),
		verify:   a["verify"] != false,
		headers:  port.Object(a, "headers"),
		address:  port.Str(a, "address"),
		run:      port.Strings(a, "run"),
		unit:     port.Str(a, "unit"),
	}
}

var httpKind = scrolls.Kind{
	Name: "http", Version: 1, Doc: "A web server answers a request.",
	Attrs: []scrolls.Attr{
		{Name: "url", Type: cty.String, Required: true, Doc: "The http or https URL to request."},
		{Name: "status", Type: cty.Number, Default: "`200`", Doc: "The expected status. golem follows redirects, unless you expect the status of a redirect."},
		{Name: "status_below", Type: cty.Number, Doc: "In place of `status`: any lower status passes, and golem follows no redirect."},
		{Name: "verify", Type: cty.Bool, Default: "`true`", Doc: "With `false`, golem accepts any certificate, like a self-signed one."},
		{Name: "contains", Type: cty.String, Doc: "Text that the answer must contain."},
		{Name: "resolve", Type: cty.String, Doc: "The IP address to connect to for the URL's host name. golem then uses no DNS for that name, and no proxy."},
		{Name: "from", Type: cty.String, Doc: "The host's own IP address from which to connect, for a server that admits only some. golem then uses no proxy."},
		{Name: "headers", Type: cty.Map(cty.String), Doc: "Headers to send, like `Host` or `Authorization`. They do not follow a redirect to another host."},
		timeoutAttr,
		monitorAttr,
		descriptionAttr,
	},
	Canonical: withoutDescription,
	Identity: func(a scrolls.Attrs) []string {
		args := argumentsOf(a)
		if args.resolve != "" {
			return []string{shownURL(args.url), args.resolve}
		}
		return []string{shownURL(args.url)}
	},
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		problems := port.CheckDuration(a, "timeout")
		args := argumentsOf(a)
		u, err := url.Parse(args.url)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		switch {
		case !isHTTP || u.Host == "":
			problems = append(problems, scrolls.Problem{
				Attr: "url", Summary: "Not a URL",
				Detail: fmt.Sprintf("%q is not an http or https URL, like \"http://127.0.0.1:8080/\".", shownURL(args.url)),
			})
		case u.Port() != "" && !isPort(u.Port()):
			problems = append(problems, scrolls.Problem{Attr: "url", Summary: "Not a port", Detail: notAPort(u.Port())})
		}
		problems = append(problems, checkStatus(a)...)
		if args.resolve != "" && net.ParseIP(args.resolve) == nil {
			problems = append(problems, scrolls.Problem{
				Attr: "resolve", Summary: "Not an address",
				Detail: fmt.Sprintf("%q is not an IP address, like \"127.0.0.1\". The port is the URL's.", args.resolve),
			})
		}
		if args.from != "" && net.ParseIP(args.from) == nil {
			problems = append(problems, scrolls.Problem{
				Attr: "from", Summary: "Not an address", Detail: fmt.Sprintf("%q is not an IP address, like \"127.0.0.1\".", args.from),
			})
		}
		return append(problems, checkHeaders(args.headers)...)
	},
}

var tcpKind = scrolls.Kind{
	Name: "tcp", Version: 1, Doc: "A port accepts connections.",
	Attrs: []scrolls.Attr{
		{Name: "address", Type: cty.String, Required: true, Doc: "The host and port, like `127.0.0.1:22`."},
		timeoutAttr,
		monitorAttr,
		descriptionAttr,
	},
	Canonical: withoutDescription,
	Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).address} },
	Check:     checkAddress,
}

// checkAddress validates the arguments address and timeout.
func checkAddress(a scrolls.Attrs) []scrolls.Problem {
	problems := port.CheckDuration(a, "timeout")
	address := argumentsOf(a).address
	switch name, number, err := net.SplitHostPort(address); {
	case err != nil || name == "" || number == "":
		problems = append(problems, scrolls.Problem{
			Attr: "address", Summary: "Not an address",
			Detail: fmt.Sprintf("%q is not a host and a port, like \"127.0.0.1:22\".", address),
		})
	case !isPort(number) && !serviceName().MatchString(number):
		problems = append(problems, scrolls.Problem{Attr: "address", Summary: "Not a port", Detail: notAPort(number)})
	}
	return problems
}

var commandKind = scrolls.Kind{
	Name: "command", Version: 1, Doc: "A command exits with 0.",
	Attrs: []scrolls.Attr{
		shell.Attr(scrolls.Attr{
			Name: "run", Required: true, Doc: "A shell line, or a list of the program and its arguments.",
			Sensitive: "Pass a secret in env, as in env = { PASSWORD = var.password }.",
		}),
		port.EnvAttr,
		timeoutAttr,
		monitorAttr,
		descriptionAttr,
	},
	Canonical: withoutDescription,
	Normalize: func(a scrolls.Attrs) { shell.Normalize(a, "run") },
	Identity:  func(a scrolls.Attrs) []string { return argumentsOf(a).run },
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		problems := append(port.CheckDuration(a, "timeout"), port.CheckEnv(a)...)
		if run := argumentsOf(a).run; len(run) == 0 || run[0] == "" {
			problems = append(problems, shell.Empty("run"))
		}
		return problems
	},
}

var unitKind = scrolls.Kind{
	Name: "unit", Version: 1, Doc: "A systemd unit runs, and keeps running for a while.",
	Attrs: []scrolls.Attr{
		{Name: "unit", Type: cty.String, Required: true, Doc: "The unit's name. Without a suffix it means a service."},
		{Name: "for", Type: cty.String, Default: "`5s`", Doc: "How long it must keep running."},
		monitorAttr,
		descriptionAttr,
	},
	Canonical: withoutDescription,
	Identity:  func(a scrolls.Attrs) []string { return []string{systemd.FullName(argumentsOf(a).unit)} },
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		return append(port.CheckDuration(a, "for"), systemd.CheckName("unit", argumentsOf(a).unit)...)
	},
}

// serviceName matches a port's name in /etc/services, like "ssh".
var serviceName = pattern.Of(`^[A-Za-z][A-Za-z0-9-]*$`)

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

func notAPort(text string) string {
	return fmt.Sprintf("%q is not a port: a whole number from 1 to 65535.", text)
}

// maxTime is the default timeout for one attempt of a check.
const maxTime = 10 * time.Second

// shownURL masks the password in a URL, for messages and keys.
func shownURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		if at := strings.LastIndexByte(text, '@'); at >= 0 {
			return "…" + text[at:]
		}
		return text
	}
	if _, ok := u.User.Password(); !ok {
		return text
	}
	return strings.Replace(u.String(), u.User.String()+"@", url.User(u.User.Username()).String()+":***@", 1)
}

// shownServer returns shownURL plus the resolve address and the Host header. It omits other headers, which may be credentials.
func shownServer(args arguments) string {
	text := shownURL(args.url)
	if args.resolve != "" {
		text += " at " + args.resolve
	}
	if name := headersOf(args).Get("Host"); name != "" {
		text += " as " + name
	}
	return text
}

// Text describes a check for plans and reports, like "127.0.0.1:22 accepts connections".
func Text(g *scrolls.Glyph) string {
	if len(g.Secret) > 0 {
		return g.Kind + " (secret)"
	}
	args := argumentsOf(g.Attrs)
	switch g.Kind {
	case "http":
		text := fmt.Sprintf("%s answers with status %s", shownServer(args), args.status)
		if args.contains != "" {
			text += fmt.Sprintf(" and %q", args.contains)
		}
		return text
	case "tcp":
		return args.address + " accepts connections"
	case "tls":
		return tlsArgumentsOf(g.Attrs).text()
	case "command":
		return host.CommandText(args.run) + " succeeds"
	}
	if stayTime(g.Attrs) <= time.Millisecond {
		return systemd.FullName(args.unit) + " is running"
	}
	return fmt.Sprintf("%s stays up for %s", systemd.FullName(args.unit), stayTime(g.Attrs))
}

// stayTime is how long a unit must stay up.
func stayTime(a scrolls.Attrs) time.Duration { return port.Duration(a, "for", 5*time.Second) }

// CanRun reports whether a check can run on this host. If the host is not a running system, like an unpacked image, only
// checks of the kind "command" can.
func CanRun(h *host.Host, g *scrolls.Glyph) bool { return h.IsUp() || g.Kind == "command" }

// Run makes one attempt of a check. It returns a failure as a retryable *Error, unless ctx is done.
func Run(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	err := try(ctx, w, g)
	if err == nil || ctx.Err() != nil {
		return err
	}
	failed := &Error{g.Kind, err, Description(g), refusedPortIn(err)}
	if len(g.Secret) > 0 {
		failed.Err = errors.New("it does not hold (why is secret)")
	}
	return failed
}

// An Error is the failure of a check, as Run returns it.
type Error struct {
	Kind        string
	Err         error
	Description string

	refusedPort int
}

func (e *Error) Error() string {
	if e.Description != "" {
		return fmt.Sprintf(`"%s" does not hold: check %s: %s`, e.Description, e.Kind, e.Err)
	}
	return fmt.Sprintf("check %s: %s", e.Kind, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// Retryable returns true: the checked service may only need more time.
func (*Error) Retryable() bool { return true }

func try(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	most := maxTime
	if g.Kind == "command" && w.Timeout > 0 {
		most = min(most, w.Timeout) // the scroll's timeout for commands can shorten the default; the check's own timeout overrides both
	}
	timeout := port.Duration(g.Attrs, "timeout", most)
	args := argumentsOf(g.Attrs)
	switch g.Kind {
	case "http":
		return tryHTTP(ctx, args, timeout)
	case "tcp":
		d := net.Dialer{Timeout: timeout}
		conn, err := d.DialContext(ctx, "tcp", args.address)
		if err != nil {
			return err
		}
		return conn.Close()
	case "tls":
		return tryTLS(ctx, w.Host, tlsArgumentsOf(g.Attrs), timeout)
	case "command":
		_, err := w.Host.Do(ctx, host.Command{
			Argv: shell.Interpreted(args.run), Env: port.Environ(g.Attrs), ClipOutput: true, Secret: len(g.Secret) > 0,
			OwnLocale: true, Timeout: timeout, Description: Description(g),
		})
		return err
	}
	return tryUnit(ctx, w, systemd.FullName(args.unit), stayTime(g.Attrs))
}

// tryUnit watches a unit for as long as it must stay up.
func tryUnit(ctx context.Context, w *port.World, id string, duration time.Duration) error {
	restarts := -1
	for waited := time.Duration(0); ; waited += systemd.LookEvery {
		systemd.Invalidate(w)
		u, err := systemd.Find(ctx, w, id)
		if err != nil {
			return err
		}
		if restarts < 0 {
			restarts = u.Restarts
		}
		switch {
		case !u.Known():
			return fmt.Errorf("systemd knows no unit %s", id)
		case systemd.WhyDown(u, restarts) != "":
			return systemd.Explain(ctx, w, "watch", u.ID, errors.New(systemd.WhyDown(u, restarts)))
		case waited >= duration:
			return nil
		}
		if err := w.Host.Wait(ctx, min(systemd.LookEvery, duration-waited)); err != nil {
			return err
		}
	}
}
