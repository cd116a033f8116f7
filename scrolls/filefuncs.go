package scrolls

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"golang.org/x/text/unicode/norm"

	"golem/scrolls/funcs"
)

// functions returns the language's functions with their declared types, for golem explain and for editors.
func (e *evaluator) functions() map[string]function.Function {
	return e.addFileFuncs(funcs.Pure(), funcs.WithReturnType)
}

// fastFunctions returns the same functions for a load.
func (e *evaluator) fastFunctions() map[string]function.Function {
	e.pure = funcs.Fast()
	return e.addFileFuncs(maps.Clone(e.pure), funcs.FastWithReturnType)
}

// A functionMaker builds a function with a fixed return type.
type functionMaker func(cty.Type, []function.Parameter, funcs.Body) function.Function

// addFileFuncs adds the functions that read files or render templates to all. File names are relative to the current
// module's directory, and the contents become part of the scroll's digest.
func (e *evaluator) addFileFuncs(all map[string]function.Function, newTemplateFunc functionMaker) map[string]function.Function {
	fileFunc := func(encode func(name string, data []byte) (string, error)) function.Function {
		return e.diskFunc(cty.String, funcs.StringParams("path"), func(args []cty.Value) (cty.Value, error) {
			name := args[0].AsString()
			data, marks, err := e.readFile(name)
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			out, err := encode(name, data)
			if err != nil {
				return cty.NilVal, function.NewArgErrorf(0, "cannot use %q: %w", name, err)
			}
			return cty.StringVal(out).WithMarks(marks), nil
		})
	}
	sum := func(fn func([]byte) []byte, encode func([]byte) string) function.Function {
		return e.diskFunc(cty.String, funcs.StringParams("path"), func(args []cty.Value) (cty.Value, error) {
			data, _, err := e.readFile(args[0].AsString()) // a hash shows nothing of the file
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			return cty.StringVal(encode(fn(data))), nil
		})
	}
	all["file"] = fileFunc(utf8Text)
	all["filebase64"] = fileFunc(func(_ string, data []byte) (string, error) { return base64.StdEncoding.EncodeToString(data), nil })
	all["filemd5"] = sum(func(d []byte) []byte { s := md5.Sum(d); return s[:] }, hex.EncodeToString)
	all["filesha1"] = sum(func(d []byte) []byte { s := sha1.Sum(d); return s[:] }, hex.EncodeToString)
	all["filesha256"] = sum(func(d []byte) []byte { s := sha256.Sum256(d); return s[:] }, hex.EncodeToString)
	all["filesha512"] = sum(func(d []byte) []byte { s := sha512.Sum512(d); return s[:] }, hex.EncodeToString)
	all["filebase64sha256"] = sum(func(d []byte) []byte { s := sha256.Sum256(d); return s[:] }, base64.StdEncoding.EncodeToString)
	all["filebase64sha512"] = sum(func(d []byte) []byte { s := sha512.Sum512(d); return s[:] }, base64.StdEncoding.EncodeToString)
	all["fileexists"] = e.fileExistsFunc()
	all["fileset"] = e.fileSetFunc()
	all["templatefile"], all["templatestring"] = e.templateFuncs(all, newTemplateFunc)
	return all
}

// diskFunc builds a function whose first argument is a path. The function remembers its last results for each module's
// directory, so that a loop reads a file once.
func (e *evaluator) diskFunc(result cty.Type, takes []function.Parameter, body funcs.Body) function.Function {
	var recent funcs.RecentCalls[cty.Value]
	return funcs.WithReturnType(result, takes, func(args []cty.Value) (cty.Value, error) {
		name := args[0].AsString()
		key := slices.Concat(args, []cty.Value{cty.StringVal(e.absPath(name)), cty.StringVal(e.digestName(name))})
		value, err := recent.Result(key, func() (cty.Value, error) { return body(args) })
		if !e.isRemotePath(name) { // another instance of the module may have read the file first
			e.module.recordRead(name)
		}
		return value, err
	})
}

// utf8Text decodes a file's contents to a string. It rejects text that HCL's Unicode normalization would alter.
func utf8Text(name string, data []byte) (string, error) {
	encoding := "UTF-8"
	if !utf8.Valid(data) {
		encoding = "UTF-16"
	}
	data, err := Decoded(data)
	if err != nil {
		return "", fmt.Errorf("%w, or use filebase64 or a file's source argument, which take any bytes", err)
	}
	if !norm.NFC.IsNormal(data) {
		return "", fmt.Errorf("it is not in Unicode's normal form C: HCL would join its letters and their accents. "+
			"To read it so, write textdecodebase64(filebase64(%q), %q). A file's source argument keeps any bytes", name, encoding)
	}
	return string(data), nil
}

// readFile returns a file's contents, and the marks for their value.
func (e *evaluator) readFile(name string) (data []byte, marks cty.ValueMarks, err error) {
	answer, err := e.queryDisk(diskRead, name, "")
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read %q: %w", name, err)
	}
	e.files.digest.add("file", e.digestName(name), answer.Data)
	if answer.IsClosed {
		marks = cty.NewValueMarks(withheldMark{})
	}
	return answer.Data, marks, nil
}

func (e *evaluator) fileExistsFunc() function.Function {
	return funcs.WithReturnType(cty.Bool, funcs.StringParams("path"), func(args []cty.Value) (cty.Value, error) {
		name := args[0].AsString()
		answer, err := e.queryDisk(diskExists, name, "")
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		e.files.digest.addSum("exists", e.digestName(name), fmt.Sprint(answer.Found))
		return cty.BoolVal(answer.Found), nil
	})
}

// fileSetFunc returns the function fileset, which lists the regular files under a directory that match a pattern.
func (e *evaluator) fileSetFunc() function.Function {
	return e.diskFunc(cty.Set(cty.String), funcs.StringParams("path", "pattern"), func(args []cty.Value) (cty.Value, error) {
		dir, pattern := args[0].AsString(), args[1].AsString()
		answer, err := e.queryDisk(diskGlob, dir, pattern)
		switch {
		case err != nil:
			return cty.NilVal, function.NewArgError(0, err)
		case !answer.Found:
			return cty.NilVal, function.NewArgErrorf(0, "%q is not a directory", dir)
		case !doublestar.ValidatePattern(pattern):
			return cty.NilVal, function.NewArgErrorf(1, "%q is not a pattern", pattern)
		}
		names, values := make([]string, len(answer.Files)), make([]cty.Value, len(answer.Files))
		for i, f := range answer.Files {
			names[i], values[i] = string(f.Name), cty.StringVal(string(f.Name))
		}
		e.files.digest.add("files", e.digestName(dir)+" "+pattern, fmt.Append(nil, names))
		if len(values) == 0 {
			return cty.SetValEmpty(cty.String), nil
		}
		return cty.SetVal(values), nil
	})
}
