"""The ACL screen, and the base class that it shares with the SCRAM user and quota screens.

Start with `view.py`. `access_view.py` has the base class, `rows.py` formats ACLs, and `changes.py` opens the
dialogs that create and delete them.
"""
