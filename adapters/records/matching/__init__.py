"""Makes filters match keys, values and headers as they are displayed, and explains an empty result.

Start with `matcher.py`. `filters/` compares bytes, and `decoding/` decides what is displayed.
"""
