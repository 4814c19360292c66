"""Clients for PostgreSQL, MariaDB, Redis and RabbitMQ, as far as rotation and the broker need them."""
