"""The receivers of alerts: an Alertmanager, a webhook or a command.

A URL may contain a token, so only its host is ever shown.
"""

import contextlib
import hashlib
import json
import os
import shlex
import shutil
import signal
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from http import HTTPStatus
from typing import Final
from urllib.parse import SplitResult, unquote, urlsplit

from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError, Outcome, status_error
from ktui.adapters.common.backoff import LoginBackoff
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import WebAddress, parse_web_address
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.alerts.payloads import alert_document, alertmanager_payload, webhook_document

RESPONSE_TIMEOUT_S: Final = 10.0
COMMAND_TIMEOUT_S: Final = 30.0
ALERTMANAGER_PATH: Final = "/api/v2/alerts"
_MAX_RESPONSE_BYTES: Final = 4096
_EXCERPT_LENGTH: Final = 200
_MIN_TOKEN_LENGTH: Final = 8
"""Shorter segments of a URL's path, such as `api` and `alerts`, are ordinary words."""
_STDERR: Final = 2
"""The file descriptor for a command's output. Standard output is reserved for alerts, which programs read."""


class AlertDeliveryError(AdapterError):
    """Raised when an alert cannot be delivered, for example because the receiver is unreachable or does not respond."""

    response: str = ""
    """The start of the receiver's response. It is not part of the message, so it never reaches a log."""
    retry_after_s: float | None = None
    """The wait that a receiver with a rate limit requested, or None for any other failure."""

    def __init__(self, *args: object, retry_after_s: float | None = None) -> None:
        super().__init__(*args)
        self.retry_after_s = retry_after_s


class AlertRejectedError(AlertDeliveryError):
    """Raised when the receiver responds but rejects the alert."""


class Receiver(ABC):
    """The base class for a destination of alerts."""

    wants_all: bool = False
    """Whether the receiver gets all firing alerts periodically, instead of each change once."""

    def __init__(self, name: str, whole: str) -> None:
        self.name = name
        self.id = hashlib.sha256(whole.encode(errors="replace")).hexdigest()[:12]
        """A stable ID that identifies the receiver across restarts."""

    @abstractmethod
    def send(self, alerts: Sequence[Alert]) -> None:
        """Send alerts, and block until the receiver has accepted them. Raises AlertDeliveryError."""


class WebReceiver(Receiver):
    """A receiver that posts alerts to an Alertmanager or a webhook, depending on the URL's path.

    The constructor raises ConfigError, prefixed with `what`, if the URL is invalid.
    """

    def __init__(self, address: Secret, what: str) -> None:
        text = address.reveal().strip()
        expected = f"{what}: expected a URL such as http://alertmanager:9093{ALERTMANAGER_PATH}"
        if not (text.isascii() and text.isprintable()) or " " in text:
            raise ConfigError(f"{expected}, in ASCII and without spaces")
        self._credentials = parse_web_address(text, expected).login
        self._tries = LoginBackoff()
        parts = urlsplit(text)
        host = parts.netloc.rpartition("@")[2]
        self._url = Secret(parts._replace(netloc=host, fragment="").geturl())
        # The credentials are not in the address, because they have their own backoff. The caller waits after a 429.
        self._client = HttpClient(
            WebAddress(self._url.reveal()),
            RESPONSE_TIMEOUT_S,
            throttle_limit_s=0,
            max_bytes=None,
            ca_advice="set SSL_CERT_FILE to its CA certificate",
        )
        self._secrets = _possible_secrets(parts, self._credentials)
        self.wants_all = parts.path.rstrip("/").endswith(ALERTMANAGER_PATH)
        super().__init__(f"{'Alertmanager' if self.wants_all else 'webhook'} {host}", self._url.reveal())

    def send(self, alerts: Sequence[Alert]) -> None:
        """Post all alerts to an Alertmanager in one request, or each alert to a webhook separately."""
        if self.wants_all:
            self._post(alertmanager_payload(alerts, time.time()))
        for alert in () if self.wants_all else alerts:
            self._post(webhook_document(alert))

    def _post(self, document: object) -> None:
        """Post a JSON document.

        Raises AlertRejectedError if the receiver rejects the request, and AlertDeliveryError for other failures.
        """
        if self._tries.wait_s:
            raise _delivery_error(status_error(HTTPStatus.UNAUTHORIZED))
        headers = {}
        if self._credentials is not None:
            headers["Authorization"] = f"Basic {self._credentials.reveal()}"
        try:
            self._client.request("", json.dumps(document).encode(), headers=headers)
        except HttpError as error:
            if error.status == HTTPStatus.UNAUTHORIZED and self._credentials is not None:
                # Unlike other clients, this one never gives up on its credentials, because the user would not
                # notice.
                self._tries.refusals = min(self._tries.refusals, 1)
                self._tries.record_rejection()
            failure = _delivery_error(error)
            failure.response = self._response_excerpt(error.body)
            raise failure from None
        self._tries.record_success()

    def _response_excerpt(self, body: bytes) -> str:
        """Return the start of an error response on one line, masking any secret that the server echoed."""
        text = body[:_MAX_RESPONSE_BYTES].decode(errors="replace")
        for secret in self._secrets:
            text = text.replace(secret.reveal(), "***")
        return " ".join(text.split())[:_EXCERPT_LENGTH]


