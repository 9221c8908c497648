"""The fields of the connection form, and the conversion of their values to connection and profile settings."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.authentication.property_aliases import SYSTEM_CAS
from ktui.adapters.client.authentication.security import Mechanism, TlsSettings
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MASK
from ktui.adapters.live.detected_security import DetectedSecurity, has_chroot
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.frozen import frozen
from ktui.tui.connect.pasted import existing_file, parse_connection_text
from ktui.tui.profiles.client_settings import parse_client_security
from ktui.tui.profiles.table import ConfigTable
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec

ADDRESS: Final = FieldSpec(
    "address", "Address", required=True, hint="broker or ZooKeeper HOST:PORT, or client.properties"
)
CA_CERTIFICATE: Final = FieldSpec("ca", "CA certificate", hint="path to a PEM, JKS or PKCS12 file")
CERTIFICATE: Final = FieldSpec(
    "certificate", "Client certificate", hint="PEM, JKS or PKCS12 file with the private key"
)
KEY_ALIAS: Final = FieldSpec("alias", "Key alias", hint="the key to use if the keystore has several")
STORE_PASSWORDS: Final = {
    "ssl.truststore.password": FieldSpec("truststore_password", "Truststore password", kind=FieldKind.SECRET),
    "ssl.keystore.password": FieldSpec("keystore_password", "Keystore password", kind=FieldKind.SECRET),
    "ssl.key.password": FieldSpec("key_password", "Key password", kind=FieldKind.SECRET),
}
"""The field for each store password, by property name."""
_RESTRICTIONS: Final = (
    FieldSpec("protocols", "TLS versions", hint="ssl.enabled.protocols"),
    FieldSpec("ciphers", "Cipher suites", hint="ssl.cipher.suites"),
    FieldSpec("crl", "Revocation list", hint="path to a PEM file"),
)
"""The fields that appear only if pasted settings restrict TLS."""
NAME: Final = FieldSpec("name", "Save as", hint="name for `ktui -p NAME`; passwords are never saved")
PRODUCTION: Final = FieldSpec(
    "production", "Production", value="yes", kind=FieldKind.CHOICE, choices=("yes", "no"),
    hint="production clusters are locked; press space to toggle",
)  # fmt: skip

PASSWORD_MECHANISMS: Final = tuple(
    mechanism.value for mechanism in (Mechanism.SCRAM_SHA_512, Mechanism.SCRAM_SHA_256, Mechanism.PLAIN)
)
"""The SASL mechanisms that use a username and password, most secure first."""
_PROMPT: Final = {"prompt": True}


def credential_fields(offered: Sequence[str]) -> tuple[FieldSpec, ...]:
    """Return the user, password and mechanism fields, or an empty tuple if no offered mechanism uses a password."""
    usable = tuple(mechanism for mechanism in PASSWORD_MECHANISMS if mechanism in offered)
    if not usable:
        return ()
    return (
        FieldSpec("user", "User"),
        FieldSpec("password", "Password", kind=FieldKind.SECRET),
        FieldSpec(
            "mechanism", "Mechanism", value=usable[0], kind=FieldKind.CHOICE, choices=usable,
            hint="press space to change" if len(usable) > 1 else "",
        ),
    )  # fmt: skip


def prefilled_fields(found: Mapping[str, str]) -> tuple[FieldSpec, ...]:
    """Return the form fields for the values that were extracted from pasted text, with those values filled in."""
    credentials = credential_fields(PASSWORD_MECHANISMS) if "user" in found else ()
    specs = (
        ADDRESS,
        CA_CERTIFICATE,
        CERTIFICATE,
        KEY_ALIAS,
        *STORE_PASSWORDS.values(),
        *_RESTRICTIONS,
        *credentials,
    )
    return tuple(replace(spec, value=found[spec.key]) for spec in specs if spec.key in found)


def validate_connection_form(values: Mapping[str, str], taken: frozenset[str]) -> dict[str, str]:
    """Return an error message for each invalid field. `taken` holds the names of existing profiles."""
    errors: dict[str, str] = {}
    # A file is read on submission, not on every keystroke.
    if values["address"].strip() and existing_file(values["address"]) is None:
        try:
            address = parse_connection_text(values["address"]).get("address", "")
            parse = parse_ensemble if has_chroot(address) else parse_addresses
            parse(address, "address")
        except ConfigError as error:
            errors["address"] = str(error).removeprefix("address: ")
    name = values.get("name", "").strip()
    if name in taken:
        errors["name"] = "is already in use"
    elif name and not all(character.isalnum() or character in "-_" for character in name):
        errors["name"] = "use only letters, digits, - and _"
    return errors


@frozen
class EnteredCluster:
    """A cluster entered in the form: its connection config, and the settings to save as a profile, which hold
    no secrets.
    """

    target: ConnectionConfig
    settings: Mapping[str, Any]


def form_tls_settings(values: Mapping[str, str]) -> TlsSettings:
    """Build TLS settings from the form's certificate fields. Raises ConfigError if a file cannot be used."""
    settings = {"security.protocol": "SSL", **_tls_properties(values), **_store_passwords(values)}
    return parse_client_security(_as_config_table(settings), takes_inline_secrets=True).tls


