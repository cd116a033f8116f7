package modulecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/system/sshd"
)

const (
	dropInDir  = "/etc/ssh/sshd_config.d"
	dropInFile = dropInDir + "/00-golem.conf"
)

// A dropIn is a text for the file of the module sshd, which may be in place already.
type dropIn struct {
	host  *host.Host
	root  rootfs.Root
	text  string
	lines []sshd.Line
	// now is sshd as it is, and after is sshd with this text. isRead is false if sshd does not read the file.
	now, after *sshd.Server
	isRead     bool
	// doubts has a sentence for each login of which golem cannot tell whether it stays.
	doubts []string
}

func newDropIn(h *host.Host, text string) *dropIn {
	d := &dropIn{host: h, root: rootfs.Root(h.Root), text: text, lines: sshd.ParseLines(text), now: sshd.New(h)}
	d.after, d.isRead = d.now.WithDropIn(dropInFile, text)
	return d
}

func currentDropIn(h *host.Host) *dropIn { return newDropIn(h, rootfs.Root(h.Root).Read(dropInFile)) }

// An objection is a sentence or two on why a drop-in must not be used.
type objection struct {
	text string
	// isOfInputs is true if the module's own inputs are at fault. A leaf above may still remove any other cause.
	isOfInputs bool
}

func (o *objection) Error() string { return o.text }

func object(format string, args ...any) error { return &objection{text: fmt.Sprintf(format, args...)} }

// wordsOf returns the words of all lines with a keyword.
func wordsOf(lines []sshd.Line, keyword string) (words []string) {
	for _, line := range lines {
		if line.Keyword == keyword {
			words = append(words, line.Words...)
		}
	}
	return words
}

// hostLines returns the lines with a keyword in all files but the module's.
func hostLines(s *sshd.Server, keyword string) []sshd.Line {
	return slices.DeleteFunc(s.Lines(keyword), func(l sshd.Line) bool { return l.File == dropInFile })
}

// foresee returns the lines for a plan: one that refuses it, or else warnings. It starts sshd only for a new text.
func (d *dropIn) foresee(ctx context.Context, isRootLoginUnset bool) (lines []string, err error) {
	if line, isStricter := hostRootLogin(d.now); isStricter && isRootLoginUnset && len(wordsOf(d.lines, "permitrootlogin")) > 0 {
		lines = append(lines, warning("Root may log in with a key, although %s says %q: the module overrides it. "+
			"Write root_login = false to refuse root, or root_login = true to keep this.", line.Place(), line.Text))
	}
	if err := d.checkOtherUsers(); err != nil && !d.changesUsers() {
		lines = append(lines, warning("%v", err))
	}
	if len(d.now.Lines("ListenAddress")) > 0 && !d.changesPort() { // an earlier golem has accepted that port
		if err := d.checkAddresses(ctx); err != nil {
			lines = append(lines, warning("%v", err))
		}
	}
	lines = append(lines, d.warnOfLiftedAddresses()...)
	if d.text == d.root.Read(dropInFile) || !d.now.IsInstalled() {
		return lines, nil
	}
	lines = append(lines, d.warnOfMatchBlocks()...)
	if d.host.IsAhead() { // nobody is logged in, and the drop-in's validate tests the settings
		return lines, nil
	}
	if d.host.UID != 0 || lacksRunDir(d.root) {
		return append(lines, warning("The plan cannot tell whether you can still log in, because sshd -T needs root and the directory /run/sshd. "+
			"The apply asks before sshd reads the new file.")), nil
	}
	lost, err := d.warnOfLostLogins(ctx)
	if err != nil {
		return nil, err
	}
	lines = slices.Concat(lines, lost, d.warnOfFirewalld(ctx))
	err = d.checkNew(ctx)
	switch o, isObjection := errors.AsType[*objection](err); {
	case isObjection && o.isOfInputs:
		return []string{o.text}, nil
	case isObjection:
		return append(lines, warning("Unless a leaf above changes that, this one fails. %s", o.text)), nil
	}
	for _, doubt := range d.doubts {
		lines = append(lines, warning("%s", doubt))
	}
	return lines, err
}

// validate fails if the text must not replace the drop-in.
func (d *dropIn) validate(ctx context.Context) error {
	if err := makeRunDir(d.host); err != nil {
		return err
	}
	return d.checkNew(ctx)
}

