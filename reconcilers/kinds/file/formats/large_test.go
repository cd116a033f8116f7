package formats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// largeText is a YAML or TOML text that is large enough to be read in pieces.
func largeText(format string) []byte {
	var b strings.Builder
	for i := 0; b.Len() < 2*largeTOML; i++ {
		if format == "yaml" {
			fmt.Fprintf(&b, "host%d:\n  address: 10.0.0.%d # c\n  roles:\n  - web\n  - db\n\"quoted %d\": |\n  text\n\n", i, i%256, i)
		} else {
			fmt.Fprintf(&b, "[host%d]\naddress = \"10.0.0.%d\" # c\ndeep.port = %d\nroles = [\n  \"web\",\n]\n\n[[list]]\nname = \"n%d\"\n", i, i%256, i, i)
		}
	}
	return []byte(b.String())
}

// TestIncrementalParsingOfLargeTextsAgreesWithAFullParse: edits of a large text do not read all of it anew, and know what it says
// all the same. They come off to the byte.
func TestIncrementalParsingOfLargeTextsAgreesWithAFullParse(t *testing.T) {
	for _, format := range []string{"yaml", "toml"} {
		found := largeText(format)
		wishes := []Wish{
			{Steps: dotted("host3.address"), Value: "golem"},
			{Steps: dotted("host5.address"), Value: []any{"a", "b"}},
			{Steps: dotted("host7.roles"), Value: "x", Member: true},
			{Steps: dotted("host8.address"), Absent: true},
			{Steps: dotted("host9.new"), Value: json.Number("1")},
			{Steps: dotted("host3.address"), Value: "again"},
		}
		if format == "toml" {
			wishes = append(wishes, Wish{Steps: dotted("host4.deep.port"), Value: "p"},
				Wish{Steps: []Step{{Name: "list"}, {Index: 2, Place: true}, {Name: "name"}}, Value: "golem"})
		}
		text, receipts := found, []json.RawMessage{}
		for _, w := range wishes {
			out, receipt, err := Formats[format].Put(text, w)
			if err != nil {
				t.Fatalf("%s, %v: %v", format, w, err)
			}
			var is, want any
			if format == "yaml" {
				is, _ = readYAML(out)
				want, _ = parseYAML(out, true)
			} else {
				is, _ = readTOML(out)
				want, _ = parsedTOML(out)
			}
			if !reflect.DeepEqual(is, want) {
				t.Errorf("%s, %v: it is not known what the text says", format, w)
			}
			text, receipts = out, append(receipts, receipt)
		}
		his := []byte("\n# his\n")
		for _, more := range [][]byte{nil, his} { // without and with what somebody else wrote
			off := append(bytes.Clone(text), more...)
			for i, w := range slices.Backward(wishes) {
				off = Formats[format].Peel(off, w, receipts[i])
				if format == "toml" {
					is, _ := readTOML(off)
					if want, _ := parsedTOML(off); !reflect.DeepEqual(is, want) {
						t.Errorf("%v off: it is not known what the text says", w)
					}
				}
			}
			if !bytes.Equal(off, append(bytes.Clone(found), more...)) {
				t.Errorf("%s: the edits do not come off to the byte", format)
			}
		}
	}
}
