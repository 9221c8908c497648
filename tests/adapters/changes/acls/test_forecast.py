"""The harms of ACL changes, each beside the harmless change that looks most like it."""

import pytest

from ktui.adapters.acls.model import CLUSTER_NAME, AclEntry
from ktui.adapters.changes.acls import usage
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError
from tests.support.clusters.simulated.acls import CALLER
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.presets import secured_cluster
from tests.support.clusters.simulated.transactions import CoordinatorState

CUT_OFF = "cut-off-clients"
OPEN = "open-access"
BROKERS = "lock-out-brokers"
YOURSELF = "lock-out-yourself"
ADMIN = "admin All Cluster"
BROKER = "broker ClusterAction Cluster"
WATCH = "watch Describe Cluster"
READ = "app Read Topic orders"


def acl(text: str) -> AclEntry:
    """Parse `[!]USER[@HOST] OPERATION KIND [NAME]`. `!` denies, and a name that ends in `+` is a prefix."""
    client, operation, kind, name, *_ = [*text.split(), CLUSTER_NAME]
    user, _, host = client.lstrip("!").partition("@")
    pattern = "prefixed" if name.endswith("+") else "literal"
    permission = "Deny" if client.startswith("!") else "Allow"
    return AclEntry(f"User:{user}", kind, name.rstrip("+"), pattern, operation, permission, host or "*")


def create(*texts: str) -> CreateAcls:
    return CreateAcls(tuple(map(acl, texts)))


def delete(*texts: str) -> DeleteAcls:
    return DeleteAcls(tuple(map(acl, texts)))


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = secured_cluster()
    cluster.allow_everyone = True
    cluster.create("orders")[0].append_at(1000)
    cluster.create("empty")
    return cluster


@pytest.fixture
def executor(cluster, paths) -> ChangeExecutor:
    return ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(), paths=paths, principal=CALLER)


@pytest.fixture
def harms(cluster, executor):
    async def harms(existing, change) -> list[str]:
        cluster.acls = [acl(text) for text in existing]
        return [harm.kind.value for harm in (await executor.plan(change)).harms]

    return harms


@pytest.mark.parametrize(
    ("existing", "change", "expected"),
    [
        ([], create(READ), [CUT_OFF]),
        ([], create("!app Write Topic orders"), [CUT_OFF]),
        ([], create("app Read Topic ord+"), [CUT_OFF]),
        ([], create("app Read Topic *"), [CUT_OFF]),
        ([], create("app Read Topic empty"), []),
        ([], create("app Read Topic future"), []),
        ([], create("app Read Topic em+"), []),
        ([], create("* All Topic orders"), []),
        ([], create("* Read Topic orders"), [CUT_OFF]),
        (["other Read Topic *"], create(READ), []),
        (["other Read Topic ord+"], create(READ), []),
        ([READ], create("other Read Topic *"), []),
        ([], create("app Read Group billing"), [CUT_OFF]),
        ([], create("app Read Group idle"), []),
        ([], create("app Write TransactionalId pay+"), [CUT_OFF]),
        ([], create("app Write TransactionalId new"), []),
        (["admin All Topic orders"], delete("admin All Topic orders"), [OPEN]),
        (["admin All Topic empty"], delete("admin All Topic empty"), []),
        (["admin All Topic ord+", READ], delete(READ), []),
        (["* All Topic orders"], delete("* All Topic orders"), []),
        ([READ], delete(READ), [OPEN]),
    ],
)
async def test_first_or_last_acl_of_an_open_cluster_is_a_harm_if_the_resource_is_in_use(
    cluster, harms, existing, change, expected
) -> None:
    cluster.groups = {"billing": {}, "idle": {}}
    cluster.join("billing")
    cluster.transactions["payments-1"] = CoordinatorState(1, "Empty")
    assert await harms(existing, change) == expected


@pytest.mark.parametrize(
    ("setting", "name", "warns"), [(True, "nightly", True), (True, "new", False), (None, "nightly", False)]
)
async def test_first_acl_on_a_group_without_members_gets_a_warning(cluster, executor, setting, name, warns):
    cluster.allow_everyone = setting
    cluster.super_users = {CALLER}
    cluster.groups = {"nightly": {("orders", 0): 1}}
    plan = await executor.plan(create(f"app Read Group {name}"))
    assert not plan.harms
    assert any("offsets but no members: nightly" in text for text in plan.warnings) is warns


@pytest.mark.parametrize(
    ("setting", "is_super", "own", "expected"),
    [
        (None, True, "admin All Cluster", []),
        (True, True, "admin All Cluster", [CUT_OFF]),
        (False, False, "admin All Cluster", []),
        (True, False, "admin All Cluster", [CUT_OFF]),
        (None, False, "admin Alter Cluster", []),
        (False, False, "admin Alter Cluster", []),
        (True, False, "admin Alter Cluster", [CUT_OFF]),
    ],
)
async def test_hidden_setting_is_inferred_from_the_callers_access(
    cluster, harms, setting, is_super, own, expected
) -> None:
    cluster.allow_everyone = setting
    cluster.super_users = {CALLER if is_super else "User:broker"}
    assert await harms([own], create(READ)) == expected


