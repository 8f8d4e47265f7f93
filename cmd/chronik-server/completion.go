package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// The scripts call the program itself for completions.
const (
	bashCompletion = `_chronik_server() {
  local cur="${COMP_WORDS[COMP_CWORD]}"
  local line=("${COMP_WORDS[@]:0:COMP_CWORD}")
  case "$cur" in -*) line+=("$cur") ;; esac
  COMPREPLY=($(compgen -W "$("${line[@]}" --generate-bash-completion 2>/dev/null)" -- "$cur"))
}
complete -o bashdefault -o default -F _chronik_server chronik-server
`
	zshCompletion = `#compdef chronik-server
_chronik_server() {
  local -a found
  local cur="${words[CURRENT]}"
  local -a line=("${(@)words[1,CURRENT-1]}")
  [[ "$cur" == -* ]] && line+=("$cur")
  found=("${(@f)$(_CLI_ZSH_AUTOCOMPLETE_HACK=1 "${line[@]}" --generate-bash-completion 2>/dev/null)}")
  if [[ -n "${found[1]}" ]]; then _describe 'values' found; else _files; fi
}
compdef _chronik_server chronik-server
`
	fishNames = `function __chronik_server_names
    set -l line (commandline -opc)
    $line --generate-bash-completion 2>/dev/null
end
complete -c chronik-server -f -n '__fish_seen_subcommand_from help' -a '(__chronik_server_names)'
`
)

// completionFlag is the last argument when a shell asks for completions.
const completionFlag = "--generate-bash-completion"

// complete prints completions for a shell. cli must not get a "--": it would take it as the end of all
// options, and run the command instead of completing it. As the last word, "--" is the start of an
// option, and is left out. After an earlier one there are no options, and nothing to complete.
func complete(args []string) error {
	words := slices.Clone(args[:len(args)-1])
	if words[len(words)-1] == "--" {
		words = words[:len(words)-1]
	} else if len(words) == 2 && words[1] == "help" {
		_, err := fmt.Println(strings.Join(manualTopics(), "\n"))
		return err
	} else if commands().CompleteNames(os.Stdout, words) {
		return nil
	}
	if slices.Contains(words, "--") {
		return nil
	}
	return newApp().Run(append(words, completionFlag))
}

func completionCommand() command.Command {
	return command.Command{
		Name: "completion", Args: "bash|zsh|fish", Summary: "print a script for shell completion",
		Local: func(c *cli.Context) error {
			var script string
			var err error
			switch c.Args().First() {
			case "bash":
				script = bashCompletion
			case "zsh":
				script = zshCompletion
			case "fish":
				script, err = c.App.ToFishCompletion()
				script += fishNames + commands().FishRules("__chronik_server_names")
			default:
				return term.Usage("unknown shell %q; use bash, zsh or fish", c.Args().First())
			}
			if err == nil {
				_, err = fmt.Fprint(c.App.Writer, script)
			}
			return err
		},
	}
}
