"""Warns about ACL changes that can lock out the brokers, whose own requests are authorized like any other."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ktui.adapters.acls.evaluate import AccessDecision, evaluate_access
from ktui.adapters.acls.model import AclEntry, ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation


def broker_access_warnings(before: Iterable[AclEntry], after: Iterable[AclEntry]) -> Iterator[str]:
    """Warn if a principal can lose ClusterAction. Kafka does not report which principals its brokers use."""
    old, new = ([entry for entry in side if entry.kind == ResourceKind.CLUSTER] for side in (before, after))
    clients = {(entry.principal, entry.host) for entry in (*old, *new)}
    if (new and not old) or any(_is_allowed(old, *each) and not _is_allowed(new, *each) for each in clients):
        yield (
            "This can revoke ClusterAction on Cluster. A broker that loses it and is not a super user can no longer "
            "replicate or talk to the controller."
        )


def _is_allowed(entries: Iterable[AclEntry], principal: str, host: str) -> bool:
    verdict = evaluate_access(
        entries, principal, AclOperation.CLUSTER_ACTION, ResourceKind.CLUSTER, host=host
    )
    return verdict.answer is AccessDecision.ALLOWED
