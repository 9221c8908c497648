"""Reads `Security` settings, including the `sasl.*` properties, from a Java `client.properties` file.

`property_uses.py` accounts for the other properties.
"""

import re
import urllib.parse
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from importlib.util import find_spec
from itertools import permutations
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.file_formats import read_client_properties
from ktui.adapters.client.authentication.jaas import LoginModule, format_jaas, parse_jaas
from ktui.adapters.client.authentication.jaas_file import (
    LOGIN_CONFIG,
    kafka_opts_jaas_file,
    read_login_module,
)
from ktui.adapters.client.authentication.property_aliases import JAVA_NAMES, with_java_names
from ktui.adapters.client.authentication.property_values import PropertyValues
from ktui.adapters.client.authentication.security import (
    AwsLogin,
    KerberosLogin,
    Mechanism,
    OAuthLogin,
    PasswordLogin,
    Security,
    SecurityProtocol,
    TlsSettings,
)
from ktui.adapters.client.authentication.ssl_properties import parse_tls_settings, reload_tls_settings
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.java_properties import (
    PropertyEntry,
    parse_properties,
)
from ktui.adapters.common.secret import Secret

_JAAS: Final = "sasl.jaas.config"
_MECHANISM: Final = "sasl.mechanism"
_TOKEN_URL: Final = "sasl.oauthbearer.token.endpoint.url"
_CLIENT_ID: Final = "sasl.oauthbearer.client.credentials.client.id"
_CLIENT_SECRET: Final = "sasl.oauthbearer.client.credentials.client.secret"
_ASSERTION: Final = "sasl.oauthbearer.assertion.file"
_RETRIEVER: Final = "sasl.oauthbearer.jwt.retriever.class"
_JWT_BEARER_RETRIEVER: Final = "JwtBearerJwtRetriever"
_RETRIEVERS: Final = (
    _JWT_BEARER_RETRIEVER, "ClientCredentialsJwtRetriever", "FileJwtRetriever", "DefaultJwtRetriever",
)  # fmt: skip
_SIGNING_KEY: Final = "sasl.oauthbearer.assertion.private.key.file"
_DEFAULT_HANDLER: Final = "OAuthBearerLoginCallbackHandler"
_STRIMZI_OPTIONS: Final = {
    "oauth.token.endpoint.uri": f"the property {_TOKEN_URL}",
    "oauth.access.token.location": f"the property {_TOKEN_URL}=file:PATH",
    "oauth.client.assertion.location": f"the property {_ASSERTION}",
    "oauth.client.id": "clientId",
    "oauth.client.secret": "clientSecret",
    "oauth.scope": "scope",
}
"""The JAAS options of Strimzi's callback handler, each with the setting that Kafka has for it."""
_MODULES: Final = {
    Mechanism.PLAIN: "PlainLoginModule",
    Mechanism.SCRAM_SHA_256: "ScramLoginModule",
    Mechanism.SCRAM_SHA_512: "ScramLoginModule",
    Mechanism.OAUTHBEARER: "OAuthBearerLoginModule",
    Mechanism.GSSAPI: "Krb5LoginModule",
}
_LIBRDKAFKA_ONLY: Final = {
    "enable.sasl.oauthbearer.unsecure.jwt": ("true|t|1", "unsecured tokens"),
    "sasl.oauthbearer.metadata.authentication.type": (
        "(?!none).+",
        "tokens from an instance metadata service",
    ),
    "sasl.oauthbearer.method": ("default", "tokens from an application's callback"),
}
"""The OAuth properties that select a source of tokens that ktui lacks, each with its values and that source."""
_EXTENSION_PREFIX: Final = "extension_"
_SERVICE: Final = "sasl.kerberos.service.name"
_AWS_MECHANISM: Final = "AWS_MSK_IAM"
_AWS_MODULE: Final = "IAMLoginModule"
_AWS_HANDLER: Final = "IAMOAuthBearerLoginCallbackHandler"
_AWS_PACKAGE: Final = "aws_msk_iam_sasl_signer"
_HANDLER: Final = "sasl.login.callback.handler.class"


def read_security(path: str | Path) -> Security:
    """Read the TLS and SASL settings from a client.properties file.

    Raises ConfigError with the file, line, key and reason. The message never contains a secret.
    """
    values = _file_values(read_client_properties(path), str(path))
    return replace(security_from_properties(values), reread=partial(read_security, path))


