package database

import (
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The names of the kinds, which are also their resource types in the journal.
const (
	databaseKind = "database"
	userKind     = "database_user"
)

// levels lists the allowed values in the argument grants, from fewest to most rights.
var levels = []string{"read", "write", "all"}

var (
	engineAttr = scrolls.Attr{Name: "engine", Type: cty.String, Default: "`postgresql`", Doc: "`postgresql` or `mariadb`."}
	portAttr   = scrolls.Attr{
		Name: "port", Type: cty.Number, Default: "that of the only server",
		Doc: "Which server, if the host has several. golem still connects through the server's local socket.",
	}
)

// DatabaseKind is the kind "database".
var DatabaseKind = port.Kind{
	Sort: databaseKind, Serves: true, Floats: true, UsesServices: true, Shape: "database:NAME[:ENGINE[:PORT]]",
	Kind: scrolls.Kind{
		Name: databaseKind, Version: 1, LabelAttr: "name", Divided: true,
		Doc: "A database on the host's PostgreSQL or MariaDB server. Put it after the server's package and after its owner. " +
			"When you remove the glyph from the scroll, golem drops a database that it created and that is empty. One that holds " +
			"anything stays with its owner, and the plan names it. A database that existed before golem is never dropped; it gets " +
			"its original owner again.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The database's name. Defaults to the label."},
			engineAttr,
			{
				Name: "owner", Type: cty.String, Default: "`postgres` for a new one",
				Doc: "PostgreSQL only: the user that owns it. With a new owner, existing tables keep theirs.",
			},
			{Name: "encoding", Type: cty.String, Default: "the server's", Doc: "The character set, like `UTF8` or `utf8mb4`. It cannot change later."},
			{
				Name: "collation", Type: cty.String, Default: "the server's",
				Doc: "How text is ordered, like `en_US.UTF-8` or `utf8mb4_unicode_ci`. It cannot change later.",
			},
			{
				Name: "extensions", Type: cty.List(cty.String),
				Doc: "PostgreSQL only: extensions to create, in this order. golem drops only those that it created and that nothing uses.",
			},
			portAttr,
			{
				Name: "purge", Type: cty.Bool, Sum: scrolls.UnanimousForGood, Default: "`false`",
				Doc: "Whether golem also drops a database with data, if it created it. " +
					"It saves a dump to the backups first, and proves that the dump loads. Apply this before you remove the glyph.",
			},
		},
		Identity:  func(a scrolls.Attrs) []string { return databaseAt(a).identity() },
		Check:     checkDatabase,
		Canonical: canonical,
	},
	Traits: databaseTraits,
}

// databaseArguments are the arguments of a database glyph, apart from its address, which databaseAt reads.
type databaseArguments struct {
	owner, encoding, collation string
	hasOwner                   bool // true if the argument is set, even to ""
	extensions                 []string
	purge                      bool
}

func databaseArgumentsOf(a scrolls.Attrs) databaseArguments {
	args := databaseArguments{
		encoding:   port.Str(a, "encoding"),
		collation:  port.Str(a, "collation"),
		extensions: port.Strings(a, "extensions"),
		purge:      a["purge"] == true,
	}
	args.owner, args.hasOwner = a["owner"].(string)
	return args
}

