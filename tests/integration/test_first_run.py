"""A new user follows the README from an empty home directory, then creates, tails and deletes a topic."""

from pathlib import Path

import pytest

from tests.integration.new_user import clone_and_use, new_user_shell

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]


def test_new_user_can_clone_ktui_and_complete_the_basic_topic_tasks(tmp_path: Path) -> None:
    with new_user_shell(tmp_path) as shell:
        clone_and_use(shell)
