package database

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// AsideType returns the resource type of the renamed copies of purged databases.
func AsideType() *port.ResourceType {
	r, t := AsideReconciler, AsideReconciler.Type()
	t.Reconciler = r
	t.ByProducts = port.ByProducts{Sweep: r.Sweep, TellByProduct: r.TellByProduct}
	return t
}

// DatabaseType returns the resource type of the kind database.
func DatabaseType() *port.ResourceType {
	r, t := DatabaseReconciler, DatabaseReconciler.Type()
	t.Reconciler = r
	t.Review = holdRenamed
	t.Undoing.ReadHalted = r.ReadHalted
	t.Undoing.Halt = r.Halt
	t.Undoing.Stays = r.Stays
	return t
}

// Hooks implements single.Resource.
func (d databases) Hooks() single.Hooks[Database] {
	return single.Hooks[Database]{
		WhyNoTree: "A database needs a running server, and this is a file tree.",
		LookFor:   d.LookFor,
		Carry:     d.Carry,
		Compared:  d.Compared,
		Settle:    d.Settle,
		Prepare:   d.Prepare,
		Adopt:     d.Adopt,
	}
}

// UserType returns the resource type of the kind database_user.
func UserType() *port.ResourceType {
	r, t := UserReconciler, UserReconciler.Type()
	t.Reconciler = r
	t.Undoing.ReadHalted = r.ReadHalted
	t.Undoing.Halt = r.Halt
	t.Undoing.Stays = r.Stays
	return t
}

// Hooks implements single.Resource.
func (u users) Hooks() single.Hooks[User] {
	return single.Hooks[User]{
		WhyNoTree: "A database_user needs a running server, and this is a file tree.",
		LookFor:   u.LookFor,
		Carry:     u.Carry,
		Compared:  u.Compared,
		Settle:    u.Settle,
		Adopt:     u.Adopt,
	}
}
