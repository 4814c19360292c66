"""Terminal handling for commands: reading a secret (`secret_input`), `progress` lines and Ctrl-C (`interrupts`)."""
