package released

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// What a field's value may become, by the field's name; any other keeps its value.
var (
	releasedTimes = []string{"time", "at", "started", "until", "elapsed"}
	releasedIDs   = []string{"journal", "version", "seq"} // seq: there may be more events between
	releasedTexts = []string{"reason", "message", "cause", "hint", "text", "failures", "irreversible", "stays", "lines"}
)

// lostFields names what a released value had and today's has not. Objects may have more
// fields, and lists more members between those that were there.
func lostFields(at string, was, is any) []string {
	switch was := was.(type) {
	case map[string]any:
		now, ok := is.(map[string]any)
		if !ok {
			break
		}
		var lost []string
		for name, value := range was {
			today, there := now[name]
			if !there {
				lost = append(lost, fmt.Sprintf("%s.%s is gone; it was %.200v", at, name, value))
			} else if !free(name, value, today) {
				lost = append(lost, lostFields(at+"."+name, value, today)...)
			}
		}
		slices.Sort(lost)
		return lost
	case []any:
		if now, ok := is.([]any); ok {
			return lostMembers(at, was, now)
		}
	default:
		if was == is {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s was %.200v, and is %.200v", at, was, is)}
}

// lostMembers is lostFields of lists: each member has to be there still, in the same order.
func lostMembers(at string, was, is []any) []string {
	if tellsUndo(at, was) {
		return lostUndone(at, was, is)
	}
	next := 0
	for i, value := range was {
		here := fmt.Sprintf("%s[%d]", at, i)
		found := slices.IndexFunc(is[next:], func(today any) bool { return lostFields(here, value, today) == nil })
		switch {
		case found >= 0:
			next += found + 1
		case next < len(is):
			return lostFields(here, value, is[next])
		default:
			return []string{fmt.Sprintf("%s is gone; it was %.200v", here, value)}
		}
	}
	return nil
}

// tellsUndo says that a list tells what was undone, or in which leaves. After the first release that order was put
// right: it went by the latest change of each glyph, so that an undo could miss what it needed.
func tellsUndo(at string, members []any) bool {
	return strings.HasSuffix(at, ".leaves") || slices.ContainsFunc(members, func(member any) bool {
		object, _ := member.(map[string]any)
		return object["op"] == "remove"
	})
}

// lostUndone is lostMembers in any order. Which glyphs an event of type "enacting" is about follows from the order.
func lostUndone(at string, was, is []any) []string {
	is = slices.Clone(is)
	for i, value := range was {
		here := fmt.Sprintf("%s[%d]", at, i)
		object, _ := value.(map[string]any)
		found := slices.IndexFunc(is, func(today any) bool { return lostFields(here, value, today) == nil })
		if found >= 0 {
			is = slices.Delete(is, found, found+1)
			continue
		}
		same := slices.IndexFunc(is, func(today any) bool {
			now, _ := today.(map[string]any)
			return now["key"] == object["key"] && now["type"] == object["type"]
		})
		switch {
		case object["type"] == "enacting":
		case same >= 0:
			return lostFields(here, value, is[same])
		default:
			return []string{fmt.Sprintf("%s is gone; it was %.200v", here, value)}
		}
	}
	return nil
}

// free says that a field of this name may have today's value in place of the one it had: a
// time another time, an id another id, and a text for people any words.
func free(name string, was, is any) bool {
	if fmt.Sprintf("%T", was) != fmt.Sprintf("%T", is) {
		return false
	}
	text, isText := is.(string)
	switch {
	case slices.Contains(releasedTimes, name):
		_, err := time.Parse(time.RFC3339, text)
		return !isText || err == nil
	case slices.Contains(releasedIDs, name):
		return true
	case slices.Contains(releasedTexts, name) && isText:
		return was == "" || text != ""
	case slices.Contains(releasedTexts, name):
		return texts(was) && texts(is)
	}
	return false
}

// texts says that a value is a list with texts in it, and nothing else.
func texts(v any) bool {
	list, _ := v.([]any)
	return len(list) > 0 && !slices.ContainsFunc(list, func(member any) bool { _, ok := member.(string); return !ok })
}

// TestLostFieldsAreFound: what the comparison with a release is for.
func TestLostFieldsAreFound(t *testing.T) {
	was := `{"a": 1, "time": "2026-01-02T03:04:05Z", "reason": "old words", "list": [{"x": "1"}, {"x": "2"}]}`
	for is, lost := range map[string]string{
		was: "",
		`{"a": 1, "b": 2, "time": "2027-01-02T03:04:05Z", "reason": "new ones", "list": [{"x": "0"}, {"x": "1", "y": 1}, {"x": "2"}]}`: "",
		`{"time": "2026-01-02T03:04:05Z", "reason": "old words", "list": [{"x": "1"}, {"x": "2"}]}`:                                    "[0].a is gone; it was 1",
		`{"a": "1", "time": "2026-01-02T03:04:05Z", "reason": "old words", "list": [{"x": "1"}, {"x": "2"}]}`:                          "[0].a was 1, and is 1",
		`{"a": 1, "time": "yesterday", "reason": "old words", "list": [{"x": "1"}, {"x": "2"}]}`:                                       "[0].time was 2026-01-02T03:04:05Z, and is yesterday",
		`{"a": 1, "time": "2026-01-02T03:04:05Z", "reason": "", "list": [{"x": "1"}, {"x": "2"}]}`:                                     "[0].reason was old words, and is ",
		`{"a": 1, "time": "2026-01-02T03:04:05Z", "reason": "old words", "list": [{"x": "2"}, {"x": "1"}]}`:                            "[0].list[1] is gone; it was map[x:2]",
		`{"a": 1, "time": "2026-01-02T03:04:05Z", "reason": "old words", "list": [{"x": "1"}, {"x": "3"}]}`:                            "[0].list[1].x was 2, and is 3",
	} {
		got := lostFields("", documents(t, "was", was), documents(t, "is", is))
		if fmt.Sprint(got) != fmt.Sprint([]string{lost}) && (lost != "" || got != nil) {
			t.Errorf("%s\nhas lost %q, want %q", is, got, lost)
		}
	}
	was = `[{"op": "remove", "key": "a"}, {"op": "remove", "key": "b"}]`
	for is, lost := range map[string]string{
		`[{"op": "remove", "key": "b"}, {"op": "remove", "key": "a"}]`: "",
		`[{"op": "remove", "key": "b"}, {"op": "remove", "key": "c"}]`: "[0][0] is gone; it was map[key:a op:remove]",
		`[{"op": "remove", "key": "b"}, {"op": "repair", "key": "a"}]`: "[0][0].op was remove, and is repair",
	} {
		if got := lostFields("", documents(t, "was", was), documents(t, "is", is)); fmt.Sprint(got) != fmt.Sprint([]string{lost}) && (lost != "" || got != nil) {
			t.Errorf("%s\nhas lost %q, want %q", is, got, lost)
		}
	}
}