def parse_security(text: str, what: str) -> Security:
    """Parse TLS and SASL settings from properties text. `what` names the source in error messages."""
    return security_from_properties(_java_values(parse_properties(text, what), what))


def _java_values(entries: Mapping[str, PropertyEntry], what: str) -> PropertyValues:
    """Translate the entries to Java's property names, and wrap them for typed access."""
    return PropertyValues(with_java_names(entries, what), what)


def _file_values(entries: Mapping[str, PropertyEntry], path: str) -> PropertyValues:
    """Return a file's properties, with the login module from `KAFKA_OPTS` if they need it.

    Only files get this fallback, so that pasted text cannot send the user's credentials to its brokers.
    """
    java = dict(with_java_names(entries, path))
    if (module := kafka_opts_login(PropertyValues(java, path))) is not None:
        java[_JAAS] = PropertyEntry(format_jaas(module), 0)
        path = f"{path} with {kafka_opts_jaas_file()}"
    return PropertyValues(java, path)


def kafka_opts_login(properties: PropertyValues) -> LoginModule | None:
    """Return `KafkaClient` from the JAAS file that `KAFKA_OPTS` names, if SASL is configured without credentials.

    Raises ConfigError if that file is needed but unusable.
    """
    path = kafka_opts_jaas_file()
    if path is None or not (properties.text("security.protocol") or "").upper().startswith("SASL"):
        return None
    expected = login_module_name(properties.text(_MECHANISM) or Mechanism.GSSAPI)
    if not expected or any(map(properties.text, (_JAAS, _CLIENT_ID, _ASSERTION))):
        return None
    try:
        module = read_login_module(path, ["KafkaClient"], expected)
    except ConfigError as error:
        raise ConfigError(f"KAFKA_OPTS: {error}") from None
    can_use_ticket = expected == _MODULES[Mechanism.GSSAPI] and properties.text(_SERVICE)
    if module is None and not can_use_ticket:
        raise properties.error(_JAAS, f"not set, and {path} (KAFKA_OPTS) has no KafkaClient section")
    return module


def login_module_name(mechanism: str) -> str:
    """Return the simple class name of a mechanism's login module, or an empty string if Kafka has none."""
    return next((name for known, name in _MODULES.items() if known == mechanism.upper()), "")


def security_from_properties(properties: PropertyValues) -> Security:
    """Build the TLS and SASL settings from parsed properties. Raises ConfigError if they are invalid."""
    protocol = properties.one_of("security.protocol", SecurityProtocol, SecurityProtocol.PLAINTEXT)
    return Security(
        protocol=protocol,
        login=parse_sasl_login(properties) if protocol.has_sasl else None,
        tls=parse_tls_settings(properties)
        if protocol.has_tls
        else TlsSettings(reread=partial(reload_tls_settings, properties)),
    )


def read_rack(path: str | Path) -> str | None:
    """Return the `client.rack` property of a file, or None if it is not set.

    Brokers use the rack to offer a nearby replica to fetch from. Raises ConfigError if the file cannot be read.
    """
    return PropertyValues(read_client_properties(path), str(path)).text("client.rack")


def parse_sasl_login(properties: PropertyValues) -> PasswordLogin | OAuthLogin | AwsLogin | KerberosLogin:
    """Build the SASL credentials from the `sasl.*` properties.

    Raises ConfigError if they are incomplete or unsupported. The message never quotes the value of a JAAS
    option.
    """
    if (properties.text(_MECHANISM) or "").upper() == _AWS_MECHANISM:
        return _parse_aws_login(
            properties, _MECHANISM, _jaas_options(properties, _AWS_MECHANISM, _AWS_MODULE)
        )
    mechanism = _parse_mechanism(properties)
    has_id = properties.text(_CLIENT_ID) is not None or properties.text(_ASSERTION) is not None
    uses_ticket = mechanism is Mechanism.GSSAPI and properties.text(_SERVICE) is not None
    if properties.text(_JAAS) is None and not (
        uses_ticket or (mechanism is Mechanism.OAUTHBEARER and has_id)
    ):
        _reject_incomplete_librdkafka_login(properties, mechanism)
        reason = (
            f"required for {mechanism}. Set this property, or use -c with a JAAS file in "
            f"KAFKA_OPTS (-D{LOGIN_CONFIG}=FILE)"
        )
        raise properties.error(_JAAS, reason)
    options = _jaas_options(properties, mechanism, _MODULES[mechanism])
    if mechanism is Mechanism.OAUTHBEARER:
        if (properties.text(_HANDLER) or "").endswith(f".{_AWS_HANDLER}"):
            return _parse_aws_login(properties, _HANDLER, options)
        return _parse_oauth_login(properties, options)
    if mechanism is Mechanism.GSSAPI:
        return _parse_kerberos_login(properties, options)
    if options.get("tokenauth", "").lower() == "true":
        raise properties.error(_JAAS, "delegation tokens (tokenauth) are not supported")
    return PasswordLogin(
        mechanism,
        username=_required_option(properties, options, "username"),
        password=Secret(_required_option(properties, options, "password")),
    )


