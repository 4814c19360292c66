"""The D-Bus session bus: one `connection`, driven by a thread (`blocking`) or by asyncio (`asynchronous`)."""
