"""Implements DescribeUserScramCredentials (50) and AlterUserScramCredentials (51).

Brokers never return salts or keys. The password is never sent either: the broker receives its PBKDF2 hash.
"""

import hashlib
import os
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Any, Final

from ktui.adapters.acls.model import ScramUser
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, raise_for_code
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_reader import blocking_link
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

SHA_256: Final = "SCRAM-SHA-256"
SHA_512: Final = "SCRAM-SHA-512"
_MECHANISMS: Final = {1: SHA_256, 2: SHA_512}
_CODES: Final = {name: code for code, name in _MECHANISMS.items()}
_DIGESTS: Final = {SHA_256: "sha256", SHA_512: "sha512"}
_SALT_BYTES: Final = 20
_VERSION_HINT: Final = "managing SCRAM users requires Kafka 2.7 or later (3.5 or later with KRaft)"


async def describe_scram_users(link: Link, names: Sequence[str] = ()) -> tuple[ScramUser, ...]:
    """Return the named SCRAM users, or all of them if no names are given, sorted by name.

    Raises AuthorizationError without Describe on Cluster.
    """
    # An empty array and null both mean all users, but with null a 4.4 broker that denies access never responds.
    with unless_denied(link, ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS):
        response = await _exchange(
            await blocking_link(link),
            ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
            {"users": [{"name": name} for name in names]},
        )
        api_name = ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS.title
        raise_for_code(
            response.error_code, response.error_message, needs="Describe on Cluster", api_name=api_name
        )
    for result in response.results if names else ():
        # Ignoring any other error would make the user appear not to exist.
        if result.error_code != ErrorCode.RESOURCE_NOT_FOUND:
            raise_for_code(
                result.error_code, result.error_message, needs="Describe on Cluster", api_name=api_name
            )
    users = [
        ScramUser(
            result.user,
            {
                _MECHANISMS.get(c.mechanism, f"mechanism {c.mechanism}"): c.iterations
                for c in result.credential_infos
            },
        )
        for result in response.results
        if not result.error_code
    ]
    return tuple(sorted(users, key=lambda user: user.name))


@frozen
class ScramCredential:
    """A salted password hash, from which a broker derives a user's SCRAM credential."""

    mechanism: str
    iterations: int
    salt: bytes = field(repr=False)
    salted_password: bytes = field(repr=False)
    """The PBKDF2 hash. It is as sensitive as the password, because it is enough to authenticate."""


def derive_credential(password: Secret, mechanism: str, iterations: int) -> ScramCredential:
    """Hash a password with a new random salt. This deliberately takes a few milliseconds."""
    salt = os.urandom(_SALT_BYTES)
    text = password.reveal().encode("utf-8", "surrogateescape")
    salted = hashlib.pbkdf2_hmac(_DIGESTS[mechanism], text, salt, iterations)
    return ScramCredential(mechanism, iterations, salt, salted)


async def set_credential(link: Link, user: str, credential: ScramCredential) -> ChangeResult:
    """Create or replace one SCRAM credential of a user. KRaft rejects two changes to the same user in one request."""
    upsertion = {
        "name": user,
        "mechanism": _CODES[credential.mechanism],
        "iterations": credential.iterations,
        "salt": credential.salt,
        "salted_password": credential.salted_password,
    }
    return await _alter(link, user, {"deletions": [], "upsertions": [upsertion]})


async def delete_credential(link: Link, user: str, mechanism: str) -> ChangeResult:
    """Delete a user's SCRAM credential for one mechanism."""
    deletion = {"name": user, "mechanism": _CODES[mechanism]}
    return await _alter(link, user, {"deletions": [deletion], "upsertions": []})


async def _alter(link: Link, user: str, request: Mapping[str, object]) -> ChangeResult:
    """Send an AlterUserScramCredentials request, and return the result for this user."""
    response = await _exchange(link, ApiKey.ALTER_USER_SCRAM_CREDENTIALS, request)
    for result in response.results:
        if result.user == user:
            return ChangeResult.from_entry(result)
    raise ProtocolError(f"{ApiKey.ALTER_USER_SCRAM_CREDENTIALS.title}: the response does not include {user}")


async def _exchange(link: Link, api: ApiKey, request: Mapping[str, object]) -> Any:
    """Send a SCRAM request and return the response, adding the required Kafka version to a NotSupportedError error."""
    try:
        return await exchange(link, api, request)
    except NotSupportedError as error:
        raise NotSupportedError(f"{error}; {_VERSION_HINT}") from None
