package funcs

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"net/url"
	"path"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	ctyyaml "github.com/zclconf/go-cty-yaml"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// Sensitive is the mark on values that must not be shown.
var Sensitive = sensitiveMark{}

type sensitiveMark struct{}

// A TraceMark records that a value derives from a module's output. It hides nothing, so nonsensitive keeps it.
type TraceMark struct{ Module, Hash string }

// MaxValue is the size limit of a value, in bytes. Functions that can multiply a string's length, like join, check it.
const MaxValue = 64 << 20

// Pure returns a new map of the functions that depend only on their arguments, under terraform's names. None reads the
// clock or returns random values, because a plan must be repeatable.
func Pure() map[string]function.Function {
	return map[string]function.Function{
		// numbers
		"abs": stdlib.AbsoluteFunc, "ceil": stdlib.CeilFunc, "floor": stdlib.FloorFunc, "log": stdlib.LogFunc,
		"max": stdlib.MaxFunc, "min": stdlib.MinFunc, "parseint": stdlib.ParseIntFunc, "pow": stdlib.PowFunc,
		"signum": stdlib.SignumFunc,
		// strings
		"chomp": stdlib.ChompFunc, "format": limitFormatWidth(stdlib.FormatFunc, false), "formatlist": limitFormatWidth(stdlib.FormatListFunc, true),
		"indent": indentFunc, "join": joinFunc, "lower": stdlib.LowerFunc, "regex": stdlib.RegexFunc,
		"regexall": stdlib.RegexAllFunc, "replace": replaceFunc, "split": stdlib.SplitFunc,
		"strrev": stdlib.ReverseFunc, "substr": stdlib.SubstrFunc, "title": stdlib.TitleFunc, "trim": stdlib.TrimFunc,
		"trimprefix": stdlib.TrimPrefixFunc, "trimspace": stdlib.TrimSpaceFunc, "trimsuffix": stdlib.TrimSuffixFunc,
		"upper": stdlib.UpperFunc, "startswith": stringPredicate(strings.HasPrefix), "endswith": stringPredicate(strings.HasSuffix),
		"strcontains": stringPredicate(strings.Contains),
		// collections
		"chunklist": stdlib.ChunklistFunc, "coalesce": coalesceFunc, "coalescelist": stdlib.CoalesceListFunc,
		"compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc, "contains": stdlib.ContainsFunc,
		"distinct": distinctFunc, "element": stdlib.ElementFunc, "flatten": stdlib.FlattenFunc,
		"keys": stdlib.KeysFunc, "length": lengthFunc, "lookup": lookupFunc, "merge": stdlib.MergeFunc,
		"one": oneFunc, "range": stdlib.RangeFunc, "reverse": stdlib.ReverseListFunc,
		"setintersection": stdlib.SetIntersectionFunc, "setproduct": setProductFunc,
		"setsubtract": stdlib.SetSubtractFunc, "setunion": stdlib.SetUnionFunc, "slice": stdlib.SliceFunc,
		"alltrue": boolListFunc(true), "anytrue": boolListFunc(false), "index": indexFunc, "matchkeys": matchKeysFunc,
		"transpose": transposeFunc,
		"sort":      stdlib.SortFunc, "sum": sumFunc, "values": stdlib.ValuesFunc, "zipmap": stdlib.ZipmapFunc,
		// types
		"can": tryfunc.CanFunc, "try": tryfunc.TryFunc,
		"tobool":   stdlib.MakeToFunc(cty.Bool),
		"tolist":   toCollection(cty.List(cty.DynamicPseudoType)),
		"tomap":    toCollection(cty.Map(cty.DynamicPseudoType)),
		"tonumber": stdlib.MakeToFunc(cty.Number),
		"toset":    toCollection(cty.Set(cty.DynamicPseudoType)),
		"tostring": stdlib.MakeToFunc(cty.String),
		// encoding
		"csvdecode": csvDecodeFunc, "jsondecode": jsonDecodeFunc, "jsonencode": stdlib.JSONEncodeFunc,
		"base64encode": stringFunc(func(s string) (string, error) { return base64.StdEncoding.EncodeToString([]byte(s)), nil }),
		"base64decode": stringFunc(decodeBase64),
		"urlencode":    stringFunc(func(s string) (string, error) { return url.QueryEscape(s), nil }),
		"urldecode":    stringFunc(decodeURL),
		"yamlencode":   ctyyaml.YAMLEncodeFunc, "yamldecode": yamlDecodeFunc,
		"textencodebase64": textEncodeFunc, "textdecodebase64": textDecodeFunc,
		"base64sha256": stringFunc(hashWith(sha256.New, base64.StdEncoding.EncodeToString)),
		"base64sha512": stringFunc(hashWith(sha512.New, base64.StdEncoding.EncodeToString)),
		"md5":          stringFunc(hashWith(md5.New, hex.EncodeToString)), "sha1": stringFunc(hashWith(sha1.New, hex.EncodeToString)),
		"sha256": stringFunc(hashWith(sha256.New, hex.EncodeToString)), "sha512": stringFunc(hashWith(sha512.New, hex.EncodeToString)),
		"uuidv5": uuidFunc,
		// dates
		"formatdate": stdlib.FormatDateFunc, "timeadd": stdlib.TimeAddFunc, "timecmp": timeCompareFunc,
		// networks
		"cidrhost": cidrFunc([]string{"number"}, cidrHost), "cidrnetmask": cidrFunc(nil, cidrNetmask),
		"cidrsubnet": cidrFunc([]string{"bits", "number"}, cidrSubnet), "cidrsubnets": cidrSubnetsFunc,
		// names of files
		"basename": stringFunc(func(s string) (string, error) { return path.Base(s), nil }),
		"dirname":  stringFunc(func(s string) (string, error) { return path.Dir(s), nil }),
		// marks
		"sensitive": markFunc(true), "nonsensitive": markFunc(false), "issensitive": isSensitiveFunc,
	}
}

