"""The cluster chooser, which is shown at start-up if no cluster was specified, and when the user switches clusters.

Start with `app.py`, which lists the choices. `form.py` is the form for a new cluster, and `pasted.py` extracts
its values from pasted text.
"""