@pytest.mark.slow
async def test_super_user_needs_a_used_resource_without_acls_as_evidence_of_an_open_cluster(
    cluster, executor, harms
) -> None:
    cluster.super_users = {CALLER}
    assert await harms([READ], create(WATCH)) == []
    assert await harms([READ], delete(READ)) == []
    assert "is true, everyone gains access to Topic orders" in (await executor.plan(delete(READ))).warnings[0]
    cluster.create("legacy")[0].append_at(1000)
    assert await harms([READ], delete(READ)) == [OPEN]
    assert await harms([READ], create(WATCH)) == [BROKERS, CUT_OFF]


@pytest.mark.parametrize(
    ("existing", "change", "expected"),
    [
        ([], create(WATCH), [BROKERS, YOURSELF, CUT_OFF]),
        ([], create(ADMIN), [BROKERS, CUT_OFF]),
        ([], create(BROKER), [YOURSELF, CUT_OFF]),
        ([], create(ADMIN, BROKER), [CUT_OFF]),
        ([], create("* All Cluster"), []),
        ([ADMIN, BROKER], create(WATCH), []),
        ([ADMIN, BROKER], delete(BROKER), [BROKERS]),
        ([ADMIN, "broker All Cluster"], delete("broker All Cluster"), [BROKERS]),
        ([ADMIN, BROKER, "former All Cluster"], delete("former All Cluster"), []),
        ([ADMIN, BROKER, "broker All Cluster"], delete(BROKER), []),
        ([ADMIN, BROKER], create("!* ClusterAction Cluster"), [BROKERS]),
        ([ADMIN, BROKER], create("!app All Cluster"), []),
        ([ADMIN, BROKER], delete(ADMIN), [YOURSELF]),
        ([ADMIN, BROKER], create("!admin Describe Cluster"), [YOURSELF]),
        ([ADMIN, BROKER, "admin Alter Cluster"], delete(ADMIN), []),
        (["admin@10.0.0.1 Alter Cluster", BROKER], delete("admin@10.0.0.1 Alter Cluster"), [YOURSELF]),
        ([ADMIN, BROKER], delete(ADMIN, BROKER), [OPEN]),
    ],
)
async def test_change_on_cluster_is_a_harm_if_it_locks_out_the_brokers_or_the_caller(
    harms, existing, change, expected
) -> None:
    assert await harms(existing, change) == expected


async def test_super_user_is_not_locked_out_of_a_closed_cluster(cluster, harms) -> None:
    cluster.allow_everyone = None
    cluster.super_users = {CALLER}
    assert await harms([], create(WATCH)) == []
    assert await harms([WATCH], delete(WATCH)) == []
    assert await harms([ADMIN, READ], delete(ADMIN)) == []


async def test_brokers_on_a_plaintext_listener_need_the_anonymous_principal(cluster, harms) -> None:
    cluster.properties["security.inter.broker.protocol"] = "PLAINTEXT"
    assert await harms([], create(ADMIN, BROKER)) == [BROKERS, CUT_OFF]
    assert await harms([], create(ADMIN, "ANONYMOUS ClusterAction Cluster")) == [CUT_OFF]


async def test_unknown_caller_is_locked_out_if_nobody_can_change_acls_any_more(cluster, paths) -> None:
    executor = ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(), paths=paths)
    cluster.acls = [acl(ADMIN), acl(BROKER), acl("former Alter Cluster")]
    assert not (await executor.plan(delete("former Alter Cluster"))).harms
    assert [harm.kind for harm in (await executor.plan(delete(ADMIN, "former Alter Cluster"))).harms] == [
        YOURSELF
    ]


async def test_lockout_needs_a_phrase_that_names_it(executor) -> None:
    plan = await executor.plan(create(WATCH))
    assert plan.confirmation.expected == "User:watch and lock out brokers and lock out yourself"
    with pytest.raises(GuardError):
        await executor.apply(plan, typed="User:watch")


async def test_undo_commands_confirm_the_opposite_harm(cluster, executor) -> None:
    assert (await executor.plan(create(READ))).undo.endswith("--confirm 'User:app and open access'")
    assert (await executor.plan(create("app Read Topic empty"))).undo.endswith("and open access'")
    cluster.acls = [acl(READ)]
    assert (await executor.plan(delete(READ))).undo.endswith("--confirm User:app")


async def test_first_write_during_the_prompt_outdates_the_plan(cluster, executor) -> None:
    plan = as_reviewed(await executor.plan(create("app Read Topic empty")))
    assert (plan.harms, plan.warnings) == ((), ())
    cluster.topics["empty"][0].append_at(1000)
    with pytest.raises(GuardError, match="a new risk has appeared"):
        await executor.apply(plan, typed="yes")


async def test_topics_beyond_the_limit_may_be_in_use(executor, monkeypatch) -> None:
    monkeypatch.setattr(usage, "_MAX_TOPICS", 0)
    plan = await executor.plan(create("app Read Topic *"))
    (harm,) = plan.harms
    assert "clients without ACLs lose access to every Topic" in harm.message
    assert "at most 0 topics" in harm.message


async def test_first_acl_on_a_transactional_id_gets_a_warning_if_kafka_cannot_list_them(cluster, executor):
    cluster.disable(ApiKey.LIST_TRANSACTIONS)
    plan = await executor.plan(create("app Write TransactionalId new"))
    assert not plan.harms
    assert any("could not be measured" in warning for warning in plan.warnings)
