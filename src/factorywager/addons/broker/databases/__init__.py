"""Proxy PostgreSQL and Redis connections. `database` applies the rules to one."""
