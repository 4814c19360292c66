"""The TLS that a database URL requires: `options.read_tls_policy` returns a `policy.TlsPolicy`."""
