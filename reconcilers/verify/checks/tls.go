package checks

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path"
	"time"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/scrolls"
)

const maxDaysLeft = 36500

var tlsKind = scrolls.Kind{
	Name: "tls", Version: 1, Doc: "A server presents the right certificate, or one that does not expire soon. golem does not ask who signed it.",
	Attrs: []scrolls.Attr{
		{Name: "address", Type: cty.String, Required: true, Doc: "The host and port, like `127.0.0.1:443`."},
		{Name: "server_name", Type: cty.String, Default: "the host in `address`", Doc: "The name to ask the server for."},
		{Name: "certificate", Type: cty.String, Doc: "The path of a PEM file on the host. The server must present the first certificate in it."},
		{Name: "days_left", Type: cty.Number, Doc: "The certificate must be valid now, and for so many more days."},
		timeoutAttr,
		monitorAttr,
		descriptionAttr,
	},
	Canonical: withoutDescription,
	Identity: func(a scrolls.Attrs) []string {
		args := tlsArgumentsOf(a)
		if args.serverName != "" {
			return []string{args.address, args.serverName}
		}
		return []string{args.address}
	},
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		problems, args := port.Problems(checkAddress(a)), tlsArgumentsOf(a)
		if a["certificate"] != nil && !path.IsAbs(args.certificate) {
			problems.Addf("certificate", "Path is not absolute", "%q must be the path of a file on the host, from the root.", args.certificate)
		}
		if args.hasDaysLeft && (args.daysLeft < 0 || args.daysLeft > maxDaysLeft) {
			problems.Addf("days_left", "Not a number of days", "Write a whole number from 0 to %d.", maxDaysLeft)
		}
		return problems
	},
}

type tlsArguments struct {
	address, serverName, certificate string
	daysLeft                         int
	hasDaysLeft                      bool
}

func tlsArgumentsOf(a scrolls.Attrs) tlsArguments {
	return tlsArguments{
		address: port.Str(a, "address"), serverName: port.Str(a, "server_name"), certificate: port.Str(a, "certificate"),
		daysLeft: port.Int(a, "days_left", 0), hasDaysLeft: a["days_left"] != nil,
	}
}

func (a tlsArguments) server() string {
	if a.serverName != "" {
		return a.address + " as " + a.serverName
	}
	return a.address
}

func (a tlsArguments) text() string {
	text := a.server() + " presents a certificate"
	if a.certificate != "" {
		text = a.server() + " presents the certificate in " + a.certificate
	}
	if a.hasDaysLeft {
		text += fmt.Sprintf(" that lasts %d more days", a.daysLeft)
	}
	return text
}

// tryTLS compares the certificate that a server presents with the arguments.
func tryTLS(ctx context.Context, h *host.Host, args tlsArguments, timeout time.Duration) error {
	served, err := servedCertificate(ctx, args, timeout)
	if err != nil {
		return err
	}
	if args.certificate != "" {
		if served, err = awaitCertificate(ctx, h, args, served, timeout); err != nil {
			return err
		}
	}
	now := time.Now()
	switch {
	case !args.hasDaysLeft:
		return nil
	case now.Before(served.NotBefore):
		return fmt.Errorf("the certificate of %s is valid only from %s", args.server(), dateText(served.NotBefore))
	case now.After(served.NotAfter):
		return fmt.Errorf("the certificate of %s expired on %s; replace it", args.server(), dateText(served.NotAfter))
	case now.AddDate(0, 0, args.daysLeft).After(served.NotAfter):
		return fmt.Errorf("the certificate of %s expires on %s; replace it", args.server(), dateText(served.NotAfter))
	}
	return nil
}

// awaitCertificate gives a server a moment to present the certificate of the arguments' file: systemctl reload returns
// before a server like nginx has new workers.
func awaitCertificate(ctx context.Context, h *host.Host, args tlsArguments, served *x509.Certificate, timeout time.Duration) (*x509.Certificate, error) {
	const pause, patience = 200 * time.Millisecond, 2 * time.Second
	want, err := firstCertificate(rootfs.Root(h.Root), args.certificate)
	for waited := time.Duration(0); err == nil && !bytes.Equal(served.Raw, want); waited += pause {
		if waited >= min(patience, timeout) {
			return nil, fmt.Errorf("%s presents another certificate than that in %s, one that expires on %s; reload the server",
				args.server(), host.Quoted(args.certificate), dateText(served.NotAfter))
		}
		if err = h.Wait(ctx, pause); err == nil {
			served, err = servedCertificate(ctx, args, timeout)
		}
	}
	return served, err
}

func dateText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

func servedCertificate(ctx context.Context, args tlsArguments, timeout time.Duration) (*x509.Certificate, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout}, Config: &tls.Config{ServerName: args.serverName, InsecureSkipVerify: true}}
	conn, err := dialer.DialContext(ctx, "tcp", args.address)
	if err != nil {
		return nil, fmt.Errorf("ask %s for its certificate: %w", args.server(), err)
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0], nil // a client's handshake fails without a certificate
}

// firstCertificate returns the first certificate of a PEM file, which may also have a key.
func firstCertificate(root rootfs.Root, file string) ([]byte, error) {
	rest, err := os.ReadFile(root.Path(file))
	if err != nil {
		return nil, err
	}
	for {
		var block *pem.Block
		if block, rest = pem.Decode(bytes.TrimPrefix(rest, []byte("\ufeff"))); block == nil {
			return nil, fmt.Errorf("read %s: it has no certificate in PEM format", host.Quoted(file))
		}
		if block.Type == "CERTIFICATE" {
			return block.Bytes, nil
		}
	}
}
