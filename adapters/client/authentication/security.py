"""The encryption, authentication and trust settings for a listener, as configured in a client.properties file."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import field
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.client.authentication.property_uses import PropertyUse
    from ktui.adapters.client.authentication.tls_restrictions import TlsRestrictions


class SecurityProtocol(StrEnum):
    """The values of Kafka's `security.protocol` property."""

    PLAINTEXT = "PLAINTEXT"
    SSL = "SSL"
    SASL_PLAINTEXT = "SASL_PLAINTEXT"
    SASL_SSL = "SASL_SSL"

    @property
    def has_tls(self) -> bool:
        return self in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL)

    @property
    def has_sasl(self) -> bool:
        return self in (SecurityProtocol.SASL_PLAINTEXT, SecurityProtocol.SASL_SSL)


class Mechanism(StrEnum):
    """The supported values of `sasl.mechanism`."""

    PLAIN = "PLAIN"
    SCRAM_SHA_256 = "SCRAM-SHA-256"
    SCRAM_SHA_512 = "SCRAM-SHA-512"
    OAUTHBEARER = "OAUTHBEARER"
    GSSAPI = "GSSAPI"


@frozen
class PasswordLogin:
    """A username and password for SASL PLAIN or SCRAM."""

    mechanism: Mechanism
    username: str
    password: Secret


@frozen
class OAuthLogin:
    """The OAUTHBEARER settings for getting a token from an endpoint with client credentials, or from a `file:` URL."""

    token_url: str
    client_id: str = ""
    client_secret: Secret = field(default=Secret(""))
    scope: str | None = None
    extensions: tuple[tuple[str, str], ...] = ()
    encodes_header: bool = False
    """The value of `sasl.oauthbearer.header.urlencode`. RFC 6749 requires the encoding, but Kafka's default is off."""
    assertion: str | None = None
    """The path of a signed JWT that is sent instead of the client secret (RFC 7523)."""
    is_assertion_all: bool = False
    """True if the assertion is the grant itself (jwt-bearer) and does not just authenticate the client."""
    tls: TlsSettings | None = None
    """The TLS settings for the token endpoint, or None to trust the same CAs as for brokers."""
    mechanism: Mechanism = Mechanism.OAUTHBEARER


@frozen
class AwsLogin:
    """The settings for Amazon MSK IAM authentication, in which the OAUTHBEARER token is a signed but unsent AWS
    request.
    """

    profile: str | None = None
    role: str | None = None
    """The ARN of the role to assume."""
    session: str | None = None
    """The role session name, which appears in AWS's logs."""
    mechanism: Mechanism = Mechanism.OAUTHBEARER


@frozen
class KerberosLogin:
    """The GSSAPI settings for authenticating with a ticket from `kinit` or with a keytab."""

    service: str
    """The service name in the brokers' principal. The other part is the broker's host name."""
    keytab: str | None = None
    principal: str | None = None
    """The client principal to use from the keytab or the ticket cache."""
    ticket_cache: str | None = None
    mechanism: Mechanism = Mechanism.GSSAPI


REGISTRY_HOST_CHECK: Final = "schema.registry.ssl.endpoint.identification.algorithm"
CONNECT_HOST_CHECK: Final = "kafka.connect.ssl.endpoint.identification.algorithm"


@frozen
class TlsSettings:
    """The trusted CAs and the client certificate, in PEM. Without `trusted`, the system's CAs are used."""

    trusted: str | None = None
    identity: Secret | None = None
    """The client's certificate chain and private key, as one PEM text."""
    key_password: Secret | None = None
    checks_host_name: bool = True
    key_password_name: str = "ssl.key.password"
    """The name of the setting that holds the key's password, for error messages."""
    source: str = "the TLS settings"
    """The file that these settings came from, for error messages."""
    reread: Callable[[], TlsSettings] | None = field(default=None, repr=False, compare=False)
    """A function that reloads the certificates and key, or loads them for the first time if the listener has no TLS.
    """
    key_choice: str = ""
    """A phrase that says which key was chosen from a keystore that has several, or an empty string."""
    restrictions: TlsRestrictions | None = field(default=None, kw_only=True, repr=False)
    disabled_host_checks: frozenset[str] = field(default=frozenset(), kw_only=True, repr=False)
    """Those of `REGISTRY_HOST_CHECK` and `CONNECT_HOST_CHECK` that are set to an empty value."""


@frozen
class Security:
    """The protocol, credentials, TLS settings and tunnel: everything that a connection needs besides an address."""

    protocol: SecurityProtocol = SecurityProtocol.PLAINTEXT
    login: PasswordLogin | OAuthLogin | AwsLogin | KerberosLogin | None = None
    tls: TlsSettings = field(default=TlsSettings())
    via: Tunnel | None = None
    """The tunnel for addresses that cannot be reached directly."""
    places: Mapping[str, tuple[str, int | None]] = field(default_factory=dict, hash=False)
    """Overrides for advertised broker addresses, keyed by HOST or HOST:PORT. A port of None keeps the
    advertised port.
    """
    reread: Callable[[], Security] | None = field(default=None, repr=False, compare=False)
    """A function that reloads these settings from their file, or None if their source is unknown."""
    reread_starts_program: bool = field(default=False, repr=False, compare=False)
    """True if reloading runs a command to get the secret, which may prompt the user."""
    properties: tuple[PropertyUse, ...] = field(default=(), kw_only=True, repr=False, compare=False)
    """The use of each property, if the settings came from a profile's table."""

    @property
    def principal(self) -> str | None:
        """Return the principal that brokers see, or None if they derive it from a certificate or token."""
        if isinstance(self.login, PasswordLogin):
            return f"User:{self.login.username}"
        return None if self.login is not None or self.tls.identity is not None else "User:ANONYMOUS"


PLAINTEXT: Final = Security()
