package formats

import "testing"

func TestPostfixReadsTheDeclaredValue(t *testing.T) {
	wish := func(value any, names ...string) Wish {
		return Wish{Steps: steps(names...), Value: value, Dialect: "postfix"}
	}
	const long = "a =\n  permit_mynetworks,\n# why\n\n\t{ x = y }\nb = 1\n"
	runLineCases(t, ini, []lineCase{
		{"a key needs no section", "biff = no\n", wish("loopback-only", "inet_interfaces"), "biff = no\ninet_interfaces = loopback-only\n", ""},
		{"the key of an older scroll", "biff = no\n", wish("yes", "", "biff"), "biff = yes\n", ""},
		{"a switch", "biff = no\n", wish(true, "biff"), "biff = yes\n", ""},
		{"brackets, dollars, quotes and # are text", "a = x # y\n", wish(`[mail.test]:587 $b "c" #d;`, "a"), `a = [mail.test]:587 $b "c" #d;` + "\n", ""},
		{"the last line counts", "a = 1\na = 2\n", wish("3", "a"), "a = 1\na = 3\n", ""},
		{"an empty value", "relayhost = a\n", wish("", "relayhost"), "relayhost = \n", ""},
		{"a value over several lines is replaced whole", long, wish("reject", "a"), "a = reject\nb = 1\n", ""},
		{"the same value on one line is no change", long, wish("permit_mynetworks, { x = y }", "a"), long, ""},
		{"a continuation is no setting", "a = 1\n  b = 2\n", wish("3", "b"), "a = 1\n  b = 2\nb = 3\n", ""},
		{"such a value goes whole", long, Wish{Steps: steps("a"), Absent: true, Dialect: "postfix"}, "b = 1\n", ""},
	})
}
