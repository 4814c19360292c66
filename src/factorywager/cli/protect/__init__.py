"""`protect`, the prompts that unlock protected secrets, and recovery sheets."""
