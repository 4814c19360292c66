"""Module names of earlier releases, which only re-export. Nothing in FactoryWager imports them."""
