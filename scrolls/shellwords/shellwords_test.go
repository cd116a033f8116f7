package shellwords

import (
	"strings"
	"testing"
)

func TestAnOperatorIsCertainUnlessTheProgramMayTakeIt(t *testing.T) {
	for want, lines := range map[bool][]string{
		true: {"echo x > /f", "ls -l >> /f", "a -q && b", "a || b", "cat f | wc", "grep -q a f && b", "test -f a && b", "cut -d | -f 1 f > g"},
		false: {
			"cut -d | -f 1", "cut -d > f", "grep -c > f", "test a > b", "sudo expr a | b", "dpkg --compare-versions 2 >> 1.0", "echo a >",
			"nft add rule t c tcp dport > 1024", "rm ~/a", "ssh db a && b",
		},
	} {
		for _, line := range lines {
			if _, isCertain := Find(strings.Fields(line), func(string) bool { return false }); isCertain != want {
				t.Errorf("%s is certain: %v", line, isCertain)
			}
		}
	}
}
