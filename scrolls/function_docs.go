package scrolls

// functionDocs describes the functions that have no description from cty, for golem explain and for editors.
func functionDocs() map[string]string {
	return map[string]string{
		// Numbers and strings.
		"sum":         "Adds up a list or set of numbers.",
		"indent":      "Puts that many spaces before each line of the text, except the first.",
		"join":        "Joins the strings of the lists, with the separator between them.",
		"replace":     "Replaces each occurrence of old with new. Between slashes, old is a regular expression, and new may use $1.",
		"startswith":  "Returns true if the text begins with the part.",
		"endswith":    "Returns true if the text ends with the part.",
		"strcontains": "Returns true if the text contains the part.",
		"basename":    "Returns the last element of a path.",
		"dirname":     "Returns a path without its last element.",
		"timecmp":     "Compares two RFC 3339 timestamps. Returns -1 if a is earlier, 1 if it is later, and otherwise 0.",

		// Collections and errors.
		"alltrue":    "Returns true if all elements are true, or if there are none.",
		"anytrue":    "Returns true if at least one element is true.",
		"coalesce":   "Returns the first value that is neither null nor an empty string.",
		"index":      "Returns the first position of the value in the list, counted from 0. A missing value is an error.",
		"length":     "Counts the elements of a collection, or the characters of a string.",
		"lookup":     "Returns the map's value for the key, or the default if the key is missing.",
		"matchkeys":  "Pairs values and keys by position, and returns the values whose key is in wanted.",
		"one":        "Returns the only element of a list or set, or null if it is empty. More elements are an error.",
		"setproduct": "Returns all combinations of one element from each set or list.",
		"transpose":  "Swaps the keys and values of a map of lists of strings.",
		"can":        "Returns true if the expression evaluates without an error.",
		"try":        "Returns the value of the first expression that evaluates without an error.",

		// Encodings.
		"base64decode":     "Decodes base64 to text, which must be UTF-8.",
		"base64encode":     "Encodes a text in base64.",
		"textdecodebase64": `Decodes base64, and reads the bytes in an encoding like "windows-1252".`,
		"textencodebase64": `Converts a text to an encoding like "UTF-16LE", and returns the bytes in base64.`,
		"urldecode":        "Decodes the escapes in a value of a URL's query.",
		"urlencode":        "Escapes a text for use in a URL's query.",
		"jsondecode":       "Parses JSON, and returns its value.",
		"yamlencode":       "Returns a value as YAML.",
		"yamldecode": "Parses YAML, and returns its value. Keys are taken literally. A bare value yes, no, on or off is a boolean, " +
			"as in YAML 1.1; quote it to get text.",
		"csvdecode": "Parses a table with a header, and returns one object for each row. Commas, tabs or semicolons separate the columns. " +
			"It skips blank lines, empty rows and blanks around the header's names. " +
			"If the header has a blank after each comma, values lose their leading blanks, except within quotes.",

		// Hashes.
		"md5":          "Returns the MD5 hash of a text, in hex.",
		"sha1":         "Returns the SHA-1 hash of a text, in hex.",
		"sha256":       "Returns the SHA-256 hash of a text, in hex.",
		"sha512":       "Returns the SHA-512 hash of a text, in hex.",
		"base64sha256": "Returns the SHA-256 hash of a text, in base64.",
		"base64sha512": "Returns the SHA-512 hash of a text, in base64.",
		"uuidv5":       `Derives a UUID from a name. The namespace is "dns", "url", "oid", "x500" or a UUID.`,

		// Networks.
		"cidrhost":    `Returns an address of a network: cidrhost("10.0.0.0/24", 5) is "10.0.0.5".`,
		"cidrnetmask": `Returns the mask of an IPv4 network: cidrnetmask("10.0.0.0/24") is "255.255.255.0".`,
		"cidrsubnet":  `Returns a subnet whose prefix is longer by bits: cidrsubnet("10.0.0.0/16", 8, 2) is "10.0.2.0/24".`,
		"cidrsubnets": "Returns consecutive subnets of a network, one for each number of additional bits.",

		// Files and templates.
		"file":             "Returns a file's text. The path is relative to the directory of the scroll or module.",
		"filebase64":       "Returns a file's bytes in base64.",
		"fileexists":       "Returns true if the file exists.",
		"filemd5":          "Returns the MD5 hash of a file, in hex.",
		"filesha1":         "Returns the SHA-1 hash of a file, in hex.",
		"filesha256":       "Returns the SHA-256 hash of a file, in hex.",
		"filesha512":       "Returns the SHA-512 hash of a file, in hex.",
		"filebase64sha256": "Returns the SHA-256 hash of a file, in base64.",
		"filebase64sha512": "Returns the SHA-512 hash of a file, in base64.",
		"fileset": "Returns the files in a directory that match a pattern, as a set of paths relative to that directory. " +
			`fileset("sites", "*.conf") looks only there, and fileset("public", "**") in all subdirectories.`,
		"templatefile": `Renders a template file, which sees only the values in vars. ` +
			`templatefile("site.tftpl", { port = 80 }) replaces ${port}; write $${ for a literal ${.`,
		"templatestring": "Renders a string as a template, which sees only the values in vars.",

		// Sensitive values.
		"sensitive":    "Marks a value as sensitive, so that golem hides it in its output.",
		"nonsensitive": "Removes the mark from a sensitive value, so that golem may show it.",
		"issensitive":  "Returns true if the value is marked as sensitive.",
	}
}
