"""Windows under Wine, PowerShell, and the Darwin-like Python with its mocks."""
