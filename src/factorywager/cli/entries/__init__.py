"""Which entry a name means, and how messages and hints name it. Start at `naming`."""
