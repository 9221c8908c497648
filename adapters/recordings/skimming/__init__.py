"""Reading for the timeline alone: the half hour before a moment that is sought, in a tenth of the time.

Nearly all of a recording is rates, offsets, and sources that say again what they said a second ago. The timeline needs
none of that, and the chapter at which skimming ends has it all.
"""
