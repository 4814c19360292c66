"""What SECURITY.md says of small things."""

from factorywager.stores.secret_service.session import Handshake
from harness.command_line import CommandLine


def test_diffie_hellman_exponents_are_random_and_have_160_bits() -> None:
    exponents = [Handshake()._exponent for _ in range(100)]
    assert {each.bit_length() for each in exponents} == {160}
    assert len(set(exponents)) == 100
    for bit in range(159):  # each bit is drawn: all alike happens once in 2 ** 99 runs
        assert len({each >> bit & 1 for each in exponents}) == 2


def test_set_warns_that_a_value_argument_is_visible_in_ps(command: CommandLine) -> None:
    done = command.fw("set entry made-up-value")
    assert "visible in `ps`" in done.err
    assert "made-up-value" not in done.err
    assert "`ps`" not in command.fw("set other", stdin="made-up-value").err