def _possible_secrets(url: SplitResult, credentials: Secret | None) -> list[Secret]:
    """Return the parts of a URL that may be secret, both encoded and decoded, longest first."""
    parts = [
        url.password or "",
        "" if credentials is None else credentials.reveal(),
        *(pair.split("=", 1)[-1] for pair in url.query.split("&")),
        *(segment for segment in url.path.split("/") if len(segment) >= _MIN_TOKEN_LENGTH),
    ]
    return [Secret(part) for part in sorted({*parts, *map(unquote, parts)}, key=len, reverse=True) if part]


def _delivery_error(error: HttpError) -> AlertDeliveryError:
    """Return the exception for a failed request. An alert is resent after any of them: a duplicate beats a loss."""
    if error.status is None:
        return AlertDeliveryError(str(error))
    is_outage = error.outcome is Outcome.UNKNOWN or error.status >= HTTPStatus.INTERNAL_SERVER_ERROR
    error_class = AlertDeliveryError if is_outage else AlertRejectedError
    wait_s = error.retry_after_s if error.outcome is Outcome.THROTTLED else None
    return error_class(f"it returned {error}", retry_after_s=wait_s)


class CommandReceiver(Receiver):
    """A receiver that runs a command for each alert, without a shell, and passes the alert as one line of JSON.

    The constructor raises ConfigError if the command is invalid or its program is not found.
    """

    def __init__(self, command: str, what: str) -> None:
        try:
            self._argv = shlex.split(command)
        except ValueError:
            raise ConfigError(f"{what}: the command has an unclosed quote") from None
        if not self._argv:
            raise ConfigError(f"{what}: the command is empty; specify a program")
        if shutil.which(self._argv[0]) is None:
            raise ConfigError(
                f"{what}: program {self._argv[0]} was not found (the command runs without a shell)"
            )
        super().__init__(f"command {self._argv[0]}", command)

    def send(self, alerts: Sequence[Alert]) -> None:
        for alert in alerts:
            self._run(json.dumps(alert_document(alert)).encode() + b"\n")

    def _run(self, line: bytes) -> None:
        """Run the command with `line` on standard input.

        Raises AlertDeliveryError if it cannot start or times out, and AlertRejectedError if it exits with an error.
        """
        try:
            process = subprocess.Popen(
                self._argv, stdin=subprocess.PIPE, stdout=_STDERR, start_new_session=True
            )
        except OSError as error:
            raise AlertDeliveryError(
                f"it cannot be started: {(error.strerror or str(error)).lower()}"
            ) from None
        with process:
            try:
                process.communicate(line, timeout=COMMAND_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                with contextlib.suppress(OSError):
                    os.killpg(process.pid, signal.SIGKILL)
                raise AlertDeliveryError(f"it did not finish within {COMMAND_TIMEOUT_S:g} s") from None
        if process.returncode != 0:
            raise AlertRejectedError(f"it exited with status {process.returncode}")
