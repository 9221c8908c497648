"""Opening a profile unattended, when no prompt is possible."""

import json
import os
import sys
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, PromptRequiredError
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.connection import unattended_connection_config
from ktui.tui.profiles.profile import Profile
from tests.support.network import sshd
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.tui.profiles.secret_profiles import PROFILE, password_of


def opened(directory: Path, password: str) -> ConnectionConfig:
    file = directory / "config.toml"
    file.write_text(PROFILE + password)
    file.chmod(0o600)
    return unattended_connection_config(read_config(file).profile("p"))


def test_background_connection_fails_instead_of_prompting_for_a_password(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr("getpass.getpass", pytest.fail)
    with pytest.raises(PromptRequiredError, match=r"sasl\.password: must be entered at a prompt"):
        opened(tmp_path, "{ prompt = true }")


@pytest.mark.slow
def test_background_connection_runs_its_password_command_detached_from_the_terminal(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GPG_TTY", "/dev/pts/0")
    words = [sys.executable, "-c", "import os; print(os.getsid(0), os.environ.get('GPG_TTY'))"]
    security = opened(tmp_path, f"{{ command = {json.dumps(words)} }}").security
    assert security is not None
    assert security.reread is not None
    for each in (security, security.reread()):
        session, terminal = str(password_of(each)).split()
        assert (int(session) != os.getsid(0), terminal) == (True, "None")


def test_password_command_that_exits_nonzero_is_treated_as_needing_an_interactive_login(
    tmp_path: Path,
) -> None:
    with pytest.raises(PromptRequiredError, match="false exited with code 1"):
        opened(tmp_path, '{ command = ["false"] }')
    with pytest.raises(ConfigError, match="no-such-program") as caught:
        opened(tmp_path, '{ command = ["no-such-program"] }')
    assert not isinstance(caught.value, PromptRequiredError)


def test_background_password_reload_fails_if_the_profile_was_changed_to_require_a_prompt(
    tmp_path: Path,
) -> None:
    security = opened(tmp_path, '"old"').security
    (tmp_path / "config.toml").write_text(PROFILE + "{ prompt = true }")
    assert security is not None
    assert security.reread is not None
    with pytest.raises(PromptRequiredError):
        security.reread()


@pytest.mark.slow
def test_ssh_askpass_is_used_for_an_explicit_login_but_not_for_a_background_connection(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if (reason := sshd.skip_reason()) is not None:
        pytest.skip(reason)
    with sshd.Sshd(tmp_path) as server:
        server.lock_key("open sesame")
        monkeypatch.setenv("PATH", server.path)
        monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
        monkeypatch.setenv("SSH_ASKPASS", server.askpass_program("open sesame"))
        monkeypatch.setenv("SSH_ASKPASS_REQUIRE", "force")
        via = unattended_connection_config(Profile("p", via=server.via)).via
        assert via is not None
        with pytest.raises(TunnelError, match="Permission denied"):
            via.open(Address("127.0.0.1", int(closed_port().partition(":")[2])), PROCESS_PATIENCE_S)
        assert via.needs_user_input
        via.log_in()
        assert not via.needs_user_input
