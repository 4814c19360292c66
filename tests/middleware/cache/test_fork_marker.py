"""The fork marker is set only where the kernel is known to wipe it."""

import errno
import mmap

import pytest

from factorywager.middleware.fork_marker import make_fork_marker
from harness.forks import fork, status_of

pytestmark = pytest.mark.linux("MADV_WIPEONFORK")


def test_the_marker_is_set_in_the_parent_and_wiped_in_a_child() -> None:
    marker = make_fork_marker()

    def check_wiped() -> None:
        assert not marker

    assert status_of(fork(check_wiped)) == 0
    assert marker


class _EmulatedPage(mmap.mmap):
    """A mock of an emulator, which accepts every advice and follows none."""

    def madvise(self, *arguments: int) -> None:
        pass


class _OldKernelPage(mmap.mmap):
    """A mock of Linux before 4.14."""

    def madvise(self, *arguments: int) -> None:
        raise OSError(errno.EINVAL, "Invalid argument")


def _deny_mapping(*arguments: int, flags: int) -> None:
    raise OSError(errno.ENOMEM, "Cannot allocate memory")


@pytest.mark.parametrize("map_page", [_EmulatedPage, _OldKernelPage, _deny_mapping])
def test_the_marker_is_not_set_if_the_kernel_may_not_wipe_it(monkeypatch: pytest.MonkeyPatch, map_page) -> None:
    monkeypatch.setattr(mmap, "mmap", map_page)
    assert not make_fork_marker()
