package checks

import (
	"strconv"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// An expectedStatus defines the status codes that pass an http check.
type expectedStatus struct {
	code    int
	isLimit bool // if true, any status lower than the field code passes
}

func statusOf(a scrolls.Attrs) expectedStatus {
	if a["status_below"] != nil {
		return expectedStatus{code: port.Int(a, "status_below", 0), isLimit: true}
	}
	return expectedStatus{code: port.Int(a, "status", 200)}
}

func (s expectedStatus) accepts(code int) bool {
	if s.isLimit {
		return code < s.code
	}
	return code == s.code
}

func (s expectedStatus) followsRedirects() bool { return !s.isLimit && s.code/100 != 3 }

func (s expectedStatus) String() string {
	if s.isLimit {
		return "below " + strconv.Itoa(s.code)
	}
	return strconv.Itoa(s.code)
}

// checkStatus validates the arguments status and status_below of an http check.
func checkStatus(a scrolls.Attrs) (problems []scrolls.Problem) {
	for _, attr := range []string{"status", "status_below"} {
		if n := port.Int(a, attr, 200); n < 100 || n > 599 {
			problems = append(problems, scrolls.Problem{Attr: attr, Summary: "Invalid HTTP status", Detail: "A status of HTTP is a whole number from 100 to 599."})
		}
	}
	if a["status"] != nil && a["status_below"] != nil {
		problems = append(problems, scrolls.Problem{Attr: "status_below", Summary: "Conflicting arguments", Detail: "Write either status or status_below."})
	}
	return problems
}
