"""A console on an idle, healthy cluster writes nothing to the terminal."""

from contextlib import ExitStack

import pytest

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.authorizers import KINDS
from tests.integration.live_console import live
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@pytest.mark.parametrize("mode", KINDS)
def test_idle_console_stops_writing_to_the_terminal(mode, tmp_path):
    """The Brokers screen is left out because response times vary, as does a KRaft quorum's offset."""
    is_kraft = mode is SandboxMode.KRAFT
    screens = ["overview", "topics", "partitions", "problems", *([] if is_kraft else ["quorum"])]
    with (
        running_sandbox(SandboxSpec(mode, tmp_path, 1, 1, is_combined=is_kraft)) as cluster,
        ExitStack() as stack,
    ):
        Librdkafka(cluster.bootstrap_servers).create("idle", 3)
        terminals = [stack.enter_context(live(cluster, "--screen", screen)) for screen in screens]
        for terminal in terminals:
            terminal.wait_quiet(20, SERVER_PATIENCE_S)
            assert terminal.poll() is None
