"""Shell completion: the scripts and the completions that they request."""

import os
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.tui.cli import saved_names
from ktui.tui.cli.saved_names import save_names
from ktui.tui.profiles.config import config_path, read_config
from ktui.tui.profiles.connection import profile_connection_config
from tests.support.clusters.foreign import Foreign
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import Terminal
from tests.tui.cli.ktui_runner import ktui


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_script_is_valid_for_its_shell(shell: str) -> None:
    done = ktui("completion", shell)
    assert (done.returncode, done.stderr) == (0, "")
    assert f"_KTUI_COMPLETE={shell}_complete" in done.stdout
    if shutil.which(shell):
        subprocess.run([shell, "-n"], input=done.stdout, text=True, check=True, timeout=PROCESS_PATIENCE_S)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "place", "expected"),
    [("ktui sta", 1, "status"), ("ktui topic de", 2, "describe"), ("ktui status --js", 2, "--json")],
)
def test_shell_completion_offers_commands_and_options(words: str, place: int, expected: str) -> None:
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS=words, COMP_CWORD=str(place))
    assert f"plain,{expected}" in done.stdout.split()


@pytest.mark.slow
def test_shell_completion_offers_profile_names() -> None:
    config_path().parent.mkdir(parents=True)
    config_path().write_text("[profiles.prod-eu]\nzookeeper = 'h:1'\n[profiles.test]\nzookeeper = 'h:1'\n")
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS="ktui -p pr", COMP_CWORD="2")
    assert done.stdout.split() == ["plain,prod-eu"]


def test_completion_refuses_an_unknown_shell_and_lists_the_supported_ones() -> None:
    done = ktui("completion", "tcsh")
    assert done.returncode == 2
    assert "bash" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "kind"),
    [
        ("-c", "file"),
        ("status --server-config", "file"),
        ("topic restore", "file"),
        ("topic delete orders --backup", "dir"),
        ("group reset billing --from-file", "file"),
        ("user set alice --password-file", "file"),
        ("schema register orders-value", "file"),
        ("connector create sink", "file"),
        ("mirror status --source", None),
    ],
)
def test_paths_are_left_to_the_shell(words: str, kind: str | None) -> None:
    # Completion changes the commands' parameters, so it needs a process of its own.
    place = str(len(words.split()) + 1)
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS=f"ktui {words} cl", COMP_CWORD=place)
    assert done.stdout.split() == ([f"{kind},cl"] if kind else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shell", "option", "setup"),
    [
        ("bash", "--norc", 'eval "$(ktui completion bash)"'),
        ("zsh", "-f", 'eval "$(ktui completion zsh)"'),
        ("fish", "--private", "ktui completion fish | source"),
    ],
)
def test_tab_completes_a_file_name_in_a_real_shell(shell, option, setup, tmp_path, monkeypatch) -> None:
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    (tmp_path / "client.properties").touch()
    monkeypatch.chdir(tmp_path)
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"{setup} && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.type("ktui status -c clie\t --json")
        terminal.wait_for(lambda lines: any(re.search("client.properties +--json", line) for line in lines))


@pytest.mark.slow
@pytest.mark.parametrize(("shell", "option"), [("bash", "--norc"), ("zsh", "-f")])
def test_tab_completes_after_colons_and_equals_signs(shell, option, tmp_path, monkeypatch) -> None:
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    (tmp_path / "saved.gz").touch()
    monkeypatch.chdir(tmp_path)
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"PS1='> '; eval \"$(ktui completion {shell})\" && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.wait_for(lambda lines: ">" in map(str.strip, lines))  # Earlier input would be echoed twice.
        terminal.type("ktui topic restore -b 127.0.0.1:1 sav\t--log-level=deb\t")
        terminal.wait_for("saved.gz --log-level=debug")


