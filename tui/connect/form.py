"""The form for a new cluster. It asks for an address, then for any TLS or SASL details that the cluster requires."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import ClassVar, Final

from textual.binding import Binding, BindingType

from ktui.adapters.client.authentication.key_stores import StorePasswordError
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    ConnectError,
    ConnectStep,
    FailureDetail,
    FailureKind,
)
from ktui.adapters.live.advice import connection_advice, with_advice
from ktui.adapters.live.detected_security import DetectedSecurity, detect_security
from ktui.adapters.live.diagnostics import ClusterPermissionsCheck, ConnectionCheck, diagnose_cluster
from ktui.tui.connect.choices import UseTarget
from ktui.tui.connect.form_values import (
    ADDRESS,
    CA_CERTIFICATE,
    CERTIFICATE,
    NAME,
    PRODUCTION,
    STORE_PASSWORDS,
    build_entered_cluster,
    credential_fields,
    form_tls_settings,
    prefilled_fields,
    validate_connection_form,
)
from ktui.tui.connect.help import connect_help
from ktui.tui.connect.pasted import (
    ConsentRequiredError,
    existing_file,
    is_plain_address,
    looks_like_server_config,
    parse_connection_text,
)
from ktui.tui.profiles.writing import add_profile
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.text.cells import TextRun, Tone, line

DETECTION_TIMEOUT_S: Final = 5.0
_SERVER_CONFIG_WARNING: Final = (
    "These look like a broker's own settings. To use them read-only, run ktui --server-config FILE."
)
_FIELDS_BY_CAUSE: Final = {
    FailureKind.SERVER_CERTIFICATE: CA_CERTIFICATE,
    FailureDetail.REVOKED_SERVER_CERTIFICATE: CA_CERTIFICATE,
    FailureKind.CLIENT_CERTIFICATE: CERTIFICATE,
    FailureDetail.REJECTED_CLIENT_CERTIFICATE: CERTIFICATE,
    FailureDetail.FUTURE_CLIENT_CERTIFICATE: CERTIFICATE,
}
"""The field that may fix each cause of a TLS failure."""


_FIELD_SETTINGS: Final = {
    "address": "address",
    "ca": "ssl.truststore.location",
    "certificate": "ssl.keystore.location",
}
"""The name that error messages use for each form field."""


class ConnectForm(FormScreen):
    """A form that tests the connection to a new cluster and can save it as a profile. `choice` is set on success."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+n", "name", "Save as profile", id="connect.name"),
        Binding("f1", "help", "Help"),
    ]

    def __init__(
        self, file: Path, taken: frozenset[str], via: Tunnel | None = None, *, is_profile: bool = False
    ) -> None:
        """Create the form. `taken` holds the existing profile names. With `is_profile`, the cluster is saved
        and needs a name.
        """
        self._via = via
        self._file = file
        self._credentials_target: tuple[tuple[Address, ...], bool] | None = None
        """The brokers, and whether they use TLS, for which credentials were requested. The password is sent
        nowhere else.
        """
        self._pasted_address = ""
        """The address that was pasted together with the credentials."""
        self.choice: UseTarget | None = None
        saving = f"The profile is saved to {safe(str(file))}." if is_profile else "ctrl+n: save as a profile."
        intro = f"TLS and SASL are detected automatically. {saving} F1: help."
        super().__init__(
            "New cluster" if is_profile else "Connect to a cluster",
            (ADDRESS, replace(NAME, required=True), PRODUCTION) if is_profile else (ADDRESS,),
            check=lambda values: validate_connection_form(values, taken),
            submit=self._test_connection,
            action="Test and save" if is_profile else "Connect",
            intro=(line(TextRun(intro, Tone.MUTED)),),
        )

    def on_mount(self) -> None:
        for entry in self.query(LineInput):
            entry.takes_pasted = self._handle_paste

    def action_help(self) -> None:
        self.app.push_screen(connect_help())

    async def action_name(self) -> None:
        """Add the fields for saving the cluster as a profile."""
        for field in (NAME, PRODUCTION, NAME):
            await self.ask_for(field)

    def _handle_paste(self, text: str) -> bool:
        """Fill the form from pasted settings or a command, and return whether the paste was handled.

        The raw text is not inserted, so that a password in it is never visible.
        """
        if is_plain_address(text):
            return False
        try:
            self.call_later(self._fill_fields, parse_connection_text(text))
        except ConsentRequiredError as request:
            self._request_consent(request)
        except ConfigError as error:
            self.notify(safe(str(error)), severity="error", markup=False)
            return True
        if looks_like_server_config(text):
            self.notify(_SERVER_CONFIG_WARNING, severity="warning")
        return True

    def _request_consent(self, request: ConsentRequiredError) -> None:
        """Show which files and variables would go to which brokers, and read them only if the user agrees."""
        address = request.address or self.values()["address"].strip()
        if not address or existing_file(address):
            self.notify(
                "These settings name no broker. Enter its address, then paste them.", severity="error"
            )
            return

        async def fill(is_confirmed: bool | None) -> None:
            try:
                if is_confirmed:
                    await self._fill_fields(await asyncio.to_thread(request.resolve))
            except ConfigError as error:
                self.notify(safe(str(error)), severity="error", markup=False)

        body = (
            line("To authenticate to ", TextRun(safe(address), Tone.WARN), ", these settings would use:"),
            *(line(f"- {safe(source)}") for source in request.sources),
        )
        prompt = "If you trust that address with these secrets, type:"
        dialog = ConfirmName(
            "Send local secrets?", body, expected="yes", action="Allow", prompt=prompt, wanted="yes"
        )
        self.app.push_screen(dialog, fill)

    async def _fill_fields(self, found: Mapping[str, str]) -> None:
        """Fill the form with values that were extracted from pasted text or a file."""
        if "user" in found:
            self._pasted_address = found.get("address", "")
        await self.fill(prefilled_fields(found))

    async def _test_connection(self, values: Mapping[str, str]) -> FormOutcome:
        """Detect the cluster's security settings, test the connection, and save the profile if it has a name.

        Returns success, an error, or further fields that the user must fill in.
        """
        try:
            found = parse_connection_text(values["address"])
            if found != {"address": values["address"]}:
                await self._fill_fields(found)
                values = {**values, **found}
            tls = await asyncio.to_thread(form_tls_settings, values)  # Decrypting a store can take seconds.
            detected = await detect_security(values["address"], tls, self._via, timeout_s=DETECTION_TIMEOUT_S)
            if detected.mechanisms and (missing := self._request_credentials(values, detected)):
                return missing
            cluster = build_entered_cluster(values, detected, self._via)
            failed_outcome = await _check_connection(
                replace(cluster.target, bootstrap_servers=detected.brokers)
            )
            if failed_outcome is not None:
                return failed_outcome
            if cluster.target.name is not None:
                add_profile(self._file, cluster.target.name, cluster.settings)
        except ConnectError as failure:
            return _request_tls_file(failure, values) or FormOutcome(False, safe(with_advice(failure)))
        except ConsentRequiredError as request:
            self._request_consent(request)
            return FormOutcome(False)
        except StorePasswordError as error:
            return _request_store_password(error, values)
        except ConfigError as error:
            return _field_error_outcome(safe(str(error)))
        except AdapterError as error:
            return FormOutcome(False, safe(str(error)))
        self.choice = UseTarget(cluster.target)
        return FormOutcome(True)

    def _request_credentials(
        self, values: Mapping[str, str], detected: DetectedSecurity
    ) -> FormOutcome | None:
        """Return an outcome that asks for credentials, or None if they were already entered for these brokers."""
        fields = credential_fields(detected.mechanisms)
        if not fields:
            offered = safe(", ".join(detected.mechanisms))
            return FormOutcome(
                False, f"This cluster requires {offered} authentication. Use ktui -b … -c FILE."
            )
        target = (detected.brokers, detected.has_tls)
        # Accept pasted credentials only over TLS. Otherwise the user confirms before they are sent unencrypted.
        if detected.has_tls and "user" in values and values["address"] == self._pasted_address:
            self._credentials_target = target
        if self._credentials_target != target or values["mechanism"] not in detected.mechanisms:
            self._credentials_target = target
            warning = "" if detected.has_tls else " The connection is not encrypted."
            return FormOutcome(False, f"This cluster requires authentication.{warning}", fields=fields)
        empty = {key: "is required" for key in ("user", "password") if not values[key]}
        return FormOutcome(False, errors=empty) if empty else None


