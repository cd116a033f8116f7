package kernellog

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

var (
	// victimLine captures the kind of limit, and the victim's pid and name.
	victimLine = pattern.Of(`(Memory cgroup out|Out) of memory[^:]*: Killed process (\d+) \((.*?)\) total-vm`)
	// choiceLine precedes a victimLine, unless the kernel limits the rate of its messages. It captures the victim's unit and pid.
	choiceLine = pattern.Of(`oom-kill:.*task_memcg=[^,]*/([^/,]+\.service|(?:docker|libpod)-[^/,]{12})[^,]*,task=.*,pid=(\d+)`)
)

// Kills returns a sentence for each process that the kernel killed for memory, followed by the next step.
func (e Events) Kills() (sentences []string) {
	if e.kills <= 0 {
		return nil
	}
	units, isOnlyAtLimits := map[string]string{}, true
	for _, line := range e.lines {
		if choice := choiceLine().FindStringSubmatch(line); choice != nil {
			units[choice[2]] = " of " + choice[1]
		}
		victim := victimLine().FindStringSubmatch(line)
		if victim == nil {
			continue
		}
		why := "it reached its memory limit"
		if victim[1] == "Out" {
			why, isOnlyAtLimits = "the host was out of memory", false
		}
		sentences = append(sentences, fmt.Sprintf("During this run, the kernel killed %s (process %s%s): %s.", victim[3], victim[2], units[victim[2]], why))
	}
	if unnamed := e.kills - len(sentences); unnamed > 0 {
		isOnlyAtLimits = false
		sentences = append(sentences, fmt.Sprintf(
			"During this run, the kernel killed processes for memory, and golem could not read the names of %d from the kernel's log.", unnamed))
	}
	if isOnlyAtLimits {
		return sentences
	}
	return append(sentences, "To prevent that, "+host.MemoryHint+".")
}

var (
	// passingField matches the fields by which two reports of one of AppArmor's denials differ, or that tell nothing of its cause.
	passingField = pattern.Of(` (pid|comm|fsuid|ouid|class|requested_mask)=("[^"]*"|\S+)|\x1d.*`)
	// selinuxDenial matches a denial by the kernel or by a program like systemd, up to its last field. In permissive mode, none counts.
	selinuxDenial = pattern.Of(`avc: +denied .* tclass=\w+( permissive=\d)?`)
	// passingSELinuxField is passingField for SELinux.
	passingSELinuxField = pattern.Of(` (pid|dev|ino|auid|uid|gid|permissive)=("[^"]*"|\S+)`)
	deniedName          = pattern.Of(` (?:(?:name|path)="([^"]+)"|(?:src|dest)=(\d+))`)
	// hexField matches a text that the kernel has encoded, because it has a space, a quote or a byte outside ASCII.
	hexField = pattern.Of(` (name|name2|srcname|target|profile|peer|path|comm)=((?:[0-9A-F]{2})+)\b`)
)

// denialIn returns the denial of AppArmor or SELinux in a line of the log, or "".
func denialIn(line string) string {
	if at := strings.Index(line, `apparmor="DENIED"`); at >= 0 {
		return decodeFields(passingField().ReplaceAllString(line[at:], ""))
	}
	denial := selinuxDenial().FindString(line)
	if denial == "" || strings.HasSuffix(denial, "permissive=1") {
		return ""
	}
	denial = strings.Replace(strings.Replace(denial, "avc:  denied  ", "avc: denied ", 1), "} for  ", "} for ", 1)
	return "SELinux " + decodeFields(passingSELinuxField().ReplaceAllString(denial, ""))
}

// decodeFields makes the texts of a denial readable, for people and for the masking of secrets.
func decodeFields(denial string) string {
	return hexField().ReplaceAllStringFunc(denial, func(field string) string {
		name, encoded, _ := strings.Cut(field, "=")
		text, _ := hex.DecodeString(encoded) // hexField has only whole bytes
		return name + `="` + string(text) + `"`
	})
}

const maxDenials = 3

// Denials quotes a few denials. If some are about a path or a port that a text mentions, it quotes only those.
func (e Events) Denials(text string) []string {
	var all, mentioned []string
	for _, line := range e.lines {
		quote := denialIn(line)
		if quote == "" || slices.Contains(all, quote) {
			continue
		}
		all = append(all, quote)
		if name := deniedName().FindStringSubmatch(quote); name != nil && strings.Contains(text, name[1]+name[2]) {
			mentioned = append(mentioned, quote)
		}
	}
	if len(mentioned) > 0 {
		all = mentioned
	}
	return all[:min(len(all), maxDenials)]
}
