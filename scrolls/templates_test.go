package scrolls

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

func TestATemplateIsParsedOnceAndFilledEachTime(t *testing.T) {
	const source = "port ${try(port)}\n"
	functions := map[string]function.Function{"try": tryfunc.TryFunc}
	e := newEvaluator(&Options{}, nil)
	e.enterRoot(".", nil)
	first, err := e.parseTemplate(source, "a.tftpl")
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range []string{"80", "443"} {
		got, err := e.renderTemplate(source, "a.tftpl", cty.ObjectVal(map[string]cty.Value{"port": cty.StringVal(port)}), functions)
		if err != nil || got.AsString() != "port "+port+"\n" {
			t.Errorf("with %s it makes %#v: %v", port, got, err)
		}
	}
	if _, err := e.renderTemplate(source, "twin.tftpl", cty.EmptyObjectVal, functions); err == nil || !strings.Contains(err.Error(), "(at twin.tftpl:1,") {
		t.Errorf("a mistake in a file with the same text is told as: %v", err)
	}
	if again, err := e.parseTemplate(source, "a.tftpl"); err != nil || again != first {
		t.Errorf("it is parsed again: %v", err)
	}
}
