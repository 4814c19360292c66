"""PostgreSQL's protocol: a session that changes passwords, and the parts of a login."""