var pureFuncs = sync.OnceValue(Pure)

// IsPure reports whether Pure has a function of this name.
func IsPure(name string) bool {
	_, ok := pureFuncs()[name]
	return ok
}

type params = []function.Parameter

// A Body computes a function's result from its arguments.
type Body = func(args []cty.Value) (cty.Value, error)

// StringParams returns parameters of type string.
func StringParams(names ...string) params {
	all := make(params, len(names))
	for i, name := range names {
		all[i] = function.Parameter{Name: name, Type: cty.String}
	}
	return all
}

// WithReturnType builds a function with the fixed return type t.
func WithReturnType(t cty.Type, takes params, fn Body) function.Function {
	return function.New(&function.Spec{
		Params: takes, Type: function.StaticReturnType(t),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) { return fn(args) },
	})
}

func stringFunc(fn func(string) (string, error)) function.Function { return OfString("text", fn) }

// OfString builds a function from string to string. name is the parameter's name in error messages.
func OfString(name string, fn func(string) (string, error)) function.Function {
	return WithReturnType(cty.String, StringParams(name), func(args []cty.Value) (cty.Value, error) {
		out, err := fn(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		return cty.StringVal(out), nil
	})
}

func hashWith(make func() hash.Hash, encode func([]byte) string) func(string) (string, error) {
	return func(s string) (string, error) {
		h := make()
		h.Write([]byte(s))
		return encode(h.Sum(nil)), nil
	}
}

func decodeBase64(s string) (string, error) {
	out, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		return "", fmt.Errorf("it is not base64: %w", err)
	}
	if !utf8.Valid(out) {
		return "", fmt.Errorf("what it holds is not UTF-8; a file takes it as content_base64")
	}
	return string(out), nil
}

// replaceFunc is terraform's replace: a pattern between slashes is a regular expression, anything else is literal.
var replaceFunc = WithReturnType(cty.String, StringParams("text", "old", "new"), func(args []cty.Value) (cty.Value, error) {
	old := args[1].AsString()
	if len(old) > 1 && old[0] == '/' && old[len(old)-1] == '/' {
		return replacePattern(args[0], old[1:len(old)-1], args[2])
	}
	if n := strings.Count(args[0].AsString(), old) * len(args[2].AsString()); n > MaxValue {
		return cty.NilVal, errTooLong
	}
	return stdlib.Replace(args[0], args[1], args[2])
})

func stringPredicate(fn func(text, part string) bool) function.Function {
	return WithReturnType(cty.Bool, StringParams("text", "part"), func(args []cty.Value) (cty.Value, error) {
		return cty.BoolVal(fn(args[0].AsString(), args[1].AsString())), nil
	})
}

// lengthFunc counts elements of a collection or characters of a string.
var lengthFunc = WithReturnType(cty.Number, params{
	{Name: "value", Type: cty.DynamicPseudoType, AllowDynamicType: true, AllowMarked: true},
}, func(args []cty.Value) (cty.Value, error) {
	value, marks := args[0].Unmark()
	t := value.Type()
	switch {
	case t == cty.String:
		n, err := stdlib.Strlen(value)
		return n.WithMarks(marks), err
	case t.IsObjectType():
		return cty.NumberIntVal(int64(len(t.AttributeTypes()))).WithMarks(marks), nil
	case t.IsTupleType() || t.IsCollectionType():
		return value.Length().WithMarks(marks), nil
	}
	return cty.NilVal, function.NewArgErrorf(0, "it is %s, not a string or a collection", t.FriendlyName())
})

// oneFunc returns the only element of a list, or null if the list is empty.
var oneFunc = WithReturnType(cty.DynamicPseudoType, params{{Name: "list", Type: cty.DynamicPseudoType}}, func(args []cty.Value) (cty.Value, error) {
	if !args[0].CanIterateElements() {
		return cty.NilVal, function.NewArgErrorf(0, "it is not a list, set or tuple")
	}
	switch args[0].LengthInt() {
	case 0:
		return cty.NullVal(cty.DynamicPseudoType), nil
	case 1:
		it := args[0].ElementIterator()
		it.Next()
		_, value := it.Element()
		return value, nil
	}
	return cty.NilVal, function.NewArgErrorf(0, "it has more than one element")
})

var sumFunc = WithReturnType(cty.Number, params{{Name: "list", Type: cty.List(cty.Number)}}, func(args []cty.Value) (cty.Value, error) {
	if args[0].LengthInt() == 0 {
		return cty.NilVal, function.NewArgErrorf(0, "it is empty. Where it may be, add a 0: sum(concat([0], …))")
	}
	total := cty.Zero
	for it := args[0].ElementIterator(); it.Next(); {
		_, value := it.Element()
		total = total.Add(value)
	}
	return total, nil
})

// markFunc builds the function sensitive (mark is true) or nonsensitive.
func markFunc(mark bool) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowNull: true, AllowMarked: true, AllowDynamicType: true}},
		Type:   func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if mark {
				return args[0].Mark(Sensitive), nil
			}
			value, marks := args[0].Unmark()
			for mark := range marks {
				if _, ok := mark.(TraceMark); ok {
					value = value.Mark(mark)
				}
			}
			return value, nil
		},
	})
}

var isSensitiveFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowNull: true, AllowMarked: true, AllowDynamicType: true}},
	Type:   function.StaticReturnType(cty.Bool),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		return cty.BoolVal(args[0].HasMark(Sensitive)), nil
	},
})