// UserKind is the kind "database_user".
var UserKind = port.Kind{
	Sort: userKind, Floats: true, Serves: true, UsesServices: true, Shape: "database_user:NAME[:ENGINE[:PORT][:@HOST]]",
	HarmsInText: harmsOfGrantPatterns,
	UndoneAfter: waitsForPurge,
	Kind: scrolls.Kind{
		Name: userKind, Version: 1, LabelAttr: "name", Divided: true,
		Doc: "A user that can log in to the host's PostgreSQL or MariaDB server. Put it after the server's package. When you remove " +
			"the glyph from the scroll, golem revokes only the grants and memberships that it gave. A user that existed before golem gets its " +
			"original password again. golem drops a user that it created. If that user owns something, or has rights from somebody " +
			"else, it stays, and cannot log in until you declare it again.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The user's name. Defaults to the label."},
			engineAttr,
			{
				Name: "password", Type: cty.String, Secret: true,
				Doc: "The password, or the server's hash of it. " +
					"Without one, a new user can log in only from the local account of the same name, and an existing user keeps its password.",
			},
			{
				Name: "default_password", Type: cty.Bool, Default: "`false`",
				Doc: "For a module with the input `password`: whether nobody has asked for this password. golem then refuses to replace " +
					"the password of an existing user.",
			},
			{Name: "host", Type: cty.String, Default: "`localhost`", Doc: "MariaDB only: where the user connects from, like `10.0.0.%`."},
			portAttr,
			{
				Name: "grants", Type: cty.Map(cty.String), Hint: `Write a level for each database: { wiki = "all" }.`,
				Doc: "`read`, `write` or `all`, by database. A grant also covers tables that are created later.",
			},
			{
				Name: "member_of", Type: cty.List(cty.String),
				Doc: "Roles that the user is a member of, like `pg_monitor`. Its other memberships stay.",
			},
			{
				Name: "require_tls", Type: cty.Bool, Default: "`false`",
				Doc: "MariaDB only: whether the user must connect with TLS. golem refuses it if the server offers no TLS.",
			},
		},
		Identity:  func(a scrolls.Attrs) []string { return userAt(a).identity() },
		Check:     checkUser,
		Canonical: canonical,
	},
	Traits: userTraits,
}

// userArguments are the arguments of a database_user glyph, apart from its address, which userAt reads.
type userArguments struct {
	password    string
	hasPassword bool              // true if the argument is set, even to ""
	grants      map[string]string // "read", "write" or "all", by database; never nil
	memberOf    []string          // sorted, and without duplicates
	requireTLS  bool

	isDefaultPassword bool
}

func userArgumentsOf(a scrolls.Attrs) userArguments {
	args := userArguments{grants: map[string]string{}, memberOf: lists.Union(port.Strings(a, "member_of")), requireTLS: a["require_tls"] == true}
	args.password, args.hasPassword = a["password"].(string)
	args.isDefaultPassword = a["default_password"] == true
	for database, level := range port.Object(a, "grants") {
		args.grants[database], _ = level.(string)
	}
	return args
}

// checkServer checks the arguments that choose the server, and returns the engine.
func checkServer(p *port.Problems, a scrolls.Attrs) string {
	at := databaseAt(a)
	if engineNames[at.Engine] == "" || a["engine"] == "" {
		p.Addf("engine", "Unknown engine", "%q is neither \"postgresql\" nor \"mariadb\".", port.Str(a, "engine"))
	}
	if a["port"] != nil && (at.Port < 1 || at.Port > 65535) {
		p.Addf("port", "Not a port", "Write a whole number from 1 to 65535.")
	}
	return at.Engine
}

// The maximum lengths of names. PostgreSQL would silently truncate a longer name.
const (
	maxPostgreSQLName  = 63 // bytes
	maxMariaDBDatabase = 64 // characters
	maxMariaDBUser     = 80
)

// checkName validates a name for an engine. limit is the maximum length on MariaDB.
func checkName(p *port.Problems, attr, engine, name string, limit int) {
	const summary = "Not a name"
	switch {
	case name == "" || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		p.Addf(attr, summary, "%q must be one line of text, and not empty.", name)
	case engine == postgresql && len(name) > maxPostgreSQLName:
		p.Addf(attr, summary, "%q has %d bytes, and PostgreSQL allows %d.", name, len(name), maxPostgreSQLName)
	case engine == mariadb && utf8.RuneCountInString(name) > limit:
		p.Addf(attr, summary, "%q is too long: MariaDB allows %d characters.", name, limit)
	case engine == mariadb && (strings.HasSuffix(name, " ") || strings.ContainsFunc(name, func(r rune) bool { return r > 0xffff })):
		p.Addf(attr, summary, "MariaDB cannot store %q: a name has no emoji, and no space at its end.", name)
	}
}

