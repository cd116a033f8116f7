package commands

import (
	"context"

	"github.com/urfave/cli/v3"

	"golem/state"
)

// act makes a command's action of a method that works with the host.
func (a *app) act(do func(*session, context.Context) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) (err error) {
		if c.IsSet("on") {
			s, err := a.openHostless(c)
			if err != nil {
				return err
			}
			return s.onHosts(ctx)
		}
		s, err := a.open(c)
		if err != nil {
			return err
		}
		defer func() {
			if closed := s.host.Close(); err == nil { // it clears what a plan had downloaded
				err = closed
			}
		}()
		if a.instead != nil {
			return a.instead(s, ctx)
		}
		return do(s, ctx)
	}
}

// reading makes a command's action of a method that reads the journal.
func (a *app) reading(do func(*session, *state.Reader) error) cli.ActionFunc {
	return a.act(func(s *session, _ context.Context) error {
		return s.reading(func(r *state.Reader) error { return do(s, r) })
	})
}

// takes makes an action refuse any other number of arguments than n. what names them.
func takes(n int, what string, action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		switch {
		case c.Args().Len() == n:
			return action(ctx, c)
		case n == 0:
			return misuse(c, "it takes no arguments, but got %q", c.Args().First())
		}
		return misuse(c, "%s", what)
	}
}

// withoutArgs makes an action refuse arguments.
func withoutArgs(action cli.ActionFunc) cli.ActionFunc { return takes(0, "", action) }

// onlySubcommands is the action of a command that has none but its subcommands': it lists them.
func onlySubcommands(_ context.Context, c *cli.Command) error {
	if c.Args().Present() {
		return unknownCommand(c, c.Args().First())
	}
	return cli.ShowSubcommandHelp(c)
}
