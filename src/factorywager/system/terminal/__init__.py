"""The user's terminal: prompts, hidden input, and text that fits its width."""