var settingForm = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.@-]*$`)

func checkDatabase(a scrolls.Attrs) []scrolls.Problem {
	var p port.Problems
	engine := checkServer(&p, a)
	args, database := databaseArgumentsOf(a), databaseAt(a).Name
	checkName(&p, "name", engine, database, maxMariaDBDatabase)
	if args.hasOwner && engine == mariadb {
		p.Addf("owner", "Argument has no effect", "A MariaDB database has no owner. Write grants = { %q = \"all\" } in its database_user.", database)
	} else if args.hasOwner {
		checkName(&p, "owner", engine, args.owner, 0)
	}
	for _, attr := range []string{"encoding", "collation"} {
		if text, ok := a[attr].(string); ok && !settingForm().MatchString(text) {
			p.Addf(attr, "Not a name", "%q is no %s: that has only letters, digits, \"_\", \"-\", \".\" and \"@\".", text, attr)
		}
	}
	if len(args.extensions) > 0 && engine == mariadb {
		p.Addf("extensions", "Argument has no effect", "Only PostgreSQL has extensions. Remove the argument.")
		return p
	}
	for i, name := range args.extensions {
		checkName(&p, "extensions", engine, name, 0)
		if slices.Contains(args.extensions[:i], name) {
			p.Addf("extensions", "Extension is listed twice", "Write %q once.", name)
		}
	}
	return p
}

var hostForm = pattern.Of(`^[A-Za-z0-9_.%:/-]{1,255}$`)

func checkUser(a scrolls.Attrs) []scrolls.Problem {
	var p port.Problems
	args := userArgumentsOf(a)
	engine, name := checkServer(&p, a), userAt(a).Name
	checkName(&p, "name", engine, name, maxMariaDBUser)
	isBuiltIn := strings.HasPrefix(name, "pg_") || name == "public" || name == "none"
	if engine == postgresql && (isBuiltIn || isGroup(name)) {
		p.Addf("name", "Name is reserved", "%q is reserved for the roles of PostgreSQL or golem. Choose another name.", name)
	}
	if text, ok := a["host"].(string); ok && engine == postgresql {
		p.Addf("host", "Argument has no effect", "Only a MariaDB user has a host. For PostgreSQL, add a line to pg_hba.conf.")
	} else if ok && !hostForm().MatchString(text) {
		p.Addf("host", "Not a host", "%q is no host name, address or pattern, like \"localhost\" or \"10.0.0.%%\".", text)
	}
	if args.hasPassword && (args.password == "" || strings.ContainsRune(args.password, 0)) {
		p.Addf("password", "Not a password", "A password is not empty, and has no NUL byte. Remove the argument for a user without one.")
	}
	grants := args.grants
	for _, database := range slices.Sorted(maps.Keys(grants)) {
		checkName(&p, "grants", engine, database, maxMariaDBDatabase)
		if !slices.Contains(levels, grants[database]) {
			p.Addf("grants", "Unknown grant", "%q, for the database %q, is none of \"read\", \"write\" and \"all\".", grants[database], database)
		}
	}
	if args.requireTLS && engine == postgresql {
		p.Addf("require_tls", "Argument has no effect", "Only a MariaDB user has this setting. For PostgreSQL, write hostssl in pg_hba.conf.")
	}
	checkRoles(&p, engine, name, args.memberOf)
	return p
}

// checkRoles validates the argument member_of of a user.
func checkRoles(p *port.Problems, engine, user string, roles []string) {
	for _, role := range roles {
		checkName(p, "member_of", engine, role, maxMariaDBUser)
		switch {
		case strings.EqualFold(role, mariaPublic):
			p.Addf("member_of", "Not a role", "Every user has the rights of %q. Remove it.", role)
		case engine == postgresql && role == user:
			p.Addf("member_of", "Not a role", "%q cannot be a member of itself. Remove it.", role)
		case engine == postgresql && role == "pg_database_owner":
			p.Addf("member_of", "Not a role", "%q takes no members. Name the database's owner instead.", role)
		case engine == postgresql && isGroup(role):
			p.Addf("member_of", "Role is managed by golem", "golem manages the members of %q. Write grants instead.", role)
		}
	}
}

// canonical drops arguments with default values, so that spelling out a default does not count as a change.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c := port.Without(a, "default_password")
	maps.DeleteFunc(c, func(name string, value any) bool {
		switch name {
		case "engine":
			return value == postgresql
		case "host":
			return value == defaultHost
		case "member_of":
			return len(userArgumentsOf(a).memberOf) == 0
		case "purge", "require_tls":
			return value == false
		case "extensions":
			return len(databaseArgumentsOf(a).extensions) == 0
		case "grants":
			return len(userArgumentsOf(a).grants) == 0
		}
		return false
	})
	return c
}
