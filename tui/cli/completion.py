"""The `ktui completion` command, and shell completion for profile names."""

from __future__ import annotations

from typing import Final

import click
from click.shell_completion import CompletionItem, get_completion_class

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.printing import print_lines

VARIABLE: Final = "_KTUI_COMPLETE"
SHELLS: Final = ("bash", "zsh", "fish")
_ZSH_SETUP: Final = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }"
_FUNCTION_START: Final = "_ktui_completion() {\n"
_ZSH_SKIP_OPTION: Final = "    compset -P '--[^=]#='\n"
_BASH_JOIN_WORDS: Final = """\
    # Bash splits HOST:PORT and --option=value into several words.
    local word previous words=()
    for word in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
        if [[ $word =~ ^[:=@]+$ || $previous =~ ^[:=@]+$ ]]; then words[-1]+=$word; else words+=("$word"); fi
        previous=$word
    done
    local COMP_WORDS=("${words[@]}") COMP_CWORD=$((${#words[@]} - 1))
"""


@click.command(cls=CliCommand)
@click.argument("shell", type=click.Choice(SHELLS))
def completion(shell: str) -> None:
    """Print a shell completion script.

    The script completes commands, options, profile names and file names.
    """
    completion_class = get_completion_class(shell)
    if completion_class is None:
        raise ConfigError(f"completion is not supported for {shell}")
    # `source` would start bash to check its version. The script needs 4.4, which is ten years old.
    script = (
        completion_class.source_template
        % completion_class(click.Command("ktui"), {}, "ktui", VARIABLE).source_vars()
    )
    if shell == "zsh":  # The first line must remain `#compdef`.
        script = script.replace("\n", f"\n{_ZSH_SETUP}\n", 1)
        # Click's script would replace the whole of `--option=value` with the value.
        script = script.replace(_FUNCTION_START, _FUNCTION_START + _ZSH_SKIP_OPTION)
        script = script.replace("compadd -U", 'compadd -U -i "$IPREFIX"')
    elif shell == "bash":
        script = script.replace(_FUNCTION_START, _FUNCTION_START + _BASH_JOIN_WORDS)
    print_lines((script.rstrip("\n"),))


def complete_profile(_context: click.Context, _option: click.Parameter, begun: str) -> list[CompletionItem]:
    """Return the profile names that start with `begun`, or an empty list if `config.toml` cannot be read."""
    from ktui.tui.profiles.config import read_config

    try:
        profiles = read_config().profiles
    except ConfigError:
        return []
    return [CompletionItem(name) for name in profiles if name.startswith(begun)]
