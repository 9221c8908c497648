"""A healthy cluster with untidy traffic has no problem that needs attention."""

import json
from pathlib import Path

import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.authorizers import KINDS
from tests.support.production.catalogue import Variant
from tests.support.production.cluster import connection_options, production_cluster
from tests.support.production.workload import Workload
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@pytest.mark.parametrize("mode", KINDS)
def test_status_raises_no_alarm_on_the_healthy_workload(mode: SandboxMode, tmp_path: Path) -> None:
    with production_cluster(mode, tmp_path) as sandbox, Workload(sandbox, 600, variant=Variant.HEALTHY):
        done = ktui("status", "--strict", "--groups", "40s", "--json", *connection_options(sandbox))
    assert [each for each in json.loads(done.stdout)["wrong"] if each["severity"] != "note"] == []
    assert done.returncode == 0, done.stderr
