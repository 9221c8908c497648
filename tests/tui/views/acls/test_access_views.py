from collections.abc import Callable
from typing import Any

import pytest

from ktui.adapters.acls.model import AclEntry, Quota, ScramUser
from ktui.adapters.client.connections.blocking.policy import PURPOSE, Purpose
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.views.acls import view as access
from ktui.tui.views.quotas import view as quotas_view
from ktui.tui.views.topics.page.tabs import access as tab
from ktui.tui.views.users import view as users
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.views.acls.sample_acls import RULES
from tests.tui.views.read_stubs import stub_topic_details

pytestmark = pytest.mark.slow


class Cluster:
    pool = None


SetResponse = Callable[[Any], None]


@pytest.fixture
def set_response(monkeypatch: pytest.MonkeyPatch) -> SetResponse:
    def respond_with(result: Any) -> None:
        async def fetch(pool: Any) -> Any:
            if isinstance(result, Exception):
                raise result
            return result

        for module, name in ((access, "fetch_acls"), (tab, "fetch_acls")):
            monkeypatch.setattr(module, name, fetch)
        monkeypatch.setattr(users, "fetch_users", fetch)
        monkeypatch.setattr(quotas_view, "fetch_quotas", fetch)

    async def no_details(*_: Any, **__: Any) -> TopicDetails:
        return TopicDetails()

    stub_topic_details(monkeypatch, no_details)
    return respond_with


async def go(ui: Console, words: str) -> None:
    await ui.press("colon")
    await ui.type(words)
    await ui.press("enter")


async def test_refresh_key_has_a_weaker_purpose_than_opening_the_quotas(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    purposes = []

    async def fetch(pool: Any) -> Any:
        purposes.append(PURPOSE.get())
        return ()

    monkeypatch.setattr(quotas_view, "fetch_quotas", fetch)
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, "quotas")
        await ui.until(lambda: purposes == [Purpose.REQUESTED])
        await ui.press("r")
        ui.app.pages.view.update_view()
        await ui.until(lambda: purposes[1:] == [Purpose.REFRESHED])


async def test_acl_list_shows_principal_and_resource_and_can_be_filtered(set_response: SetResponse) -> None:
    set_response(RULES)
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, "acls")
        await ui.until(lambda: "ACLs  4 of 4" in ui.text)
        assert ui.line_with("ord*").split() == ["User:alice", "Allow", "Read", "Topic", "ord*", "any"]
        assert ui.line_with("User:bob").split() == ["User:bob", "Allow", "All", "Cluster", "10.0.0.1"]
        await go(ui, "acls bob")
        assert "User:alice" not in ui.text
        await go(ui, "acls !bob")
        await ui.until(lambda: "ACLs  3 of 4" in ui.text)
        await go(ui, "acls topic:absent")
        await ui.until(lambda: "ACLs  0 of 4" in ui.text)


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (
            RequestError(54, "SECURITY_DISABLED"),
            "No authorizer is configured, so all operations are allowed.",
        ),
        (
            AuthorizationError(31, "X", "needs Describe on Cluster"),
            "could not be read: needs Describe on Cluster.",
        ),
        ((), "No ACLs. Only super users have access, unless allow.everyone"),
    ],
)
async def test_acl_screen_explains_why_it_is_empty(
    set_response: SetResponse, response: Any, message: str
) -> None:
    set_response(response)
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, "acls")
        await ui.until(lambda: message in " ".join(ui.text.split()))


@pytest.mark.parametrize("where", ["acls", "topic orders"])
async def test_acls_stay_listed_with_a_warning_if_a_later_refresh_is_denied(
    set_response: SetResponse, where: str
) -> None:
    set_response(RULES)
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, where)
        if where.startswith("topic"):
            await ui.app.show_place(Location(ScreenName.TOPIC, "orders", "access"))
        await ui.until(lambda: "User:alice" in ui.text)
        set_response(AuthorizationError(31, "X", "needs Describe on Cluster"))
        await ui.pass_time(10)
        await ui.until(lambda: "▲ ACLs: needs Describe on Cluster" in ui.text)
        await ui.pass_time(60)
        assert "(1m)" in ui.line_with("needs Describe")
        assert "User:alice" in ui.text


async def test_access_tab_shows_each_principals_permissions_and_the_deciding_acl(
    set_response: SetResponse,
) -> None:
    set_response(RULES)
    async with console(small(), cluster=Cluster(), size=(120, 30)) as ui:
        await go(ui, "topic orders")
        await ui.app.show_place(Location(ScreenName.TOPIC, "orders", "access"))
        await ui.until(lambda: "[access]" in ui.text and "User:alice" in ui.text)
        assert ui.line_with("User:alice").split() == ["User:alice", "✓", "✓", "-", "-", "✕", "-", "-", "-"]
        assert ui.line_with("all other principals").split()[3:] == ["✓", "-", "-", "-", "-", "-", "-", "-"]
        await ui.press("enter")
        assert "Permissions of User:alice on orders" in ui.text
        assert "✕ Delete           Denied by: Deny User:alice Delete on Topic orders." in ui.text
        assert "✓ Read             Allowed by: Allow User:alice Read on Topic ord*." in ui.text
        assert "Super users bypass ACLs" in ui.text


async def test_scram_users_and_client_quotas_are_listed_on_their_screens(set_response: SetResponse) -> None:
    set_response((ScramUser("ann", {"SCRAM-SHA-512": 8192}),))
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, "users")
        await ui.until(lambda: "SCRAM-SHA-512 (8,192)" in ui.text)
        set_response((Quota({"user": "ann", "client-id": None}, {"producer_byte_rate": 1048576.0}),))
        await go(ui, "quotas")
        await ui.until(lambda: "user ann, client-id (default)" in ui.text)
        assert "producer rate 1.048576 MB/s" in ui.text


async def test_acls_are_not_polled_while_their_screen_is_hidden(
    set_response: SetResponse, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls: list[int] = []

    async def fetch(pool: Any) -> tuple[AclEntry, ...]:
        calls.append(1)
        return RULES

    monkeypatch.setattr(access, "fetch_acls", fetch)
    async with console(small(), cluster=Cluster()) as ui:
        await go(ui, "acls")
        await ui.until(lambda: calls == [1])
        await ui.pass_time(20)
        await ui.until(lambda: calls == [1, 1])
        await ui.press("1")
        await ui.pass_time(60)
        assert calls == [1, 1]
