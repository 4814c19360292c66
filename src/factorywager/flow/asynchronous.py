"""The asyncio driver: the same loop as ``blocking.run``, with an ``await`` in it."""

lazy import asyncio

from factorywager.errors import UnavailableError, understood

from . import forks
from .blocking import scrub_error
from .request import Flow


async def run[T](flow: Flow[T]) -> T:
    """Run a flow to its end on the running loop.  Cancelling the task closes the flow where it stands.

    Raises:
        UnavailableError: a library other than asyncio drives this coroutine, such as trio.
    """
    forks.detect_fork()
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        flow.close()
        raise UnavailableError(
            "no asyncio event loop is running",
            hint="use factorywager.blocking on a worker thread: trio.to_thread.run_sync(secrets.get, SERVICE, NAME)",
        ) from None
    try:
        request = next(flow)
        while True:
            try:
                result = await request.perform_async()
            except BaseException as error:  # noqa: BLE001 - the flow decides what to do with it
                request = flow.throw(error)
            else:
                request = flow.send(result)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException as error:
        scrub_error(error)
        if (translated := understood(error)) is error:
            raise
        raise translated from None
    finally:
        flow.close()
