package hostname

import "golem/reconcilers/kit/single"

// The optional interfaces that this kind implements. With these assertions, a misspelled method fails to compile.
var (
	_ single.Comparer[State] = names{}
	_ single.Preparer[State] = names{}
	_ single.Adopter         = names{}
)
