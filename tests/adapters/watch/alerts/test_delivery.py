"""What receivers are sent, and how often."""

import asyncio
import json
import shlex
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.common.backoff import Backoff, LoginBackoff
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.alerts import receivers, sender
from ktui.adapters.watch.alerts.model import Alert, Observation
from ktui.adapters.watch.alerts.receivers import (
    AlertDeliveryError,
    AlertRejectedError,
    CommandReceiver,
    Receiver,
    WebReceiver,
)
from ktui.adapters.watch.alerts.sender import AlertSender
from ktui.adapters.watch.alerts.tracker import AlertTracker
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.watch_process import Webhook

BEGIN = 1_700_000_000
ALERT = Alert("prod", 'group-stuck:a"$(b)', "group-stuck", Severity.RED, BEGIN, {"summary": "stuck"})


@pytest.fixture
def hook(monkeypatch: pytest.MonkeyPatch) -> Iterator[Webhook]:
    monkeypatch.setenv("no_proxy", "*")
    with Webhook() as made:
        yield made


def web(url: str) -> WebReceiver:
    return WebReceiver(Secret(url), "--alert")


class Scenario:
    """An alert tracker whose problems appear and resolve."""

    def __init__(self) -> None:
        self.book = AlertTracker("prod")
        self._now = BEGIN

    def set_problems(self, *keys: str) -> None:
        """Report exactly these problems for longer than the pending period."""
        for _ in range(3):
            seen = [Observation(key, key, "no-controller", Severity.RED, 30, {}) for key in keys]
            self.book.update(seen, lambda *_: True, self._now)
            self._now += 60

    async def deliver(self, receiver: Receiver) -> None:
        """Deliver the alerts as a newly started watcher would."""
        self.book = AlertTracker.from_document("prod", json.loads(json.dumps(self.book.document())))
        await AlertSender(receiver, self.book, lambda: None, lambda _: None).deliver()


@pytest.mark.slow
def test_webhook_receives_firing_and_resolved_alerts_in_the_alertmanager_webhook_format(
    hook: Webhook,
) -> None:
    receiver = web(f"http://me:p%40ss@{hook.address}/a/b?token=s3cret")
    receiver.send([ALERT, replace(ALERT, ends_at=BEGIN + 90.5)])
    first, second = hook.posted
    assert (first.path, first.headers["Authorization"]) == ("/a/b?token=s3cret", "Basic bWU6cEBzcw==")
    assert receiver.name == f"webhook {hook.address}"
    assert [(one.document["version"], one.document["status"]) for one in hook.posted] == [
        ("4", "firing"), ("4", "resolved"),
    ]  # fmt: skip
    (began,) = first.document["alerts"]
    (ended,) = second.document["alerts"]
    assert began["labels"] == {
        "alertname": "KafkaGroupStuck", "cluster_name": "prod", "key": ALERT.key, "kind": "group-stuck",
        "severity": "red",
    }  # fmt: skip
    assert (began["startsAt"], ended["endsAt"]) == ("2023-11-14T22:13:20.000Z", "2023-11-14T22:14:50.500Z")
    assert (began["fingerprint"], first.document["groupKey"]) == (
        ended["fingerprint"],
        second.document["groupKey"],
    )


@pytest.mark.parametrize(
    ("status", "error"), [(302, AlertRejectedError), (401, AlertRejectedError), (503, AlertDeliveryError)]
)
def test_webhook_delivery_fails_with_the_http_status_on_a_redirect_or_error_response(
    hook: Webhook, status: int, error: type[Exception]
) -> None:
    hook.status = status
    with pytest.raises(AlertDeliveryError, match=f"^it returned HTTP {status} [A-Za-z ;]+$") as raised:
        web(f"{hook.url}?token=s3cret").send([ALERT])
    assert raised.type is error


