"""The `ktui completion` command, shell completion for profile names, and the quoting of names."""

import os
import re
from typing import Final

import click
from click.shell_completion import CompletionItem, get_completion_class

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.printing import print_lines
lazy from ktui.tui.profiles.config import read_config

VARIABLE: Final = "_KTUI_COMPLETE"
SHELLS: Final = ("bash", "zsh", "fish")
_ITEM_TYPE: Final = "name"
_TYPED: Final = "_KTUI_TYPED"
"""The variable in which bash passes the word at the cursor, with its quotes."""
_REPLACED: Final = "_KTUI_REPLACED"
"""The variable with the end of that word which bash replaces. It starts after a colon or an open quote."""
_SPECIAL: Final = {"": r"[^\w.,:/@%+=-]", '"': r'["$`\\!]', "'": "'"}
"""The characters that bash would interpret, by the quote that is open."""
_ZSH_SETUP: Final = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }"
_FUNCTION_START: Final = "_ktui_completion() {\n"
_ZSH_SKIP_OPTION: Final = "    compset -P '--[^=]#='\n"
_BASH_PREPARE_WORDS: Final = """\
    if [[ $3 =~ ^[0-9\\&]*[\\<\\>]+$ ]]; then  # A redirection takes a file.
        compopt -o default
        return 0
    fi
    set -- "${1/#\\~\\//$HOME/}" "$2"
    # Bash splits HOST:PORT and --option=value into several words.
    local word previous words=() rest=$COMP_LINE
    for word in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
        if [[ $rest != [[:space:]]* && ($word =~ ^[:=@]+$ || $previous =~ ^[:=@]+$) ]]; then
            words[-1]+=$word
        else
            words+=("$word")
        fi
        previous=$word rest=${rest#*"$word"}
    done
    local COMP_WORDS=("${words[@]}") COMP_CWORD=$((${#words[@]} - 1))
    local -x _KTUI_TYPED=${words[-1]} _KTUI_REPLACED=$2
"""
_BASH_NAMES: Final = """\
    local completion lines
    mapfile -t lines <<< "$response"
    for completion in "${lines[@]}"; do
        if [[ $completion == name,* ]]; then  # It is already quoted, and must not be split or expanded.
            COMPREPLY+=("${completion#name,}")
            continue
        fi
"""
_ZSH_NAMES: Final = """\
    local -a names
    for type key descr in ${response}; do
        [[ $type == name ]] && names+=("$key")
    done
    compadd -a names
"""
_FISH_SCRIPT: Final = f"""\
function _ktui_completion
    set -l token (commandline -t)
    set -l option (string match -r -- '^--[^=]+=' "$token")
    for completion in (env {VARIABLE}=fish_complete COMP_WORDS=(commandline -cp) COMP_CWORD="$token" ktui)
        set -l fields (string split -m 1 -- , $completion)
        switch $fields[1]
            case dir
                __fish_complete_directories "$token"
            case file  # Fish completes paths for a command that it does not know.
                complete -C"_ktui_unknown_command $token"
            case plain name
                printf '%s\\n' "$option$fields[2]"
        end
    end
end

complete --no-files --command ktui --arguments "(_ktui_completion)"
"""
"""Click's script cuts descriptions at a comma, and completes nothing after `~/`, `$HOME/` or `--option=`."""


@click.command(cls=CliCommand)
@click.argument("shell", type=click.Choice(SHELLS))
def completion(shell: str) -> None:
    """Print a shell completion script.

    The script completes commands, options and their values, profiles and files. After -b or -p, it also completes the
    topics and groups that ktui last saw in that cluster. It never connects.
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
        script = script.replace("    for type key descr in", f"{_ZSH_NAMES}    for type key descr in")
    elif shell == "bash":
        loop = "    for completion in $response; do\n"
        script = script.replace(loop, _BASH_NAMES)
        script = script.replace(_FUNCTION_START, _FUNCTION_START + _BASH_PREPARE_WORDS)
    else:
        script = _FISH_SCRIPT
    print_lines((script.rstrip("\n"),))


def complete_profile(_context: click.Context, _option: click.Parameter, begun: str) -> list[CompletionItem]:
    """Return the profile names that start with `begun`, or an empty list if `config.toml` cannot be read."""
    try:
        profiles = read_config().profiles
    except ConfigError:
        return []
    names = [name for name in profiles if name.startswith(begun)]
    # The scripts of earlier releases complete profiles too, but only as plain items.
    return name_items(names, begun) if _TYPED in os.environ else [CompletionItem(name) for name in names]


def name_items(names: list[str], begun: str) -> list[CompletionItem]:
    """Return the items for names that start with `begun`, which the shell inserts as text."""
    if _TYPED in os.environ:
        names = bash_replacements(
            os.environ[_TYPED], os.environ[_REPLACED], [name[len(begun) :] for name in names]
        )
    return [CompletionItem(name, _ITEM_TYPE) for name in names]


def bash_replacements(typed: str, replaced: str, endings: list[str]) -> list[str]:
    """Return what bash must insert to continue the word with each ending. Unlike zsh and fish, it quotes nothing."""
    if not typed.endswith(replaced):  # The cursor is inside the word.
        return []
    quote = ""
    is_escaping = False
    for character in typed:
        if is_escaping or (character == "\\" and quote != "'"):
            is_escaping = not is_escaping
        elif character in "'\"" and quote in ("", character):
            quote = "" if quote else character
    start = replaced[:-1] if is_escaping else replaced

    def escape(match: re.Match[str]) -> str:
        # Inside quotes, a backslash cannot escape every character.
        return f"{quote}\\{match[0]}{quote}"

    texts = (f"{start}{re.sub(_SPECIAL[quote], escape, ending)}{quote}" for ending in endings)
    # Readline takes a leading quote for the one that is already open.
    return [quote + text if quote and text.startswith(quote) else text for text in texts]
