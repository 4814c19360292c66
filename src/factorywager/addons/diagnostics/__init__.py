"""Commands that look for problems: `doctor`, `status` and `checkup`.

``doctor.py`` checks the system and the stores, ``overview/`` collects what `status` shows, and ``checkup/`` finds
plaintext credentials on this computer.
"""
