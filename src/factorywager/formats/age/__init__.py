"""age's file format (age-encryption.org/v1) and key files, for backups and team files.

`keys` has the cryptography of each key type, `recipients` and `identities` read public and private keys as the `age`
command does, `plugins` has the keys of plugins, `file` has a file's header and contents,
and `armor` its text form.  Contents are processed in chunks, so a file of any size takes little memory.

Sources: https://c2sp.org/age, and ``agessh.go`` and ``cmd/age/parse.go`` of the reference implementation, which are the
only description of SSH keys and key files.
"""
