package libdnf

// The verbs of a Request.
const (
	// Newest looks for newer versions of the installed packages in Wants.
	Newest = "newest"
	// Resolve computes the transaction for Wants, on top of Add and Erase.
	Resolve = "resolve"
	// Relate tells how Subjects and Returning depend on the other packages, on top of Add and Erase, and with Wants installed.
	Relate = "relate"
	// Download fetches the files of the installed packages in Erase into Dir.
	Download = "download"
	// Run runs exactly Add and Erase as one transaction, and sets Reasons. It is the only verb that changes packages.
	Run = "run"
)

// A Package is one version of a package. The journal stores it as JSON.
type Package struct {
	Name string `json:"name"`
	// Version has the epoch, unless that is 0, and the release.
	Version string `json:"version"`
	Arch    string `json:"arch"`
	// Reason is dnf's reason for the installation, like rpm.User.
	Reason string `json:"reason,omitempty"`
	// Repository is set for a package that is to come from there, and Blob for one whose file is in the journal.
	Repository string `json:"repository,omitempty"`
	Blob       string `json:"blob,omitempty"`
	// WasHidden is true if a lock or an exclude hid the version already when golem saved the Blob.
	WasHidden bool `json:"was_hidden,omitempty"`
}

// NEVRA returns the text by which a Reply refers to the package, like "shop-1:2.0-1.el9.noarch".
func (p Package) NEVRA() string { return p.Name + "-" + p.Version + "." + p.Arch }

// A Request is one job for the driver.
type Request struct {
	Verb string `json:"verb"`
	// Repositories is nil if the driver is to read none.
	Repositories *Repositories `json:"repositories,omitempty"`
	// Add and Erase are exact versions. A package in both is installed again.
	Add   []Package `json:"add,omitempty"`
	Erase []Package `json:"erase,omitempty"`
	Wants []Want    `json:"wants,omitempty"`
	// Limits hide all other versions of a package from the solver. A limit without a version hides the package.
	Limits []Want `json:"limits,omitempty"`
	// Weak leaves the weak dependencies to dnf's settings. Otherwise none is installed.
	Weak bool `json:"weak,omitempty"`
	// Subjects are the names of packages that may go, and Returning the versions that may come back.
	Subjects  []string  `json:"subjects,omitempty"`
	Returning []Package `json:"returning,omitempty"`
	Reasons   []Package `json:"reasons,omitempty"`
	// Keys are the keys that Run may import.
	Keys []Key `json:"keys,omitempty"`
	// Dropped has the ids of the keys that earlier transactions of the plan remove.
	Dropped []string `json:"dropped,omitempty"`
	Dir     string   `json:"dir,omitempty"`
	// Kept are further packages with a Blob that the solver may choose.
	Kept []Package `json:"-"`
	// SkipsWait makes the driver fail at once if another dnf holds the lock.
	SkipsWait bool `json:"-"`

	// Call sets these: the files of all packages with a Blob, and the seconds to wait for a lock.
	Offered  []string `json:"offered,omitempty"`
	Patience float64  `json:"patience"`
}

// Repositories says how the driver reads the host's repositories.
type Repositories struct {
	// Refresh asks each repository for newer metadata. Otherwise any cached metadata serves.
	Refresh bool `json:"refresh"`
	// Skip lists the repositories that are known to be dead.
	Skip []string `json:"skip,omitempty"`
	// Planned, if not empty, has all files of RepositoryDir as the run will leave them, and the keys that it writes. It is by path.
	Planned map[string]string `json:"planned,omitempty"`
}

const (
	// RepositoryDir has the files that define repositories.
	RepositoryDir = "/etc/yum.repos.d"
	// SettingsDir has dnf's other settings, with its locks and the state of each module.
	SettingsDir = "/etc/dnf"
)

// A Want is a name, or NAME.ARCH, and perhaps a regular expression for the whole of EPOCH:VERSION-RELEASE.
type Want struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
}