def _reject_incomplete_librdkafka_login(properties: PropertyValues, mechanism: Mechanism) -> None:
    """Raise ConfigError in librdkafka's terms if settings without credentials are evidently librdkafka's."""
    is_oauth = mechanism is Mechanism.OAUTHBEARER
    for key, (pattern, feature) in _LIBRDKAFKA_ONLY.items() if is_oauth else ():
        if re.fullmatch(pattern, properties.text(key) or "", re.IGNORECASE):
            raise properties.advised_error(
                key, f"librdkafka supports {feature}, but ktui does not", "; use an OIDC client ID and secret"
            )
    if properties.written_name(_MECHANISM) != _MECHANISM and mechanism is not Mechanism.GSSAPI:
        needed = (
            "sasl.oauthbearer.client.id and its secret" if is_oauth else "sasl.username and sasl.password"
        )
        raise properties.error(_MECHANISM, f"{mechanism} requires {needed}")


def _parse_mechanism(properties: PropertyValues) -> Mechanism:
    """Return `sasl.mechanism`, which only Kerberos settings may omit. Raises ConfigError."""
    name = properties.text(_MECHANISM)
    if name is None:
        jaas = properties.text(_JAAS)
        if _MODULES[Mechanism.GSSAPI] in jaas if jaas else properties.text(_SERVICE):
            return Mechanism.GSSAPI
        raise properties.error(
            _MECHANISM,
            f"not set (Java clients default to GSSAPI); set it to one of {', '.join(Mechanism)}",
        )
    return properties.one_of(_MECHANISM, Mechanism, Mechanism.PLAIN)


def _jaas_options(properties: PropertyValues, mechanism: str, expected_module: str) -> Mapping[str, str]:
    """Return the options in `sasl.jaas.config`, or an empty mapping if the property is not set.

    Raises ConfigError if the value is malformed or names a login module other than the expected one.
    """
    text = properties.text(_JAAS)
    if text is None:
        return {}
    try:
        module: LoginModule = parse_jaas(text)
    except ConfigError as error:
        raise properties.error(_JAAS, str(error)) from None
    if module.short_name != expected_module:
        reason = f"{module.short_name} cannot be used with sasl.mechanism {mechanism}, which requires {expected_module}"
        raise properties.error(_JAAS, reason)
    return module.options


def _required_option(properties: PropertyValues, options: Mapping[str, str], option: str) -> str:
    """Return the value of a JAAS option. Raises ConfigError if it is missing or empty."""
    value = options.get(option)
    if not value:
        raise properties.error(_JAAS, f"the option {option} is missing")
    return value


def _parse_kerberos_login(properties: PropertyValues, options: Mapping[str, str]) -> KerberosLogin:
    """Build the Kerberos settings. Raises ConfigError if gssapi is not installed or a required setting is missing."""
    if find_spec("gssapi") is None:
        reason = f"GSSAPI {requires_extra('kerberos')}"
        raise properties.error(_MECHANISM, reason)
    service = properties.text(_SERVICE) or options.get("serviceName")
    if not service:
        raise properties.error(_SERVICE, "required for GSSAPI; the value is usually kafka")
    return KerberosLogin(
        service,
        keytab=_required_option(properties, options, "keyTab")
        if options.get("useKeyTab", "").lower() == "true"
        else None,
        principal=options.get("principal"),
        ticket_cache=options.get("ticketCache"),
    )


