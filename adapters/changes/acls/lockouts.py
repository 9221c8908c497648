"""Predicts whether a change to the ACLs on Cluster locks out the brokers, or the caller who would have to undo it."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Final

from ktui.adapters.acls.evaluate import AccessDecision, evaluate_access
from ktui.adapters.acls.model import ANY_HOST, ANY_PRINCIPAL, AclEntry, Permission, ResourceKind
from ktui.adapters.changes.acls.authorizer import Authorizer
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.formats import first_few
from ktui.frozen import frozen

type _Client = tuple[str, str]
"""A principal and a host. The wildcards stand for those that no ACL names."""
_REPLICATE: Final = (AclOperation.CLUSTER_ACTION,)
_UNDO: Final = (AclOperation.ALTER, AclOperation.DESCRIBE)
_BROKER_EFFECT: Final = "can no longer replicate or reach the controller"


@frozen
class ClusterAclChange:
    """The ACLs on Cluster before and after a change."""

    before: Sequence[AclEntry]
    after: Sequence[AclEntry]
    authorizer: Authorizer
    seems_open: bool
    """Whether the cluster is proven to allow everyone, or clients use a resource without ACLs."""

    def harms(self) -> Iterator[Harm]:
        if message := self._broker_lockout():
            yield Harm(HarmKind.LOCK_OUT_BROKERS, message)
        if message := self._caller_lockout():
            yield Harm(HarmKind.LOCK_OUT_YOURSELF, message)

    def unproven_harms(self) -> Iterator[Harm]:
        """Yield the lockout that only the brokers' settings could rule out: nobody else keeps ClusterAction."""
        if self.before and self._may_affect_brokers() and not self._has_broker_grant(self.after):
            text = (
                f"No ACL grants the brokers ClusterAction on Cluster any more. Unless they are super users, they "
                f"{_BROKER_EFFECT}."
            )
            yield Harm(HarmKind.LOCK_OUT_BROKERS, text)

    def warnings(self) -> Iterator[str]:
        """Warn if ClusterAction is revoked, but nothing shows that the brokers depend on it."""
        if self._may_affect_brokers() and not self._broker_lockout():
            yield f"If a broker loses ClusterAction on Cluster and is not a super user, it {_BROKER_EFFECT}."

    def _may_affect_brokers(self) -> bool:
        broker = self.authorizer.settings.broker_principal
        if broker and broker == self.authorizer.caller and self.authorizer.is_caller_super:
            return False
        if not self.before:
            return self.authorizer.allows_everyone is not False and not self._has_broker_grant(self.after)
        return bool(self._losers(broker, _REPLICATE))

    def _broker_lockout(self) -> str | None:
        if not self._may_affect_brokers():
            return None
        settings = self.authorizer.settings
        unless = "" if settings.has_super_users is False else " Only brokers that are super users are spared."
        if not self.before:
            if not self.seems_open:
                return None
            return (
                f"The first ACL on Cluster takes ClusterAction from the brokers, which then {_BROKER_EFFECT}."
                f"{unless} Allow {settings.broker_principal or 'their principal'} ClusterAction in the same command."
            )
        losers = sorted({principal for principal, _ in self._losers(settings.broker_principal, _REPLICATE)})
        # Administrators hold All too, but only brokers are given ClusterAction by name.
        is_named = any(_grants_by_name(acl) and acl.principal in losers for acl in self.before)
        is_last = settings.has_super_users is False and not self._has_broker_grant(self.after)
        if not (settings.broker_principal or is_named or is_last):
            return None
        return (
            f"ClusterAction on Cluster is revoked from {first_few(losers, 3)}. Brokers with that principal "
            f"{_BROKER_EFFECT}.{unless}"
        )

    def _has_broker_grant(self, acls: Sequence[AclEntry]) -> bool:
        """Return whether a principal that can be the brokers' has ClusterAction."""
        broker = self.authorizer.settings.broker_principal
        holders = {one[0] for one in self._clients(broker) if self._allows(acls, one, _REPLICATE)}
        if broker or holders - {self.authorizer.caller}:
            return bool(holders)
        return any(_grants_by_name(acl) and acl.principal in holders for acl in acls)

    def _caller_lockout(self) -> str | None:
        authorizer = self.authorizer
        if authorizer.is_caller_super or (not self.before and authorizer.allows_everyone is False):
            return None
        # The caller is one of the clients that may change ACLs now. It is unknown which host it has.
        clients = self._clients(authorizer.caller)
        able = [one for one in clients if not self.before or self._allows(self.before, one, _UNDO)]
        if not able or any(self._allows(self.after, one, _UNDO) for one in able):
            return None
        unless = "" if authorizer.is_caller_super is False else ", unless you are a super user"
        advice = "" if self.before else " Allow yourself Alter on Cluster in the same command."
        who = f"You ({authorizer.caller})" if authorizer.caller else "You"
        return f"{who} lose the permission to change ACLs and cannot undo this change{unless}.{advice}"

    def _losers(self, principal: str | None, operations: Sequence[AclOperation]) -> list[_Client]:
        return [
            one
            for one in self._clients(principal)
            if self._allows(self.before, one, operations) and not self._allows(self.after, one, operations)
        ]

    def _clients(self, principal: str | None) -> Iterable[_Client]:
        """Return the clients that the ACLs tell apart, of one principal if it is known."""
        acls = (*self.before, *self.after)
        principals = {principal} if principal else {ANY_PRINCIPAL, *(acl.principal for acl in acls)}
        return product(principals, {ANY_HOST, *(acl.host for acl in acls)})

    def _allows(self, acls: Sequence[AclEntry], client: _Client, operations: Sequence[AclOperation]) -> bool:
        if not acls:
            return self.authorizer.allows_everyone is True
        principal, host = client
        # Comparing hosts as text lets a CIDR range stand for the clients in it.
        own = [acl for acl in acls if acl.concerns(principal) and acl.host in (ANY_HOST, host)]
        anywhere = [replace(acl, host=ANY_HOST) for acl in own]
        verdicts = (evaluate_access(anywhere, principal, one, ResourceKind.CLUSTER) for one in operations)
        return all(verdict.answer is AccessDecision.ALLOWED for verdict in verdicts)


def _grants_by_name(acl: AclEntry) -> bool:
    return acl.permission == Permission.ALLOW and acl.operation == AclOperation.CLUSTER_ACTION
