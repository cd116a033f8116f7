package funcs

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
)

func TestADecodingFunctionChecksItsTextOnce(t *testing.T) {
	checks := 0
	decode := withNormalizedInput(stringFunc(decodeURL), func(text string) (string, error) {
		checks++
		return text, nil
	})
	if got, err := decode.Call([]cty.Value{cty.StringVal("a+b")}); err != nil || !got.RawEquals(cty.StringVal("a b")) || checks != 1 {
		t.Errorf("%#v, %v after %d checks; want \"a b\" after one", got, err, checks)
	}
}
