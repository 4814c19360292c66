"""Windows job objects, which terminate a process together with everything that it has started."""

import ctypes
import time
from typing import Any, Final

SUSPENDED: Final = 0x4  # CREATE_SUSPENDED, for `Job.adopt`

_ACCOUNTING: Final = 1  # JobObjectBasicAccountingInformation
_EXTENDED_LIMITS: Final = 9  # JobObjectExtendedLimitInformation
_KILL_ON_CLOSE: Final = 0x2000
_BREAKAWAY_OK: Final = 0x800
_POLL: Final = 0.01  # seconds


class Job:
    """A job object that kills its processes when it is closed or we are killed (JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE).

    Args:
        allows_breakaway: whether a process may start another outside the job (CREATE_BREAKAWAY_FROM_JOB).
    """

    def __init__(self, *, allows_breakaway: bool = False) -> None:
        self._flags = _BREAKAWAY_OK if allows_breakaway else 0
        self._kernel: Any = _library("kernel32")
        self._kernel.CreateJobObjectW.restype = ctypes.c_void_p
        self._job = ctypes.c_void_p(self._kernel.CreateJobObjectW(None, None))
        self._set_limits(_KILL_ON_CLOSE)

    def adopt(self, process: int) -> None:
        """Put a process into the job, and let it run.

        Args:
            process: the handle of one that was created suspended, so that it cannot have started anything yet.
        """
        handle = ctypes.c_void_p(process)
        try:
            # if this fails, the process's children outlive the job
            self._kernel.AssignProcessToJobObject(self._job, handle)
        finally:
            _library("ntdll").NtResumeProcess(handle)  # as psutil does; Popen keeps no thread's handle

    def disable_kill_on_close(self) -> None:
        """Let what the job's processes have left behind live on."""
        self._set_limits(0)

    def terminate(self) -> None:
        """End every process that is in it."""
        self._kernel.TerminateJobObject(self._job, 1)

    def wait_until_empty(self, seconds: float) -> None:
        """Wait for the processes to be gone, with their ports and open files: `terminate` returns before that."""
        counts, deadline = _Accounting(), time.monotonic() + seconds
        query = self._kernel.QueryInformationJobObject
        while query(self._job, _ACCOUNTING, ctypes.byref(counts), ctypes.sizeof(counts), None):
            if not counts.ActiveProcesses or time.monotonic() > deadline:
                return
            time.sleep(_POLL)

    def close(self) -> None:
        """Safe to call twice."""
        job, self._job = self._job, ctypes.c_void_p()
        if job:
            self._kernel.CloseHandle(job)

    def _set_limits(self, flags: int) -> None:
        limits = _ExtendedLimits()
        limits.LimitFlags = flags | self._flags
        self._kernel.SetInformationJobObject(self._job, _EXTENDED_LIMITS, ctypes.byref(limits), ctypes.sizeof(limits))


def _library(name: str) -> Any:
    return getattr(ctypes, "WinDLL")(name)  # noqa: B009 - mypy runs on Linux


class _Accounting(ctypes.Structure):
    """JOBOBJECT_BASIC_ACCOUNTING_INFORMATION (winnt.h)."""

    _fields_ = (
        ("Times", ctypes.c_int64 * 4),
        ("TotalPageFaultCount", ctypes.c_uint32),
        ("TotalProcesses", ctypes.c_uint32),
        ("ActiveProcesses", ctypes.c_uint32),
        ("TotalTerminatedProcesses", ctypes.c_uint32),
    )


class _ExtendedLimits(ctypes.Structure):
    """JOBOBJECT_EXTENDED_LIMIT_INFORMATION (winnt.h), of which only the flags are used."""

    _fields_ = (
        ("PerProcessUserTimeLimit", ctypes.c_int64),
        ("PerJobUserTimeLimit", ctypes.c_int64),
        ("LimitFlags", ctypes.c_uint32),
        ("MinimumWorkingSetSize", ctypes.c_size_t),
        ("MaximumWorkingSetSize", ctypes.c_size_t),
        ("ActiveProcessLimit", ctypes.c_uint32),
        ("Affinity", ctypes.c_size_t),
        ("PriorityClass", ctypes.c_uint32),
        ("SchedulingClass", ctypes.c_uint32),
        ("IoInfo", ctypes.c_uint64 * 6),
        ("ProcessMemoryLimit", ctypes.c_size_t),
        ("JobMemoryLimit", ctypes.c_size_t),
        ("PeakProcessMemoryUsed", ctypes.c_size_t),
        ("PeakJobMemoryUsed", ctypes.c_size_t),
    )
