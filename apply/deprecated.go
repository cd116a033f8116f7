package apply

// Doing is the former name of Activity.
//
// Deprecated: use Activity.
type Doing = Activity
