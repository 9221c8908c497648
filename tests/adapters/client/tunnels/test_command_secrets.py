"""A tunnel command that echoes its arguments reveals no secret."""

import shlex

import pytest

from ktui.adapters.client.tunnels.command_secrets import mask_arguments
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.client.tunnels.relay_process import last_line


@pytest.mark.parametrize(
    "command",
    [
        "ncat --proxy gate:3128 --proxy-auth ann:hunter2 toolbox",
        "sshpass -p hunter2 ssh -p 2222 toolbox",
        "sshpass -phunter2 ssh toolbox",
        "kubectl --token=hunter2 exec -i toolbox",
        "env API_KEY=hunter2 relay toolbox",
        "socat - PROXY:toolbox,proxyport=3128,proxyauth=ann:hunter2",
        "sh -c 'relay --password hunter2 toolbox'",
        "relay -H 'Authorization: Bearer hunter2' toolbox",
        "curl -U ann:hunter2 toolbox",
        "ssh -o PreferredAuthentications=toolbox -o Token=hunter2",
        "curl --user=ann:hunter2 toolbox",
        "curl -uann:hunter2 toolbox",
        "curl -u :hunter2 toolbox",
        "curl --user=:hunter2 toolbox",
        "curl -u 'ann smith:hunter2' toolbox",
        "curl -su ann:hunter2 toolbox",
        "sudo -ukafka relay:toolbox --token hunter2",
        "relay --auth-header hunter2 toolbox",
        "env VAULT_SECRET_ID=hunter2 relay toolbox",
        "nc -x http://ann:hunter2@gate toolbox",
    ],
)
def test_only_the_secret_arguments_are_masked(command):
    masked = mask_arguments(f"invalid: {command}", shlex.split(command))
    assert ("hunter2" in masked, "toolbox" in masked, masked.count("***")) == (False, True, 1)


def test_long_token_is_masked_where_the_line_is_cut():
    argv = ["relay", "hunter2-x", "--token", "hunter2-" * 100]
    assert mask_arguments(last_line(shlex.join(argv).encode()), argv) == "relay hunter2-x --token ***"


def test_variable_in_place_of_the_program_is_masked_in_the_label():
    assert parse_via("PW=hunter/2 relay {host} {port}").label == "PW=***"


@pytest.mark.parametrize("name", ["--token", "--password", "RELAY_SECRET"])
@pytest.mark.parametrize("secret", ["abc123,def456", "my made-up words", "a,bcdef"])
def test_secret_with_a_comma_or_space_is_masked_whole(name, secret) -> None:
    argv = ["env", f"{name}={secret}", "relay.example"]
    assert mask_arguments(" ".join(argv), argv) == f"env {name}=*** relay.example"


@pytest.mark.parametrize(
    ("argument", "echoed"),
    [
        ("--proxy-auth=ann:abc123,def456", "abc123,def456"),
        ("--proxy-auth=ann:abc123 def456", "abc123 def456"),
        (r"PROXY:gate,proxyauth=ann:abc123\,def456,proxyport=3128", r"abc123\,def456"),
        (r"PROXY:gate,proxyauth=ann:abc123\,def456,proxyport=3128", "abc123,def456"),
    ],
)
def test_password_after_a_user_name_is_masked_whole(argument, echoed) -> None:
    assert mask_arguments(f"rejected {echoed} at 3128", ["relay", argument]) == "rejected *** at 3128"
