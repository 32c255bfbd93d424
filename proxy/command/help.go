package command

import (
	"fmt"
	"strings"
)

// usage returns the program's help text, which lists the commands.
func usage() string {
	var b strings.Builder
	b.WriteString("usage: rabbitonce [command]\n")
	for _, c := range Commands() {
		fmt.Fprintf(&b, "  %-20s %s\n", c.Name+" "+c.Arguments, c.Short)
	}
	b.WriteString("  help [command]       show this list, or the help of a command\n")
	b.WriteString("rabbitonce is configured with environment variables: \"rabbitonce config\" lists them.\n")
	return b.String()
}

// help returns the command's help text: its usage line, description and options.
func (c Command) help() string {
	var options strings.Builder
	flags, _ := c.declareFlags(new(invocation))
	flags.SetOutput(&options)
	flags.PrintDefaults()

	synopsis := strings.TrimSpace(c.Name + " " + c.Arguments)
	return fmt.Sprintf("usage: rabbitonce %s [options]\n%s\n\n%s\n\noptions:\n%s",
		synopsis, c.Short, c.Long, options.String())
}