func (d *dropIn) checkNew(ctx context.Context) error {
	if err := d.checkSettings(ctx); err != nil {
		return err
	}
	// An old second list is only warned of, so that it blocks no other change.
	if err := d.checkOtherUsers(); err != nil && d.changesUsers() {
		return err
	}
	if err := d.checkNewPort(ctx); err != nil || d.host.IsAhead() {
		return err
	}
	for _, user := range sshd.OwnUsers() {
		if err := d.checkKeepsLogin(ctx, user); err != nil {
			return err
		}
	}
	return nil
}

// checkInEffect fails unless sshd has the drop-in's settings, and listens on its port.
func (d *dropIn) checkInEffect(ctx context.Context) error {
	if err := makeRunDir(d.host); err != nil {
		return err
	}
	if err := d.checkSettings(ctx); err != nil {
		return err
	}
	return d.checkListens(ctx)
}

// checkSettings fails unless sshd accepts its configuration with the text, and takes each of its values.
func (d *dropIn) checkSettings(ctx context.Context) error {
	switch {
	case !d.now.IsInstalled() && rpm.Manages(d.host):
		return object(`sshd is not installed. Declare dnf "openssh-server" above this module.`)
	case !d.now.IsInstalled():
		return object(`sshd is not installed. Declare apt "openssh-server" above this module.`)
	case !d.isRead:
		return object("%s does not read drop-ins. Make this its first line: Include %s/*.conf", sshd.ConfigFile, dropInDir)
	}
	settings, err := d.after.Settings(ctx)
	if err != nil {
		if _, errNow := d.now.Settings(ctx); errNow != nil { // this message has the real files and lines
			return object("sshd rejects its configuration as it is: %v. Correct that first.", errNow)
		}
		return object("sshd rejects the new settings: %v.", err)
	}
	for _, line := range d.lines {
		if settings.Is(line.Keyword, line.Words[0]) {
			continue
		}
		place := "An earlier line of sshd's configuration"
		if earlier := hostLines(d.now, line.Keyword); len(earlier) > 0 {
			place = "The earlier " + earlier[0].Place()
		}
		return object("%s overrides %q. Remove that line.", place, line.Text)
	}
	return nil
}

func (d *dropIn) changesUsers() bool {
	return !slices.Equal(wordsOf(d.lines, "allowusers"), wordsOf(sshd.ParseLines(d.root.Read(dropInFile)), "allowusers"))
}

// checkOtherUsers fails if the text has a list of users, and another line adds to it.
func (d *dropIn) checkOtherUsers() error {
	users := wordsOf(d.lines, "allowusers")
	for _, line := range hostLines(d.now, "AllowUsers") {
		others := slices.DeleteFunc(slices.Clone(line.Words), func(pattern string) bool {
			name, _, _ := strings.Cut(pattern, "@")
			return slices.Contains(users, name) || slices.Contains(users, pattern)
		})
		if len(users) > 0 && len(others) > 0 {
			return object("sshd also admits %s, because %s says %q, and such lines add up. Remove that line, or add to users.",
				strings.Join(others, ", "), line.Place(), line.Text)
		}
	}
	return nil
}

// checkKeepsLogin fails if a user may be able to log in now, and could not with the text.
func (d *dropIn) checkKeepsLogin(ctx context.Context, user string) error {
	client := sshd.OwnClient()
	before, err := d.now.Login(ctx, user, client)
	if err != nil || before.Verdict == sshd.Refused {
		return err
	}
	after, err := d.after.Login(ctx, user, client)
	switch {
	case err != nil || after.Verdict == sshd.Possible:
		return err
	case after.Verdict == sshd.Unknown:
		d.doubts = append(d.doubts, fmt.Sprintf("golem cannot tell whether %s can log in afterwards: %s. Apply with --confirm-within 5m.", user, after.Reason))
		return nil
	case after.Setting == "AllowUsers" || after.Setting == "PermitRootLogin":
		return &objection{fmt.Sprintf(
			"This would lock %s out: sshd would not admit that user. Change users or root_login, or apply it as another user.", user), true}
	}
	return object("This would lock %s out: %s. Add a key above this module, or apply it as a user who has one.", user, after.Reason)
}