def build_entered_cluster(
    values: Mapping[str, str], entrance: DetectedSecurity, via: Tunnel | None = None
) -> EnteredCluster:
    """Build the connection config and profile settings from the form's values and the detected security (`entrance`).

    Values that the cluster does not need are omitted. Raises ConfigError if a value is unusable.
    """
    client = {"security.protocol": entrance.protocol.value} | (
        _tls_properties(values) if entrance.has_tls else {}
    )
    secrets = _store_passwords(values) if entrance.has_tls else {}
    if entrance.mechanisms:
        client |= {"sasl.mechanism": values["mechanism"], "sasl.username": values["user"]}
        secrets["sasl.password"] = values["password"]
    settings: dict[str, Any] = (
        {"zookeeper": entrance.zookeeper}
        if entrance.zookeeper
        else {"bootstrap_servers": list(map(str, entrance.brokers))}
    )
    name = values.get("name", "").strip() or None
    if name is not None and values.get("production") == "yes":
        settings["environment"] = "production"
    if entrance.has_tls or secrets:
        settings["client"] = {**client, **dict.fromkeys(secrets, _PROMPT)}
    if via is not None and MASK not in via.written:
        settings["via"] = via.written
    target = ConnectionConfig(
        bootstrap_servers=() if entrance.zookeeper else entrance.brokers,
        zookeeper=entrance.zookeeper,
        security=parse_client_security(_as_config_table({**client, **secrets}), takes_inline_secrets=True),
        name=name,
        environment=settings.get("environment"),
        via=via,
    )
    return EnteredCluster(target, settings)


def _tls_properties(values: Mapping[str, str]) -> dict[str, str]:
    """Return the `ssl.*` client properties for the form's certificate fields, with absolute paths."""
    settings = {}
    for key, setting in (
        ("ca", "ssl.ca.location"),
        ("certificate", "ssl.keystore.location"),
        ("crl", "ssl.crl.location"),
    ):
        if (file := values.get(key, "").strip()) and (setting, file) != SYSTEM_CAS:
            # In a profile, a relative path would be resolved against the configuration file's directory.
            settings[setting] = str(_as_config_table({}).resolve_path(file).absolute())
    for key, setting in (
        ("alias", "ssl.keystore.alias"),
        ("protocols", "ssl.enabled.protocols"),
        ("ciphers", "ssl.cipher.suites"),
    ):
        if text := values.get(key, "").strip():
            settings[setting] = text
    return settings


def _store_passwords(values: Mapping[str, str]) -> dict[str, str]:
    """Return the store passwords that were entered, by property name."""
    return {setting: values[spec.key] for setting, spec in STORE_PASSWORDS.items() if values.get(spec.key)}


def _as_config_table(settings: Mapping[str, str]) -> ConfigTable:
    """Wrap settings in a table whose errors refer to the connection form."""
    return ConfigTable(settings, (), "connection form", "")