def test_webhook_delivery_is_retried_with_backoff_after_repeated_http_401_responses(
    hook: Webhook, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 0.0
    monkeypatch.setattr(receivers, "LoginBackoff", lambda: LoginBackoff(lambda: now))
    receiver = web(f"http://me:wrong@{hook.address}/")
    for now in (0, 30, 630):  # noqa: B007 - the clock reads it
        hook.status = 401
        with pytest.raises(AlertRejectedError, match="401"):
            receiver.send([ALERT])
        hook.status = 200
        with pytest.raises(AlertRejectedError, match="401"):
            receiver.send([ALERT])
    now = 1_230
    receiver.send([ALERT])


def test_webhook_delivery_fails_with_connection_refused_if_the_port_is_closed(hook: Webhook) -> None:
    with pytest.raises(AlertDeliveryError, match=r"^connection refused$"):
        web(f"http://{closed_port()}/s3cret").send([ALERT])


@pytest.mark.parametrize(
    "url", ["", "s3cret", "ftp://h/s3cret", "http://h:x/s3cret", "http://h/s3cret\nb", "http://ü/"]
)
def test_error_for_an_invalid_webhook_url_does_not_reveal_the_url(url: str) -> None:
    with pytest.raises(ConfigError, match="--alert: expected a URL") as raised:
        web(url)
    assert "s3cret" not in str(raised.value)


@pytest.mark.slow
def test_alert_command_runs_without_a_shell_and_receives_the_alert_as_json_on_stdin(tmp_path: Path) -> None:
    file = tmp_path / "$HOME; told"
    copies = "import sys; open(sys.argv[1], 'w').write(sys.stdin.read())"
    CommandReceiver(shlex.join((sys.executable, "-c", copies, str(file))), "-").send([ALERT])
    document = json.loads(file.read_text())
    assert (document["status"], document["labels"]["key"]) == ("firing", ALERT.key)


def test_alert_command_output_goes_to_stderr(capfd: pytest.CaptureFixture[str]) -> None:
    CommandReceiver("echo sent", "-").send([ALERT])
    assert tuple(capfd.readouterr()) == ("", "sent\n")


def test_alert_delivery_fails_if_the_alert_command_exits_with_an_error_or_times_out(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with pytest.raises(AlertRejectedError, match="it exited with status 1"):
        CommandReceiver("false", "-").send([ALERT])
    monkeypatch.setattr(receivers, "COMMAND_TIMEOUT_S", 0.05)
    with pytest.raises(AlertDeliveryError, match="did not finish within"):
        CommandReceiver("sleep 1000", "-").send([ALERT])


@pytest.mark.slow
async def test_recovered_webhook_receives_each_missed_notification_once_and_in_order(hook: Webhook) -> None:
    scenario = Scenario()
    receiver = web(hook.url)
    scenario.set_problems("a")
    await scenario.deliver(receiver)
    await scenario.deliver(receiver)
    hook.status = 503
    scenario.set_problems("b")
    scenario.set_problems("a")
    with pytest.raises(AlertDeliveryError):
        await scenario.deliver(receiver)
    hook.status = 200
    await scenario.deliver(receiver)
    await scenario.deliver(receiver)
    assert hook.alerts == [
        ("firing", "a"),
        ("resolved", "a"),
        ("firing", "a"),  # It is still firing, so it goes before the past incident.
        ("firing", "b"),
        ("resolved", "b"),
    ]


async def test_firing_and_resolved_alerts_are_periodically_resent_to_alertmanager(
    hook: Webhook, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = Scenario()
    alert_sender = AlertSender(
        web(f"http://{hook.address}/am/api/v2/alerts"), scenario.book, lambda: None, lambda _: None
    )
    scenario.set_problems("a", "b")
    await alert_sender.deliver()
    await alert_sender.deliver()
    scenario.set_problems("a")
    await alert_sender.deliver()
    monkeypatch.setattr(sender, "REPEAT_S", 0.0)
    await alert_sender.deliver()
    lasts = [
        {
            one["labels"]["key"]: datetime.fromisoformat(one["endsAt"]).timestamp() > posted.at
            for one in posted.document
        }
        for posted in hook.posted
    ]
    assert lasts == [{"a": True, "b": True}, {"a": True, "b": False}, {"a": True, "b": False}]


async def test_resolved_alert_is_resent_to_alertmanager_for_five_minutes(
    hook: Webhook, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = Scenario()
    receiver = web(f"http://{hook.address}/api/v2/alerts")
    scenario.set_problems("a")
    scenario.set_problems()
    posts = []
    for now in (BEGIN + 3_600, BEGIN + 3_890, BEGIN + 3_910):
        monkeypatch.setattr(
            sender, "time", SimpleNamespace(time=partial(float, now), monotonic=time.monotonic)
        )
        scenario.book.prune_delivered([receiver.id], now)
        await scenario.deliver(receiver)
        posts.append(len(hook.posted))
    assert (posts, scenario.book.entries) == ([1, 2, 2], [])


class PagesOnly(Receiver):
    """Refuses resolved alerts, like `grep -q firing && page`."""

    def __init__(self) -> None:
        super().__init__("pager", "pager")
        self.refuses_resolved = True
        self.taken: list[tuple[str, str]] = []

    def send(self, alerts: Sequence[Alert]) -> None:
        (alert,) = alerts
        if alert.ends_at is not None and self.refuses_resolved:
            raise AlertRejectedError("it exited with status 1")
        self.taken.append(("firing" if alert.ends_at is None else "resolved", alert.key))


async def test_undelivered_alert_resolution_is_dropped_if_the_alert_fires_again() -> None:
    scenario = Scenario()
    receiver = PagesOnly()
    for keys in (["a"], [], ["a"]):
        scenario.set_problems(*keys)
        with suppress(AlertRejectedError):
            await scenario.deliver(receiver)
    receiver.refuses_resolved = False
    await scenario.deliver(receiver)
    assert receiver.taken == [("firing", "a"), ("firing", "a")]


async def test_new_alerts_are_delivered_even_if_the_receiver_rejects_every_resolved_notification() -> None:
    scenario = Scenario()
    receiver = PagesOnly()
    for keys in ("abcdefgh", "", "hz"):
        scenario.set_problems(*keys)
        with suppress(AlertRejectedError):
            await scenario.deliver(receiver)
    assert receiver.taken[8:] == [("firing", "h"), ("firing", "z")]


class RejectingReceiver(Receiver):
    def __init__(self, error: type[AlertDeliveryError] = AlertRejectedError) -> None:
        super().__init__("picky", "picky")
        self._error = error
        self.taken: list[str] = []
        self.has_begun = threading.Event()
        self.may_end = threading.Event()

    def send(self, alerts: Sequence[Alert]) -> None:
        self.has_begun.set()
        self.may_end.wait(PROCESS_PATIENCE_S)
        if alerts[0].key.startswith("bad"):
            raise self._error("no")
        self.taken.append(alerts[0].key)


async def test_next_alert_is_still_delivered_after_the_receiver_rejects_an_alert() -> None:
    scenario = Scenario()
    receiver = RejectingReceiver()
    receiver.may_end.set()
    scenario.set_problems("bad", "good")
    with pytest.raises(AlertRejectedError):
        await scenario.deliver(receiver)
    assert receiver.taken == ["good"]


@pytest.mark.parametrize("error", [AlertRejectedError, AlertDeliveryError], ids=["4xx", "5xx or no answer"])
async def test_alert_is_delivered_even_if_many_alerts_before_it_are_rejected(
    error: type[AlertDeliveryError],
) -> None:
    scenario = Scenario()
    receiver = RejectingReceiver(error)
    receiver.may_end.set()
    scenario.set_problems(*(f"bad-{number}" for number in range(sender.MAX_REJECTIONS_PER_ROUND + 1)), "good")
    alert_sender = AlertSender(receiver, scenario.book, lambda: None, lambda _: None)
    for _ in range(2):
        with pytest.raises(error):
            await alert_sender.deliver()
    assert receiver.taken == ["good"]


async def test_alert_delivered_during_shutdown_is_not_sent_a_second_time(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(sender, "SHUTDOWN_WAIT_S", PROCESS_PATIENCE_S)
    scenario = Scenario()
    receiver = RejectingReceiver()
    scenario.set_problems("a")
    sending = asyncio.create_task(scenario.deliver(receiver))
    await asyncio.to_thread(receiver.has_begun.wait, PROCESS_PATIENCE_S)
    sending.cancel()
    receiver.may_end.set()
    await asyncio.wait([sending])
    await scenario.deliver(receiver)
    assert receiver.taken == ["a"]


def test_webhook_error_includes_the_response_body_with_secrets_masked(hook: Webhook) -> None:
    hook.status = 400
    hook.body = b"no channel\n for /hooks/T0123456789?token=s3cret as me:p@ss " + b"x" * 10_000
    with pytest.raises(AlertRejectedError, match=r"Bad Request$") as raised:
        web(f"http://me:p%40ss@{hook.address}/hooks/T0123456789?token=s3cret").send([ALERT])
    assert raised.value.response == "no channel for /hooks/***?token=*** as me:*** ".ljust(200, "x")


class RateLimitedReceiver(Receiver):
    """Accepts one alert per `interval_s`, and rejects those whose key starts with `bad`."""

    def __init__(self, interval_s=0.0):
        super().__init__("limited", "limited")
        self.taken = []
        self._interval_s = interval_s
        self._free_at = 0.0

    def send(self, alerts):
        (alert,) = alerts
        if time.monotonic() < self._free_at:
            error = AlertRejectedError("429")
            error.retry_after_s = self._interval_s
            raise error
        self._free_at = time.monotonic() + self._interval_s
        if alert.key.startswith("bad"):
            raise AlertRejectedError("400")
        self.taken.append((alert.key, str(alert.severity), alert.ends_at is None))


def fire(scenario, **severities):
    for _ in range(3):
        seen = [Observation(key, key, "no-controller", each, 30, {}) for key, each in severities.items()]
        scenario.book.update(seen, lambda *_: True, scenario._now)
        scenario._now += 60


@pytest.mark.parametrize(("header", "wait_s"), [({"Retry-After": "7"}, 7), ({}, 0)])
def test_webhook_reports_the_wait_of_a_rate_limit(hook, header, wait_s):
    hook.status = 429
    hook.headers = header
    with pytest.raises(AlertDeliveryError) as raised:
        web(hook.url).send([ALERT])
    assert raised.value.retry_after_s == wait_s


async def test_rate_limited_webhook_gets_alerts_at_its_rate_and_a_new_critical_alert_next(monkeypatch):
    waits = []
    sleep = asyncio.sleep
    scenario = Scenario()
    receiver = RateLimitedReceiver(interval_s=60)
    warnings = dict.fromkeys("abcdefgh", Severity.AMBER)
    fire(scenario, **warnings)
    alert_sender = AlertSender(receiver, scenario.book, lambda: None, lambda _: None)

    async def wait(seconds):
        waits.append(seconds)
        receiver._free_at = 0.0
        if len(waits) == 2:
            fire(scenario, **warnings, z=Severity.RED)
        await sleep(0)

    monkeypatch.setattr(sender.asyncio, "sleep", wait)
    monkeypatch.setattr(sender, "BACKOFF", Backoff(10.0, 1000.0))
    recovered = asyncio.Event()
    alert_sender._log = lambda line: recovered.set() if "again" in line else None
    running = asyncio.create_task(alert_sender.run())
    await asyncio.wait_for(recovered.wait(), PROCESS_PATIENCE_S)
    running.cancel()
    assert "".join(key for key, *_ in receiver.taken) == "abzcdefgh"
    assert waits == [60] * 8, "the backoff has not grown"


async def test_warning_that_became_critical_is_not_sent_after_the_critical_alert():
    scenario = Scenario()
    receiver = RateLimitedReceiver()
    alert_sender = AlertSender(receiver, scenario.book, lambda: None, lambda _: None)
    fire(scenario, other=Severity.AMBER, a=Severity.AMBER)
    fire(scenario, other=Severity.AMBER, a=Severity.RED)
    receiver._free_at = time.monotonic() + 3_600
    with pytest.raises(AlertRejectedError):
        await alert_sender.deliver()
    receiver._free_at = 0.0
    await alert_sender.deliver()
    assert [each[:2] for each in receiver.taken if each[2]] == [
        ("a", "amber"),
        ("a", "red"),
        ("other", "amber"),
    ]


async def test_critical_alerts_that_are_always_rejected_do_not_hold_back_a_warning():
    scenario = Scenario()
    receiver = RateLimitedReceiver()
    fire(scenario, **{f"bad{number}": Severity.RED for number in range(5)}, good=Severity.AMBER)
    with pytest.raises(AlertRejectedError):
        await scenario.deliver(receiver)
    assert receiver.taken == [("good", "amber", True)]


@pytest.mark.parametrize(("severity", "rounds"), [(Severity.RED, 2), (Severity.AMBER, 3)])
async def test_rejected_alert_does_not_use_up_a_rate_limit_for_ever(severity, rounds):
    scenario = Scenario()
    receiver = RateLimitedReceiver(interval_s=60)
    fire(scenario, bad=Severity.RED, good=severity)
    alert_sender = AlertSender(receiver, scenario.book, lambda: None, lambda _: None)
    for _ in range(rounds):
        receiver._free_at = 0.0
        with pytest.raises(AlertRejectedError):
            await alert_sender.deliver()
    assert receiver.taken == [("good", severity, True)]


async def test_rejected_warnings_do_not_hold_back_a_critical_alert_after_a_rate_limit():
    scenario = Scenario()
    receiver = RateLimitedReceiver()
    fire(scenario, **{f"bad{number}": Severity.AMBER for number in range(5)}, good=Severity.RED)
    alert_sender = AlertSender(receiver, scenario.book, lambda: None, lambda _: None)
    for is_limited in (True, True, False, False):
        receiver._free_at = time.monotonic() + 3_600 * is_limited
        with pytest.raises(AlertRejectedError):
            await alert_sender.deliver()
    assert receiver.taken == [("good", "red", True)]
