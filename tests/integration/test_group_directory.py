"""Groups on a fresh cluster, with prefixed ACLs, and while their broker restarts."""

import asyncio
import json
import subprocess
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.acl_grants import PRINCIPAL
from tests.integration.offset_commits import commit
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]
TOPIC: Final = "team-orders"
GROUP: Final = "team-billing"
Run = Callable[..., subprocess.CompletedProcess[str]]


def check_groups(run: Run, names: list[str]) -> None:
    """Check that the list has no gap, and that an unused name is absent and can become a new group."""
    listed = json.loads(run("group", "list", "--json").stdout)
    assert ([group["name"] for group in listed["groups"]], listed["faults"]) == (names, [])
    missing = run("group", "describe", "team-typo")
    assert (missing.returncode, "does not exist" in missing.stderr) == (1, True), missing.stderr
    new = run("group", "reset", "team-new", "--topic", TOPIC, "--to-earliest")
    assert (new.returncode, "will be created" in new.stderr) == (0, True), new.stderr


def test_groups_are_absent_without_a_gap_on_a_fresh_cluster_and_with_prefixed_acls(secured: Secured) -> None:
    secured.client.create(TOPIC, 1, 1)
    admin = partial(secured.ktui, PLAINTEXT, None)
    guest = partial(secured.ktui, "SASL", secured.way("guest"))
    scope = ("--topic", "team-", "--group", "team-", "--resource-pattern-type", "prefixed")
    secured.done(PLAINTEXT, None, "acl", "create", "--allow-principal", PRINCIPAL, "--consumer", *scope)
    wait_until(lambda: TOPIC in guest("topic", "list").stdout, SERVER_PATIENCE_S, "the ACLs apply")
    for run in (admin, guest):
        check_groups(run, [])
    assert OFFSETS not in secured.client.metadata().topics

    for group in (GROUP, "other"):
        commit(secured.sandbox, group, TOPIC, {0: 0})
    check_groups(admin, ["other", GROUP])
    check_groups(guest, [GROUP])


async def test_listing_without_a_gap_never_omits_a_group_during_a_restart(secured: Secured) -> None:
    secured.client.create("wide", 300, 1)
    commit(secured.sandbox, GROUP, "wide", {0: 0})
    secured.sandbox.inject_fault(FaultAction.STOP, "broker-1")
    restart = asyncio.create_task(
        asyncio.to_thread(secured.sandbox.inject_fault, FaultAction.RESTART, "broker-1")
    )
    pool = verified_pool(secured.target(PLAINTEXT, None))
    client = KafkaClient(pool, timeout_s=SERVER_PATIENCE_S, is_urgent=True)
    try:
        async with asyncio.timeout(2 * SERVER_PATIENCE_S):
            while True:
                # Until it knows any topic, a sole broker in ZooKeeper mode looks exactly like a new cluster.
                with suppress(AdapterError):
                    if await client.describe_topic("wide") is not None:
                        listed = await GroupDirectory(client, [1]).read()
                        if not listed.gaps:
                            break
                await asyncio.sleep(0.01)
    finally:
        await restart
        await pool.close()
    assert GROUP in listed.groups
