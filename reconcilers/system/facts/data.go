package facts

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// dataTime is the default timeout for reading a data block, and maxData the maximum size of its value.
const (
	dataTime = 10 * time.Second
	maxData  = 1 << 20
)

// WarningPrefix begins each line of a data "command" that the plan shows as a warning.
const WarningPrefix = "golem warning: "

var dataTimeout = scrolls.Attr{Name: "timeout", Type: cty.String, Default: "`10s`", Doc: "How long it may take."}

// DataKinds are the kinds of data block that a scroll may have.
var DataKinds = []scrolls.DataKind{
	{Gives: []string{"stdout", "stderr"}, Kind: scrolls.Kind{
		Name: "command", Version: 1, Doc: "What a command prints. It runs on the host for each plan, so it must not change anything.",
		Attrs: []scrolls.Attr{
			{
				Name: "run", Type: cty.List(cty.String), Exposed: scrolls.InArguments, Required: true, Argv: true,
				Hint: `Write each word on its own: ["ssh", "-V"]. For a shell line, write ["sh", "-c", "…"].`,
				Doc:  "The command and its arguments, without a shell.",
			},
			port.EnvAttr,
			dataTimeout,
		},
		Identity: noIdentity,
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			problems := append(port.CheckDuration(a, "timeout"), port.CheckEnv(a)...)
			if run := dataArgumentsOf(a).run; len(run) == 0 || run[0] == "" {
				problems = append(problems, scrolls.Problem{Attr: "run", Summary: "Command is empty", Detail: "The first word is the program."})
			}
			return problems
		},
	}},
	{Gives: []string{"content"}, Kind: scrolls.Kind{
		Name: "file", Version: 1, Doc: "The text of a file on the host.",
		Attrs:    []scrolls.Attr{{Name: "path", Type: cty.String, Required: true, Doc: "The absolute path."}},
		Identity: noIdentity,
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			if p := dataArgumentsOf(a).path; !path.IsAbs(p) || path.Clean(p) != p {
				return []scrolls.Problem{{
					Attr: "path", Summary: "Path is not absolute",
					Detail: fmt.Sprintf("%q must be a clean path from the root. For a file beside the scroll, use the function file.", p),
				}}
			}
			return nil
		},
	}},
	{Gives: []string{"body"}, Kind: scrolls.Kind{
		Name: "http", Version: 1, Doc: "What a web server answers. It has to be known by its checksum, or the server by its certificate.",
		Attrs: []scrolls.Attr{
			{Name: "url", Type: cty.String, Required: true, Doc: "The http or https URL."},
			{Name: "sha256", Type: cty.String, Doc: "The checksum of the answer, in hex."},
			{Name: "certificate", Type: cty.String, Doc: "The SHA-256 fingerprint of the server's certificate, as openssl x509 -fingerprint -sha256 prints it."},
			dataTimeout,
		},
		Identity: noIdentity, Check: checkHTTPData,
	}},
	nginxData,
	secretData,
}

// dataArguments are the arguments of a data block, except its timeout. Each kind sets only its own fields.
type dataArguments struct {
	run                       []string // for data "command"
	path                      string   // for data "file"
	url, sha256, certificate  string   // for data "http"
	hasSHA256, hasCertificate bool     // for data "http"
}

func dataArgumentsOf(a scrolls.Attrs) dataArguments {
	args := dataArguments{
		run:  port.Strings(a, "run"),
		path: port.Str(a, "path"),
		url:  port.Str(a, "url"),
	}
	args.sha256, args.hasSHA256 = a["sha256"].(string)
	args.certificate, args.hasCertificate = a["certificate"].(string)
	return args
}

func noIdentity(scrolls.Attrs) []string { return nil }

var sum = pattern.Of(`^[0-9a-fA-F]{64}$`)

func checkHTTPData(a scrolls.Attrs) []scrolls.Problem {
	problems := port.Problems(port.CheckDuration(a, "timeout"))
	args := dataArgumentsOf(a)
	u, err := url.Parse(args.url)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	switch {
	case !isHTTP || u.Host == "":
		problems.Add("url", "Not a URL", "Write an http or https URL, like \"https://example.org/version\".")
	case !args.hasSHA256 && !args.hasCertificate:
		problems.Add("", "Response cannot be verified", "Anybody on the way could change it: write the sha256 of the answer, or the certificate of the server.")
	case args.hasCertificate && u.Scheme != "https":
		problems.Add("certificate", "Argument has no effect", "Only https has certificates.")
	}
	for _, attr := range []string{"sha256", "certificate"} {
		if text, ok := a[attr].(string); ok && !sum().MatchString(bareSum(text)) {
			problems.Add(attr, "Not a checksum", fmt.Sprintf("%q is no SHA-256: that has 64 digits in hex.", text))
		}
	}
	return problems
}

// bareSum reduces a fingerprint, as openssl prints it, to its hex digits in lower case.
func bareSum(text string) string {
	_, digits, ok := strings.Cut(text, "=")
	if !ok {
		digits = text
	}
	return strings.ToLower(strings.ReplaceAll(digits, ":", ""))
}

