"""Sample ACLs for the access screens."""

from ktui.adapters.acls.model import AclEntry

RULES = (
    AclEntry("User:*", "Topic", "orders", "literal", "Describe", "Allow"),
    AclEntry("User:alice", "Topic", "ord", "prefixed", "Read", "Allow"),
    AclEntry("User:alice", "Topic", "orders", "literal", "Delete", "Deny"),
    AclEntry("User:bob", "Cluster", "kafka-cluster", "literal", "All", "Allow", "10.0.0.1"),
)
