"""Answers a Tab in the shell. Imported only then, and nothing here may connect, prompt or read a secret.

`values.py` decides what each parameter completes to, and `names.py` offers the saved topics and groups as text.
"""
