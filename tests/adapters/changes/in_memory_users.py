"""In-memory SCRAM users, with their passwords."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.fake_admin import FakeAdmin

OLD: Final = "old password"
NEW: Final = "new password"
NAMES: Final = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
DIGESTS: Final = {1: "sha256", 2: "sha512"}
Credentials = dict[str, tuple[int, str]]
"""Iterations and password, by mechanism."""


def with_users(admin: FakeAdmin) -> InMemoryUsers:
    return InMemoryUsers(admin)


@dataclass
class InMemoryUsers:
    """Serves the link of a `FakeAdmin`."""

    admin: FakeAdmin
    users: dict[str, Credentials] = field(default_factory=lambda: {"ann": {"SCRAM-SHA-256": (8192, OLD)}})
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)
    """The error code and message with which a request fails without any effect."""
    refused: str = ""
    """A mechanism whose credentials cannot be changed."""

    def __post_init__(self) -> None:
        self.admin.link.set_handler(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, self._describe)
        self.admin.link.set_handler(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, self._alter)

    def _describe(self, request: Any) -> Mapping[str, Any]:
        requested = [str(one.name) for one in request.users or ()] or sorted(self.users)
        return {"results": [self._describe_user(name) for name in requested]}

    def _describe_user(self, name: str) -> Mapping[str, Any]:
        codes = {text: code for code, text in NAMES.items()}
        known = self.users.get(name, {})
        infos = [{"mechanism": codes[text], "iterations": count} for text, (count, _) in known.items()]
        return {
            "user": name,
            "error_code": 0 if infos else ErrorCode.RESOURCE_NOT_FOUND,
            "credential_infos": infos,
        }

    def _alter(self, request: Any) -> Mapping[str, Any]:
        (one,) = (*request.deletions, *request.upsertions)
        code, words = self.errors.get(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, (0, None))
        name = str(one.name)
        mechanism = NAMES[one.mechanism]
        known = self.users.setdefault(name, {})
        if mechanism == self.refused:
            code = ErrorCode.UNACCEPTABLE_CREDENTIAL
        elif not code and request.deletions and mechanism not in known:
            code = ErrorCode.RESOURCE_NOT_FOUND
        if not code and self.admin.on_change is not None:
            self.admin.on_change()
        if not code and self.admin.takes_effect:
            if request.deletions:
                del known[mechanism]
            else:
                known[mechanism] = (one.iterations, _password(one))
        self.users = {name: dict(sorted(known.items())) for name, known in self.users.items() if known}
        return {"results": [{"user": name, "error_code": code, "error_message": words}]}


def _password(one: Any) -> str:
    """Return the password that this salted password was derived from."""
    digest = DIGESTS[one.mechanism]
    return next(
        text
        for text in (NEW, OLD)
        if hashlib.pbkdf2_hmac(digest, text.encode(), one.salt, one.iterations) == one.salted_password
    )