@pytest.mark.slow
def test_bash_completes_after_a_tilde_a_separator_and_a_redirection(tmp_path, monkeypatch) -> None:
    (tmp_path / "lines.txt").touch()
    (tmp_path / "bin").symlink_to(Path(sys.executable).parent)
    monkeypatch.chdir(tmp_path)
    with Terminal([shutil.which("bash"), "--norc"], env={"HOME": str(tmp_path)}) as terminal:
        terminal.type("PS1='> '; eval \"$(~/bin/ktui completion bash)\" && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.wait_for(lambda lines: ">" in map(str.strip, lines))  # Earlier input would be echoed twice.
        terminal.type("~/bin/ktui produce t --key-separator : --null-m\tx < li\t")
        terminal.wait_for(": --null-marker x < lines.txt")


@pytest.mark.skipif(not shutil.which("fish"), reason="needs fish")
@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("-c ~/cl", "~/client.properties"),
        ("--command-config=cl", "--command-config=client.properties"),
        ("--log-level=deb", "--log-level=debug"),
        ("topi", "topic\tList, describe"),
    ],
)
def test_fish_keeps_prefixes_and_whole_descriptions(typed, offered, tmp_path) -> None:
    (tmp_path / "client.properties").touch()
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    command = ["fish", "-c", f"ktui completion fish | source; complete -C'ktui {typed}'"]
    output = subprocess.check_output(
        command, cwd=tmp_path, env=os.environ | env, text=True, timeout=PROCESS_PATIENCE_S
    )
    assert output.startswith(offered)


def offered(line: str) -> list[str]:
    """Return the values that a Tab at the end of the line offers."""
    place = str(len(line.split(" ")))
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS=f"ktui {line}", COMP_CWORD=place)
    assert done.stderr == ""
    return [each.partition(",")[2] for each in done.stdout.splitlines() if each]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "values"),
    [
        ("consume t --from e", ["earliest"]),
        ("topic consume t --from e", ["earliest"]),
        ("topics cr", ["create"]),
        ("nonsense --from ea", []),
        ("acl create --operation a", ["Alter", "AlterConfigs", "All"]),
        ("produce t --partitioner MURMUR2-K", ["murmur2-kafkajs"]),
        ("user set u --mechanism scram-sha-5", ["SCRAM-SHA-512"]),
        ("quota delete --quota prod", ["producer-rate"]),
        ("sandbox up --kafka-version 3.9", ["3.9.2"]),
        ("upgrade check --to 4.0", ["4.0"]),
        ("broker log-level 1 root D", ["DEBUG"]),
        ("--screen re", ["review", "reassignments"]),
        ("help topic cr", ["create"]),
    ],
)
def test_fixed_values_are_completed(line: str, values: list[str]) -> None:
    assert offered(line) == values


@pytest.mark.slow
def test_names_that_a_list_saved_are_completed_without_connecting() -> None:
    with Foreign() as server:
        cluster = f"-b {server.address}"
        assert offered(f"tail {cluster} o") == []
        assert ktui("topic", "list", *cluster.split()).returncode == 0
        server.received.clear()
        for line in (f"tail {cluster} o", f"{cluster} config get ", f"config set {cluster} --topic "):
            assert offered(line) == ["orders"]
        for line in (
            "tail -b 127.0.0.1:1 o",
            f"topic create {cluster} o",
            f"transaction abort {cluster} --confirm o",
        ):
            assert offered(line) == []
        assert not server.received


@pytest.mark.slow
def test_console_saves_the_names_when_it_closes() -> None:
    with Foreign() as server:
        words = [sys.executable, "-m", "ktui", "--screen", "topics", "-b", str(server.address)]
        with Terminal(words, env={"XDG_STATE_HOME": os.environ["XDG_STATE_HOME"]}) as terminal:
            terminal.wait_for("q quit")
            terminal.wait_for("orders")
            terminal.press("q")
            terminal.wait_exit(PROCESS_PATIENCE_S)
    assert offered(f"tail -b {server.address} ") == ["orders"]


@pytest.mark.slow
def test_completion_runs_no_command_of_the_profile(tmp_path: Path) -> None:
    config_path().parent.mkdir(parents=True)
    config_path().write_text(f"""
[profiles.prod]
bootstrap_servers = ["127.0.0.1:1"]
via = "touch {tmp_path}/ran {{host}} {{port}}"
[profiles.prod.client]
"security.protocol" = "SASL_PLAINTEXT"
"sasl.mechanism" = "PLAIN"
"sasl.username" = "alice"
"sasl.password" = {{ command = "touch {tmp_path}/ran" }}
""")
    config_path().chmod(0o600)
    target = profile_connection_config(replace(read_config().profile("prod"), client=None))
    save_names(target, "groups", ["billing", "--execute", "two\nlines", "\x1b[2J"])
    assert offered("group reset -p prod ") == ["billing"]
    assert offered("group reset -p prod -- -") == ["--execute"]
    assert not (tmp_path / "ran").exists()


