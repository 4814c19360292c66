"""The store for the Linux Secret Service (GNOME Keyring, KWallet, KeePassXC), over D-Bus and without libsecret.

Start at `store`. `daemon` has the differences between the keyrings. The design is in docs/adr/0003-secret-service.md.
"""
