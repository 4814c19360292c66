"""The session bus: one connection, driven by a blocking thread or by asyncio."""
