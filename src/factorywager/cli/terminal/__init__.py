"""Terminal handling: prompts, hidden input, table layout, progress lines and Ctrl-C."""