// ReadData returns a function that reads the values of a data block on a host.
func ReadData(ctx context.Context, h *host.Host) func(g *scrolls.Glyph) (map[string]string, error) {
	return func(g *scrolls.Glyph) (map[string]string, error) {
		args, timeout := dataArgumentsOf(g.Attrs), port.Duration(g.Attrs, "timeout", dataTime)
		switch g.Kind {
		case "command":
			if len(g.Exposures) > 0 {
				return nil, errors.New("its arguments have a secret; pass that in env")
			}
			return readCommand(ctx, h, host.Command{Argv: args.run, Env: port.Environ(g.Attrs), Timeout: timeout, Secret: port.Secret(g)})
		case SecretKind:
			return nil, errors.New("a secret needs the journal's key")
		case NginxKind:
			return readNginxData(h, g.Attrs), nil
		case "file":
			return readHostFile(h, args.path)
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		text, err := readHTTP(ctx, args)
		return map[string]string{"body": text}, err
	}
}

// readCommand runs a command and returns its output. Like a shell's $(…), it strips trailing line breaks.
func readCommand(ctx context.Context, h *host.Host, c host.Command) (map[string]string, error) {
	if !h.Booted && h.Exec == nil {
		return nil, errors.New("a command needs a live host, and this is a file tree")
	}
	c.MaxOutput = maxData
	out, err := h.Do(ctx, c)
	if errors.Is(err, host.ErrTooMuchOutput) {
		return nil, fmt.Errorf("read what it printed: %w", errTooLarge)
	}
	if failed, ok := errors.AsType[*host.CommandError](err); ok && c.Secret {
		failed.Message = "" // the output is sensitive, and the redactor does not know it yet
	}
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for name, data := range map[string][]byte{"stdout": out.Stdout, "stderr": out.Stderr} {
		text, err := asText(data)
		if err != nil {
			return nil, fmt.Errorf("read what it printed: %w", err)
		}
		values[name] = strings.TrimRight(text, "\r\n")
	}
	return values, nil
}

var errTooLarge = errors.New("it is larger than 1 MiB")

func asText(data []byte) (string, error) {
	switch {
	case len(data) > maxData:
		return "", errTooLarge
	case !utf8.Valid(data):
		return "", errors.New("it is no text in UTF-8")
	}
	return string(data), nil
}

func readHostFile(h *host.Host, p string) (map[string]string, error) {
	w := port.NewWorld(h, nil)
	defer w.Close()
	at, err := w.Resolve(p, true)
	if err != nil {
		return nil, err
	}
	n, err := w.Look(at.Real)
	if err != nil || n.Type != host.File {
		found := n.Type.Noun()
		if n.Type == host.Absent {
			found = "nothing"
		}
		return nil, errors.Join(err, fmt.Errorf("read %s: %s is there", host.Quoted(p), found))
	}
	f, err := h.OpenAt(at.Real)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxData+1))
	if err == nil {
		var text string
		if text, err = asText(data); err == nil {
			values := map[string]string{"content": text}
			if !n.WorldReadable() || isHiddenByDirectory(w, at.Real) {
				values[scrolls.Protected] = ""
			}
			return values, nil
		}
	}
	return nil, fmt.Errorf("read %s: %w", host.Quoted(p), err)
}

// isHiddenByDirectory reports whether a parent directory keeps other users from reading a file. It exempts public keys,
// which are not secret even in ~/.ssh.
func isHiddenByDirectory(w *port.World, file string) bool {
	return !strings.HasSuffix(file, ".pub") && slices.ContainsFunc(host.Ancestors(file), func(dir string) bool {
		n, err := w.Lstat(dir)
		return err != nil || n.Mode&0o001 == 0
	})
}

// readHTTP fetches a URL, and verifies the pinned certificate or the body's checksum.
func readHTTP(ctx context.Context, args dataArguments) (string, error) {
	client := &http.Client{CheckRedirect: followRedirect}
	if pinned := bareSum(args.certificate); pinned != "" {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
			if has := sha256.Sum256(s.PeerCertificates[0].Raw); hex.EncodeToString(has[:]) != pinned {
				return fmt.Errorf("the certificate's fingerprint is %x, not %s", has, pinned)
			}
			return nil
		}}
		client.Transport, client.CheckRedirect = transport, stayPinned
		defer transport.CloseIdleConnections()
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, args.url, nil)
	if err != nil {
		return "", errors.New("ask the web server: its URL cannot be read")
	}
	answer, err := client.Do(request)
	if err != nil {
		return "", fmt.Errorf("ask %s: %w", request.URL.Redacted(), errors.Unwrap(err))
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("ask %s: it answers %s", request.URL.Redacted(), answer.Status)
	}
	data, err := io.ReadAll(io.LimitReader(answer.Body, maxData+1))
	if err != nil {
		return "", fmt.Errorf("ask %s: %w", request.URL.Redacted(), err)
	}
	if want, has := bareSum(args.sha256), sha256.Sum256(data); want != "" && hex.EncodeToString(has[:]) != want {
		return "", fmt.Errorf("ask %s: the answer's SHA-256 is %x, not %s", request.URL.Redacted(), has, want)
	}
	text, err := asText(data)
	if err != nil {
		return "", fmt.Errorf("ask %s: %w", request.URL.Redacted(), err)
	}
	return text, nil
}

// stayPinned refuses a redirect that leaves https, where no certificate could be checked.
func stayPinned(next *http.Request, via []*http.Request) error {
	if next.URL.Scheme != "https" {
		return errors.New("it redirects to a URL without https, where the certificate cannot be checked; pin the answer with sha256 instead")
	}
	return followRedirect(next, via)
}

// followRedirect allows some redirections, and sends no Referer with them, because the first URL may have a token.
func followRedirect(next *http.Request, via []*http.Request) error {
	const maxRedirects = 10
	if len(via) >= maxRedirects {
		return fmt.Errorf("it redirects %d times", maxRedirects)
	}
	next.Header.Del("Referer")
	return nil
}
