"""Clients for PostgreSQL, MariaDB, Redis and RabbitMQ, as far as rotation and the broker need them.

Start at the session module of a database, such as `redis_session`.
"""
