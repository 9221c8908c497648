"""The screen, commands and required permissions for ACLs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource
from ktui.tui.resources.topics import TOPICS_FILTER
lazy from ktui.tui.actions.required_permissions import DESCRIBE_CLUSTER, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.acls import changes
lazy from ktui.tui.views.acls.view import AclsView

if TYPE_CHECKING:
    from ktui.adapters.acls.model import AclEntry


@frozen
class SelectedAcl(Resource):
    """The ACL under the cursor."""

    kind = "rule"
    entry: AclEntry

    @property
    def values(self) -> Mapping[str, Any]:
        """Return this ACL as the `entries` field of a change."""
        return {"entries": (self.entry,)}


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view ACLs."""
    return (
        DataAccess(
            "ACLs",
            (DESCRIBE_CLUSTER,),
            "rules",
            ("acl list", "acl check"),
            without=SCREEN_NAMES_PERMISSION,
        ),
    )


RESOURCE_TYPE: Final = ResourceType(
    "rule",
    (
        Screen("acls", lambda: AclsView, "", "list ACLs", ("rules",),
               title="ACLs", words=("acl",), argument=TOPICS_FILTER, in_replay=False,
               keywords="permissions, access control, access rules, authorization, authorizer, principals, security, "
               "rights, rbac, privileges, who has access, check permissions, access denied, not authorized, "
               "authorization failed"),
    ),
    (
        Command("add", "a", "add", "add an ACL, a SCRAM user or a quota", HelpGroup.CHANGING, aliases=("add",),
                operation="create-acls", opens=lambda: changes.prompt_create_acls, is_local=True,
                where=CommandLocation("acls")),
        Command("create-acl", "", "create ACLs", "create ACLs for a principal", HelpGroup.CHANGING,
                aliases=("create-acl", "grant"), operation="create-acls", opens=lambda: changes.prompt_create_acls,
                specializes="add", is_local=True, where=CommandLocation("acls"),
                keywords="add acl, new acl, grant access, grant permission, allow, deny, authorize, grant read access, "
                "grant write access, prefixed acl, wildcard acl, block user", makes_new=True),
        Command("delete-acl", "", "delete ACL", "delete the selected ACL", HelpGroup.CHANGING,
                aliases=("delete-acl", "revoke"), operation="delete-acls", opens=lambda: changes.prompt_delete_acl,
                specializes="delete", is_local=True, where=CommandLocation("acls", "Select an ACL"),
                keywords="revoke access, revoke permission", accepts_marks=True),
    ),
    _read_access,
)  # fmt: skip
