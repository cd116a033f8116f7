package runcmd

import (
	"context"
	"errors"
	"fmt"

	"golem/commands/command"
	"golem/internal/phrases"
)

// NotifyCommand defines golem notify.
func NotifyCommand() *command.Spec {
	return &command.Spec{
		Name: "notify", Usage: "send a test message through the host's on_failure",
		Description: "Runs the on_failure command of /etc/golem/golem.hcl as after a failed run, and exits with 1 if that command fails.",
		CheckArgs:   command.NoArgs, Run: sendTestMessage,
	}
}

func sendTestMessage(ctx context.Context, env *command.Env) error {
	settings, err := env.HostSettings()
	if err != nil {
		return err
	}
	if settings.OnFailure == nil {
		return phrases.WithHint("send a test message: "+env.SettingsPath()+" has no on_failure", "golem explain notifications has recipes for mail and chat")
	}
	message := failureJSON(env, nil, errors.New("this is a test from golem notify; nothing has failed"))
	if err := execHook(ctx, env, settings.OnFailure, message); err != nil {
		return fmt.Errorf("run on_failure of %s: %w", env.SettingsPath(), err)
	}
	return env.UI.WarnIfPrintFailed(env.UI.PrintSentence("on_failure took the test message. Check that it has arrived."))
}
