"""Terminal handling: `prompts`, hidden input (`secret_input`), tables (`width`), `progress` lines and Ctrl-C."""
