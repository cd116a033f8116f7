package testcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/scrolls"
)

const (
	networkAdvice = "This step needs a network, and the test has none. Leave that part out with: when = !host.test. " +
		"Or add --network, if the scroll's commands and services may reach every server that this machine can."
	otherHostAdvice = "This step needs a host of the inventory, which a test must not reach. Give the scroll a stand-in for that host with: " +
		"when = host.test. Or leave that part out with --exclude."
	testValuesAdvice = "commit a file with values for tests, and add --var-file FILE"
)

// networkErrors matches the messages of libc, Go, apt, git, curl, wget, pip, npm, nginx and Java on a host without a network.
// The message of curl and git for an address names no cause; the first group has that address.
var networkErrors = pattern.Of(`Failed to connect to (\S+) port|` +
	`(?i:network is unreachable|temporary failure (in name resolution|resolving)|(could not|couldn't) resolve|resolve host address|` +
	`lookup \S+( on \S+)?: |name or service not known|EAI_AGAIN|ENETUNREACH|host not found in|UnknownHostException|from versions: none|unable to locate package)`)

// otherHostErrors matches the messages for the container's routes to sandbox.Identity.Others.
var otherHostErrors = pattern.Of(`(?i)no route to host|host is unreachable|EHOSTUNREACH|connect to [^()]* \(113\)`)

// connectionAdvice returns the advice for a failed step whose output shows an attempt to reach another machine, or "".
func connectionAdvice(output string, hosts []*scrolls.Member) string {
	output = strings.Join(strings.Fields(output), " ") // a report wraps its lines
	if len(hosts) > 0 && otherHostErrors().MatchString(output) {
		return otherHostAdvice
	}
	const context = 80 // the bytes on each side of a message in which its program names the server
	advice := ""
	for _, at := range networkErrors().FindAllStringSubmatchIndex(output, -1) {
		if at[2] >= 0 && slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, output[at[2]:at[3]]) {
			continue
		}
		if namesHost(output[max(at[0]-context, 0):min(at[1]+context, len(output))], hosts) {
			return otherHostAdvice
		}
		advice = networkAdvice
	}
	return advice
}

// missingSecrets lists the secrets that a load has had to do without.
type missingSecrets struct {
	variables []string // those that got a placeholder, like "var.token"
	encrypted error    // names a file that was not decrypted
}

// useIn makes a load give placeholders to the secrets that it lacks, and record them.
func (s *missingSecrets) useIn(o *scrolls.Options, path string) {
	*s = missingSecrets{encrypted: scrolls.CheckKey(path, *o)}
	o.Placeholder = func(variable string) string {
		if name := "var." + variable; !slices.Contains(s.variables, name) {
			s.variables = append(s.variables, name)
		}
		return placeholder(variable)
	}
}

func (s *missingSecrets) skipped(hasNetwork bool) (all []skipped) {
	for _, name := range s.variables {
		all = append(all, skipped{Name: name, Reason: "a placeholder stands in for the secret"})
	}
	if s.encrypted != nil {
		reason := "a test decrypts only with --identity"
		if hasNetwork {
			reason = "a test with --network decrypts nothing"
		}
		all = append(all, skipped{Name: "encrypted variables", Reason: reason})
	}
	return all
}

// advice returns the advice for a step that may have failed for lack of a secret, or "".
func (s *missingSecrets) advice() string {
	switch {
	case len(s.variables) > 0:
		return fmt.Sprintf("The test has only a placeholder for %s. If that is the cause, %s.", phrases.AndList(s.variables), testValuesAdvice)
	case s.encrypted != nil:
		return "The test has not decrypted the scroll's variables. If that is the cause, " + testValuesAdvice + "."
	}
	return ""
}

// explain adds the missing secrets to the first error that a load has found, because they may be its cause.
func (s *missingSecrets) explain(err error) error {
	diags, ok := errors.AsType[*scrolls.Diagnostics](err)
	if !ok {
		return err
	}
	i := 0
	for i < len(diags.All) && !diags.All[i:i+1].HasErrors() { // skip the warnings
		i++
	}
	if i == len(diags.All) {
		return err
	}
	first := *diags.All[i] // the parse cache shares its diagnostics among loads
	switch {
	case first.Summary == "Variable is missing" && s.encrypted != nil:
		first.Detail += fmt.Sprintf("\n\ngolem could not %s. Only a secret string gets a placeholder; for any other, %s.", s.encrypted, testValuesAdvice)
	case len(s.variables) > 0:
		first.Detail += "\n\n" + s.advice()
	}
	diags.All[i] = &first
	return err
}
