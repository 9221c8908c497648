"""The screen, commands and required permissions for SCRAM users."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import FILTER, Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, Selection
lazy from ktui.tui.actions.required_permissions import DESCRIBE_CLUSTER, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.users.view import UsersView


@frozen
class SelectedUser(Resource):
    """The SCRAM user under the cursor, with all its mechanisms."""

    kind = "user"
    name: str

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the user name as the fields of a change, with an empty list of mechanisms to mean all of them."""
        return {"user": self.name, "mechanisms": ()}

    @property
    def text(self) -> str:
        return self.name


USER: Final = Argument("USER", "a user name", about=lambda name: Selection(resource=SelectedUser(name)))


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view SCRAM users."""
    return (
        DataAccess(
            "SCRAM users", (DESCRIBE_CLUSTER,), "users", ("user list",), without=SCREEN_NAMES_PERMISSION
        ),
    )


_SELECT: Final = CommandLocation("users", "Select a user")

RESOURCE_TYPE: Final = ResourceType(
    "user",
    (
        Screen("users", lambda: UsersView, "", "list SCRAM users and their mechanisms", ("users",),
               title="SCRAM users", argument=FILTER, in_replay=False,
               keywords="scram, sasl, credentials, authentication, accounts, logins"),
    ),
    (
        Command("add-user", "", "add user", "create a SCRAM user", HelpGroup.CHANGING,
                aliases=("add-user",), operation="set-user", specializes="add", makes_new=True, is_local=True,
                where=CommandLocation("users")),
        Command("set-password", "", "set password", "change the SCRAM user's password", HelpGroup.CHANGING,
                aliases=("set-password",), argument=USER, operation="set-user", specializes="edit-config",
                is_local=True, where=_SELECT, keywords="reset password, rotate password, rotate credentials"),
        Command("delete-user", "", "delete user", "delete the selected SCRAM user", HelpGroup.CHANGING,
                aliases=("delete-user",), argument=USER, operation="delete-user", specializes="delete",
                is_local=True, where=_SELECT, accepts_marks=True),
    ),
    _read_access,
)  # fmt: skip
