"""The code that runs inside the measured process. Only `workloads.py` may import libraries or ktui early."""
