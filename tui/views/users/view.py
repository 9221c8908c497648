"""The view of the SCRAM users screen."""

from collections.abc import Hashable, Mapping
from typing import ClassVar, Final

from ktui.adapters.acls.model import ScramUser
from ktui.adapters.acls.queries import fetch_users
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.users import SelectedUser
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.views.acls.access_view import AccessView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.users import rows
from ktui.widgets.tables.rows import Row
lazy from ktui.adapters.live.connect import LiveCluster

_USER_COMMANDS: Final = frozenset({"edit-config", "set-password", "delete", "delete-user"})


class UsersView(AccessView[ScramUser]):
    """The screen that lists users with SCRAM credentials. It polls only while it is visible."""

    ABOUT = HelpPage(
        "Users that have SCRAM credentials.",
        (("MECHANISMS", "SCRAM mechanisms and iteration counts, never passwords"),),
        (
            ("add", "create a user"),
            ("edit-config", "change the selected user's password"),
            ("delete", "delete the selected user"),
        ),
    )
    COLUMNS = rows.USER_COLUMNS
    CAN_MARK = True
    TITLE = "SCRAM users"
    NONE = "There are no users with SCRAM credentials."
    KEYS: ClassVar[Mapping[str, str]] = {
        "add": "new user",
        "edit-config": "new password",
        "delete": "delete",
    }

    async def fetch(self, cluster: LiveCluster) -> tuple[ScramUser, ...]:
        """Fetch the SCRAM users from the cluster."""
        return await fetch_users(cluster.pool)

    def rows(self, values: tuple[ScramUser, ...]) -> list[Row]:
        """Build a row for each user that matches the filter."""
        return rows.user_rows(values, self.name_filter.matches)

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the available commands, including those for the selected user."""
        user_commands = _USER_COMMANDS if self.table.cursor_key is not None else frozenset()
        return super().offered_commands() | {"add", "add-user"} | user_commands

    def resource_for(self, key: Hashable) -> SelectedUser | None:
        """Return the user with this name."""
        return SelectedUser(key) if isinstance(key, str) else None

    def current_selection(self) -> Selection:
        """Return the user under the cursor."""
        return Selection(resource=self.resource_for(self.table.cursor_key), listed=SelectedUser.kind)

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.USER, key)
