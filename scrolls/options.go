package scrolls

// Options are the inputs of a load, other than the scroll's own files.
type Options struct {
	Kinds []Kind
	// Checks are the kinds of check blocks.
	Checks []Kind
	// Data are the kinds of data blocks, and Read reads one block's values from the host. If Read is nil, a scroll with
	// data blocks loads, but cannot be planned.
	Data []DataKind
	Read func(g *Glyph) (map[string]string, error)
	// Facts are the attributes of the host object, as plain values.
	Facts map[string]any
	// LeftOut, if set, reports whether the run excludes a glyph. Facts that such a glyph would set, like a new
	// hostname, are ignored. So are the preconditions of a leaf that has only such glyphs.
	LeftOut func(g *Glyph) bool
	// NoteSensitive, if set, is called with the name of each sensitive variable.
	NoteSensitive func(name string)
	// Inventory supplies the `hosts` object, and Member is the host that the scroll is loaded for. Both may be nil.
	Inventory *Inventory
	Member    *Member
	// HostDisk, if set, reads files on a remote host: HostPolicy, and all absolute paths in the scroll.
	HostDisk func(DiskQuery) (DiskAnswer, error)
	// Offline loads the scroll for a remote host without connecting to it. The host's facts and files are then unknown
	// values, and so are sensitive variables that have no value.
	Offline bool
	// Placeholder, if set, lets a load go on without the secrets. Encrypted files are skipped if Identity is empty, and
	// Placeholder returns the text for each string variable that then has no value. VarFiles may then set variables
	// that the scroll does not declare.
	Placeholder func(variable string) string
	// Preview, if set, receives the declarations of an Offline load.
	Preview *Preview
	// Environ holds NAME=value entries. GOLEM_VAR_x sets the variable x.
	Environ  []string
	VarFiles []string
	// Piped, if set, is called for each of VarFiles. It returns the contents of a pipe, and nil for a regular file.
	Piped func(name string) ([]byte, error)
	// Identity is the path of the age or ssh key that decrypts variable files, or "".
	Identity string
	// ReadIdentity, if set, returns the contents of the Identity file.
	ReadIdentity func() ([]byte, error)
	Vars         []string // name=value
	// Name overrides the scroll's own name.
	Name string
	// DefaultName returns the name for a scroll that sets none, given its Source. If it returns "", the name comes from
	// the path.
	DefaultName func(source string) string
	// HostPolicy is the path of the host's golem.hcl, which need not exist.
	HostPolicy string
	// Journal is the absolute path of this machine's journal, or "". A source directory must not contain it.
	Journal string
	// Note, if set, is called with the absolute path of every file that the load reads or looks for. Calls may be
	// concurrent.
	Note func(path string)
	// Unsaved holds an editor's unsaved buffers by path. They override the files on disk.
	Unsaved map[string]string
	// AllowUnset lets variables go without a value, for an editor. Glyphs that use them are checked as far as they are
	// known.
	AllowUnset bool
	// Validating also looks for errors in expressions whose values are unknown. A sensitive variable may then have no value.
	Validating bool
	// Parsed, if set, shares the parsed files with the loads for other hosts.
	Parsed *ParseCache
	// Interrupt, when closed, ends the loading with context.Canceled.
	Interrupt <-chan struct{}

	limits          loadLimits // zero means defaultLimits
	earlier         earlierScrolls
	ignoresDefaults bool // data that cannot be read is unknown, even with a default
	hadName         bool // ReadName has cleared Name
}

// isNamed reports whether the user has passed --name.
func (o *Options) isNamed() bool { return o.Name != "" || o.hadName }
