package commands

import (
	"regexp"
	"testing"

	"rabbitonce/proxy/command"
	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestHelp(t *testing.T) {
	record(t, "help", world.Options{}, func(term *terminal) {
		term.run("--help")
		term.run("version")
	})
}

func TestHelpOfEachCommand(t *testing.T) {
	record(t, "help_commands", world.Options{}, func(term *terminal) {
		for _, c := range command.Commands() {
			term.run("help " + c.Name)
		}
	})
}

func TestHelpOfEachActionOnDeadLetters(t *testing.T) {
	record(t, "help_dead_letters", world.Options{}, func(term *terminal) {
		help := term.Command("dead-letters", "--help").Stdout
		for _, action := range regexp.MustCompile(`(?m)^  (\w+) QUEUE`).FindAllStringSubmatch(help, -1) {
			term.run("help dead-letters " + action[1])
		}
	})
}

func TestMistakesOnTheCommandLine(t *testing.T) {
	record(t, "mistakes", world.Options{}, func(term *terminal) {
		term.run("chekc")
		term.run("replicas --all")
		term.run("replicas --all --json")
		term.run("resume")
		term.run("check --timeout soon")
		term.run("dead-letters lsit orders")
		term.run("inspect order order-1")
		term.run("redrive orders.dead")
	})
}