def _field_error_outcome(message: str) -> FormOutcome:
    """Return a failed outcome that shows the message at the field it names, or for the whole form if it names none."""
    for key, setting in _FIELD_SETTINGS.items():
        _, found, reason = message.partition(f"{setting}: ")
        if found:
            return FormOutcome(False, errors={key: reason})
    return FormOutcome(False, message)


def _request_store_password(error: StorePasswordError, values: Mapping[str, str]) -> FormOutcome:
    """Return an outcome that asks for a store's password, or reports that the entered one is wrong."""
    field = STORE_PASSWORDS[error.setting]
    if values.get(field.key):
        return FormOutcome(False, errors={field.key: "is wrong, or the file is damaged"})
    return FormOutcome(False, f"Enter the {field.label.lower()}.", fields=(field,))


def _request_tls_file(failure: ConnectError, values: Mapping[str, str]) -> FormOutcome | None:
    """Return an outcome that asks for a CA or client certificate, or None if no empty field would fix the failure."""
    if failure.step is not ConnectStep.TLS:
        return None
    field = (
        CERTIFICATE if failure.kind is FailureKind.CLIENT_CERTIFICATE else _FIELDS_BY_CAUSE.get(failure.cause)
    )
    if field is None or values.get(field.key, "").strip():
        return None
    if field is CA_CERTIFICATE:
        message = "This cluster's TLS certificate is signed by an unknown CA. Provide the CA certificate."
    else:
        message = "This cluster requires a client certificate (mTLS)."
    return FormOutcome(False, message, fields=(field,))


async def _check_connection(target: ConnectionConfig) -> FormOutcome | None:
    """Run the connection checks, and return a failed outcome, or None once the cluster has described itself."""
    failed: ConnectionCheck | None = None
    async for finding in diagnose_cluster(target):
        if isinstance(finding, ConnectionCheck) and finding.mismatch is not None:
            return FormOutcome(False, safe(with_advice(finding.mismatch)))
        if isinstance(finding, ConnectionCheck):
            failed = failed if finding.is_ok else failed or finding
        if isinstance(finding, ClusterPermissionsCheck):
            return None if finding.reason is None else FormOutcome(False, safe(finding.reason))
    if failed is None or failed.failed is None:
        return FormOutcome(False, "Cannot connect to any of the addresses.")
    reason = safe(failed.reason or "")
    if failed.failed is ConnectStep.SASL:
        return FormOutcome(False, errors={"password": reason})
    done = ", ".join(f"{step} ok" for step in failed.steps)
    progress = f"{done}, then " if done else ""
    message = f"{failed.address}: {progress}{failed.failed} failed: {reason}"
    return FormOutcome(
        False, f"{safe(message)}; {connection_advice(failed.failed, failed.kind, failed.cause)}."
    )
