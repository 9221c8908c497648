"""SCRAM users."""

import hashlib
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.state import State

OLD: Final = "old password"
NEW: Final = "new password"
Credentials = dict[str, tuple[int, str]]
"""The iterations and the password, which is `OLD` or `NEW`, by mechanism."""
_MECHANISMS: Final = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
_DIGESTS: Final = {1: "sha256", 2: "sha512"}


class Users(State):
    def __init__(self) -> None:
        super().__init__()
        self.users: dict[str, Credentials] = {}
        self.rejected_mechanism = ""
        """A mechanism whose credentials cannot be changed."""

    @serves(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS)
    def _describe_users(self, call: Call) -> Values:
        names = [one.name for one in call.request.users or ()] or sorted(self.users)
        return {"results": [self._user(name) for name in names]}

    def _user(self, name: str) -> Values:
        known = self.users.get(name, {})
        infos = [
            {"mechanism": code, "iterations": known[mechanism][0]}
            for code, mechanism in _MECHANISMS.items()
            if mechanism in known
        ]
        return {
            "user": name,
            "error_code": 0 if infos else ErrorCode.RESOURCE_NOT_FOUND,
            "credential_infos": infos,
        }

    @serves(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, "results", is_change=True)
    def _alter_users(self, call: Call) -> Values:
        # Kafka refuses a second change to a user in the same request.
        (one,) = (*call.request.deletions, *call.request.upsertions)
        mechanism = _MECHANISMS[one.mechanism]
        known = dict(self.users.get(one.name, {}))
        if mechanism == self.rejected_mechanism:
            return {"results": [{"user": one.name, "error_code": ErrorCode.UNACCEPTABLE_CREDENTIAL}]}
        if call.request.deletions and known.pop(mechanism, None) is None:
            return {"results": [{"user": one.name, "error_code": ErrorCode.RESOURCE_NOT_FOUND}]}
        if call.applies:
            if call.request.upsertions:
                known[mechanism] = (one.iterations, _password(one))
            users = {**self.users, one.name: dict(sorted(known.items()))}
            self.users = {name: credentials for name, credentials in users.items() if credentials}
        return {"results": [{"user": one.name}]}


def _password(one: Any) -> str:
    """Return the password that this salted password was derived from."""
    digest = _DIGESTS[one.mechanism]
    return next(
        text
        for text in (NEW, OLD)
        if hashlib.pbkdf2_hmac(digest, text.encode(), one.salt, one.iterations) == one.salted_password
    )