// A Reply is the driver's answer. Its lists of texts hold NEVRAs, unless a comment says otherwise.
type Reply struct {
	Failure *Failure `json:"failure,omitempty"`
	// Dead names the enabled repositories that cannot be read.
	Dead []string `json:"dead,omitempty"`
	// Obtainable lists the leaving packages, or the subjects, whose files the driver could download.
	Obtainable []string `json:"obtainable,omitempty"`
	// Contents has the paths of each arriving or returning package, by its NEVRA. Like Obtainable, it leaves out the request's Add and Erase.
	Contents map[string][]File `json:"contents,omitempty"`
	// Unfetched is dnf's message if it cannot download the arriving packages. Contents then has only what the metadata lists.
	Unfetched string `json:"unfetched,omitempty"`

	// Newest has the newer version for each want that has one.
	Newest map[string]string `json:"newest,omitempty"`

	// Add and Erase are Resolve's transaction, including the request's own.
	Add   []Arrival `json:"add,omitempty"`
	Erase []Package `json:"erase,omitempty"`
	// Chosen has the name of the package for each want.
	Chosen map[string]string `json:"chosen,omitempty"`
	// Keys are those of the transaction's repositories that rpm lacks. UnreadKeys has the URLs that gave no key.
	Keys       []Key    `json:"keys,omitempty"`
	UnreadKeys []string `json:"unread_keys,omitempty"`
	// Streams are the module streams that dnf would enable with the transaction.
	Streams []Stream `json:"streams,omitempty"`

	// Needs has Relate's dependencies that only subjects or returning packages meet, or nothing does. For a hard
	// dependency of a package that is not in Later, the providers in Later do not count, but On lists them.
	Needs []Need `json:"needs,omitempty"`
	// Conflicts pairs a returning package with one that cannot be installed beside it.
	Conflicts [][2]string `json:"conflicts,omitempty"`
	// Protected lists the subjects that dnf never removes, and Excluded the subjects, the returning packages
	// or Download's packages that a lock or an exclude hides.
	Protected []string `json:"protected,omitempty"`
	Excluded  []string `json:"excluded,omitempty"`
	// Later lists the packages that Wants would bring.
	Later []string `json:"later,omitempty"`

	// Files has Download's file for each NEVRA.
	Files map[string]string `json:"files,omitempty"`

	// Errors has Run's failed scriptlets and files in dnf's words, but no triggers, and Output the lines that rpm and the scriptlets printed.
	Errors []string `json:"errors,omitempty"`
	Output []string `json:"output,omitempty"`
}

// An Arrival is a package that a transaction installs.
type Arrival struct {
	Package
	// Source names the source package.
	Source      string `json:"source"`
	IsDowngrade bool   `json:"is_downgrade"`
}

// A File is a path in a package. It may be a directory or a %ghost.
type File struct {
	Path string `json:"path"`
	// IsConfig is true for a %config file that rpm writes.
	IsConfig bool `json:"is_config"`
}

// A Stream is one stream of a module. The journal stores it as JSON.
type Stream struct {
	Name   string `json:"name"`
	Stream string `json:"stream"`
	// Packages has the names of the stream's packages.
	Packages []string `json:"packages"`
}

// A Need is one dependency of the package By. Any package in On meets it.
type Need struct {
	By     string   `json:"by"`
	Text   string   `json:"text"`
	On     []string `json:"on"`
	IsWeak bool     `json:"is_weak"`
}

// A Key is a repository's signing key. The journal stores it as JSON.
type Key struct {
	// ID is the version under which rpm lists the key. ID and Fingerprint are those of the primary key.
	ID           string   `json:"id"`
	Fingerprint  string   `json:"fingerprint"`
	User         string   `json:"user"`
	URL          string   `json:"url"`
	Repositories []string `json:"repositories"`
	Armor        string   `json:"armor"`
}
