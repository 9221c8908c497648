"""Fast reading of a recording for the timeline only.

A seek skims the half hour before its target in a tenth of the normal time. Nearly all of a recording consists
of rates, offsets and repeated reports from the sources. The timeline needs none of those, and the chapter at
which skimming ends contains their latest values. See `skimmer.py`.
"""