def test_only_the_most_recent_clusters_keep_their_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(saved_names, "MAX_FILES", 1)
    targets = [ConnectionConfig(name=name) for name in "ab"]
    for target in targets:
        save_names(target, "topics", ["orders"])
    assert [saved_names.saved_names(target, "topics") for target in targets] == [[], ["orders"]]


ODD_NAMES = {
    "a": "a $(echo no) `echo no` $HOME;|&<>#!! {x,y}",
    "b": "b'q\"\\ é'",
    "'c": "c 'q' !! $HOME'",
    '"d': 'd "q" !! $HOME `echo no` \\',
    "e:": "e:x=y@z *",
    "f\\ ": "f g",
    "\\*": "*",
    "--group=g": "g h",
}
"""The names, by what the user types before Tab."""
_RECORD = 'ktui() { printf "%s\\n" "${@:3}" >> got; }'
SHELLS = {
    "bash": ("--norc", f'eval "$(ktui completion bash)"; {_RECORD}'),
    "zsh": ("-f", f'eval "$(ktui completion zsh)"; {_RECORD}'),
    "fish": (
        "--private",
        "ktui completion fish | source; function ktui; printf '%s\\n' $argv[3..] >> got; end",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shell", "names"),
    [
        *((shell, ODD_NAMES) for shell in SHELLS),
        ("bash", {"": "~root"}),
        ("bash", {"'": "'$HOME"}),
        ("bash", {"i\t(": "i(1)", "i\t$": "i$HOME"}),  # The first Tab inserts only a backslash.
        ("zsh", {"": "=ls"}),
        ("fish", {"\\~": "~root", "": "plain"}),
    ],
)
def test_real_shell_inserts_any_name_as_text(shell, names, tmp_path, monkeypatch) -> None:
    option, setup = SHELLS[shell]
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    save_names(
        ConnectionConfig(bootstrap_servers=parse_addresses("127.0.0.1:1", "")), "groups", names.values()
    )
    monkeypatch.chdir(tmp_path)
    got = tmp_path / "got"
    got.touch()
    env = {
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "HOME": str(tmp_path),
        "XDG_STATE_HOME": os.environ["XDG_STATE_HOME"],
        "KTUI_BOOTSTRAP_SERVER": "127.0.0.1:1",
    }
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"{setup}; echo load''ed\r")
        terminal.wait_for("loaded")
        for count, typed in enumerate(names):
            terminal.type(
                f"ktui {'acl list' if '--' in typed else 'group describe'} {typed}\t\recho done''{count}\r"
            )
            terminal.wait_for(f"done{count}")
    assert got.read_text().replace("--group=", "").splitlines() == [*names.values()]


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_real_shell_inserts_a_profile_name_as_one_word(shell, tmp_path, monkeypatch) -> None:
    option, setup = SHELLS[shell]
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    config_path().parent.mkdir(parents=True)
    config_path().write_text("[profiles.'my prod']\nzookeeper = 'h:1'\n[profiles.test]\nzookeeper = 'h:1'\n")
    monkeypatch.chdir(tmp_path)
    env = {
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "HOME": str(tmp_path),
        "XDG_CONFIG_HOME": os.environ["XDG_CONFIG_HOME"],
    }
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"{setup}; echo load''ed\r")
        terminal.wait_for("loaded")
        for count, typed in enumerate(("-p m", "-p 'm", "-p t", "--profile=t")):
            terminal.type(f"ktui topic list {typed}\t\recho done''{count}\r")
            terminal.wait_for(f"done{count}")
    words = ["-p", "my prod", "-p", "my prod", "-p", "test", "--profile=test"]
    assert (tmp_path / "got").read_text().splitlines() == words
