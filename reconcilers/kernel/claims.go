package kernel

import "golem/reconcilers/internal/claims"

func init() {
	claims.Register(ParameterKind.Name, claims.Rule{Writes: ParameterKind.Writes})
	claims.Register(ModuleKind.Name, claims.Rule{Writes: ModuleKind.Writes})
}