def _parse_aws_login(properties: PropertyValues, key: str, options: Mapping[str, str]) -> AwsLogin:
    """Build the AWS IAM settings from the JAAS options that AWS's Java library uses.

    Raises ConfigError if the signer is not installed or an option is unsupported.
    """
    if find_spec(_AWS_PACKAGE) is None:
        raise properties.error(key, f"AWS IAM authentication {requires_extra('msk-iam')}")
    if "awsRoleExternalId" in options or "awsRoleAccessKeyId" in options:
        raise properties.advised_error(
            _JAAS,
            "awsRoleExternalId and awsRoleAccessKeyId are not supported",
            "; use an AWS profile instead",
        )
    return AwsLogin(
        options.get("awsProfileName"), options.get("awsRoleArn"), options.get("awsRoleSessionName")
    )


def _parse_oauth_login(properties: PropertyValues, options: Mapping[str, str]) -> OAuthLogin:
    """Build the OAUTHBEARER settings. Raises ConfigError if the token endpoint or the credentials are missing
    or invalid.
    """
    url = properties.text(_TOKEN_URL)
    if url is None:
        _reject_unsupported_oauth(properties, options)
        raise properties.advised_error(
            _TOKEN_URL, "required for OAUTHBEARER", "; set it to the URL of the token endpoint"
        )
    scheme = urllib.parse.urlsplit(url).scheme
    if scheme not in ("https", "http", "file"):
        raise properties.error(_TOKEN_URL, "must be an https, http or file URL")
    client_id = properties.text(_CLIENT_ID) or options.get("clientId", "")
    secret = properties.text(_CLIENT_SECRET) or options.get("clientSecret", "")
    assertion = properties.text(_ASSERTION)
    if scheme != "file" and not assertion and not (client_id and secret):
        _reject_unsupported_oauth(properties, options)
        for given, missing in permutations(("sasl.oauthbearer.client.id", "sasl.oauthbearer.client.secret")):
            if properties.written_name(JAVA_NAMES[given]) == given and properties.text(JAVA_NAMES[given]):
                raise properties.error(missing, f"required when {given} is set")
        raise properties.error(_JAAS, "the options clientId and clientSecret are missing")
    extensions = [
        (name.removeprefix(_EXTENSION_PREFIX), value)
        for name, value in options.items()
        if name.startswith(_EXTENSION_PREFIX)
    ]
    trust = {name: PropertyEntry(value, 0) for name, value in options.items() if name.startswith("ssl.")}
    return OAuthLogin(
        token_url=url,
        client_id=client_id,
        client_secret=Secret(secret),
        scope=properties.text("sasl.oauthbearer.scope") or options.get("scope"),
        extensions=tuple(extensions),
        encodes_header=properties.flag("sasl.oauthbearer.header.urlencode"),
        assertion=assertion,
        is_assertion_all=_simple_class_name(properties.text(_RETRIEVER)) == _JWT_BEARER_RETRIEVER,
        tls=parse_tls_settings(PropertyValues(trust, properties.where(_JAAS))) if trust else None,
    )


def _reject_unsupported_oauth(properties: PropertyValues, options: Mapping[str, str]) -> None:
    """Raise ConfigError if the properties use an unsupported way to get tokens.

    This is called when a required setting is missing, so that the error names what is used in its place.
    """
    if replacements := [f"{old} with {new}" for old, new in _STRIMZI_OPTIONS.items() if old in options]:
        raise properties.advised_error(
            _JAAS, "Strimzi's OAuth options are not supported", f"; replace {', '.join(replacements)}"
        )
    for key, known in ((_HANDLER, (_DEFAULT_HANDLER,)), (_RETRIEVER, _RETRIEVERS)):
        name = _simple_class_name(properties.text(key))
        if name and name not in known:
            advice = (
                f"; use {known[-1]} or remove the property, and set {_TOKEN_URL} and the options clientId and "
                f"clientSecret in {_JAAS}"
            )
            raise properties.advised_error(key, f"{name} is not supported", advice)
    if properties.text(_SIGNING_KEY) and not properties.text(_ASSERTION):
        raise properties.advised_error(
            _SIGNING_KEY, "ktui cannot sign assertions", f"; provide a signed assertion with {_ASSERTION}"
        )
    if any(name.startswith("unsecuredLogin") for name in options):
        raise properties.error(_JAAS, "unsecured tokens (unsecuredLogin…) are not supported")


def _simple_class_name(name: str | None) -> str:
    """Return a Java class name without its package."""
    return (name or "").rpartition(".")[2]
