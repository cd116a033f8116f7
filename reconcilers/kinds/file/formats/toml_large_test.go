package formats

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestALargeTOMLTextIsReadAsTheLibraryReadsIt(t *testing.T) {
	key := rapid.Custom(func(t *rapid.T) string {
		return strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", `"a"`, "''"}), 1, 3).Draw(t, "names"), ".")
	})
	values := []string{
		"1", "0x1F", "1_000", "-0.5e3", "nan", "true", `"é\n"`, "'''\nx'''", "1979-05-27", "1979-05-27 07:32:00Z", "07:32:00", "[]", "{}",
		"[1, [false], {a = 1}, {a = 2}]", "{a.b = 1, a.c = 2}", "{a = 1, a = 2}", "{a = {}, a.b = 1}", "1979-13-01", "99999999999999999999", "01", "é",
	}
	statement := rapid.Custom(func(t *rapid.T) string {
		form := rapid.SampledFrom([]string{"[KEY]", "[[KEY]]", "KEY = 1 # one", "KEY = VALUE"}).Draw(t, "form")
		return strings.NewReplacer("KEY", key.Draw(t, "key"), "VALUE", rapid.SampledFrom(values).Draw(t, "value")).Replace(form)
	})
	rapid.Check(t, func(t *rapid.T) {
		valid := ""
		for _, next := range rapid.SliceOfN(statement, 1, 30).Draw(t, "statements") {
			text := valid + next + "\n"
			want, wantErr := decodeTOML([]byte(text))
			got, err := decodeLargeTOML([]byte(text))
			if (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s\ngot %v, %v\nwant %v, %v", text, got, err, want, wantErr)
			}
			if place, ok := errors.AsType[*PlaceError](err); !ok {
				valid = text
			} else if place.Line <= strings.Count(valid, "\n") {
				t.Fatalf("%s\nthe error is not in the last statement: %v", text, err)
			}
		}
	})
}

func TestALargeTOMLTextNamesThePlaceOfItsError(t *testing.T) {
	var tables strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&tables, "[t%d]\nport = 1\n", i)
	}
	for last, want := range map[string]string{
		"[t7]":           "key t7 is already defined", // the library, which is slow here, says "already exists"
		"x = 1979-13-01": "impossible date",
		"x = é":          "U+00E9",
		"x = [":          "array",
	} {
		_, err := parsedTOML([]byte("\ufeff" + tables.String() + last))
		if place, ok := errors.AsType[*PlaceError](err); !ok || place.Line != 10_001 || !strings.Contains(place.Why, want) {
			t.Errorf("%s: %v, want %q in line 10001", last, err, want)
		}
	}
}

func TestAKeyOfALargeTOMLTextHasALimitedDepth(t *testing.T) {
	decode := func(dots int) error {
		_, err := decodeLargeTOML([]byte(strings.Repeat("a.", dots) + "b = 1\n"))
		return err
	}
	if at, past := decode(maxDepth+1), decode(maxDepth+2); at != nil || past == nil || !strings.Contains(past.Error(), "too many parts") {
		t.Errorf("%.100v at the limit, and %.100v past it", at, past)
	}
}

func TestTheTwoTextsOfAnEditAreParsedOnceWhateverTheirSize(t *testing.T) {
	var texts memo[byte]
	parsed := ""
	for _, letter := range "ababcba" {
		got, err := texts.of([]byte(strings.Repeat(string(letter), maxMemo)), func(text []byte) (byte, error) {
			parsed += string(text[0])
			return text[0], nil
		})
		if err != nil || rune(got) != letter {
			t.Fatalf("%c, %v; want %c", got, err, letter)
		}
	}
	if want := "abca"; parsed != want {
		t.Errorf("parsed %s, want %s", parsed, want)
	}
}
