"""The code that the operations for creating and deleting ACLs share.

Start in `acl_operation.py`, which has their base class. `acl_fields.py` converts between options and ACLs, and
`entries.py` and `ineffective_acls.py` provide validation and warnings.
"""
