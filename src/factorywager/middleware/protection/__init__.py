"""Protected secrets: values that are encrypted to a key which only a person can unlock.

The entry stays in its store. Its *stored form* is ``fw-protected:1:`` and an age file in base64 (`envelope`). The keys
are in a reserved service of the same store (`keys`). `encryption` encrypts and decrypts for the middleware. None of
these is imported until a protected value is met. The design is in docs/adr/0036-protected-secrets.md.

Other code uses these methods of `Operations`:

- An ordinary read decrypts if the operations' `Unlocker` can ask someone, and otherwise raises a `LockedError` whose
  ``is_protected`` is true. `get_readable` puts that error into ``unreadable``.
- An ordinary write to a protected entry is encrypted, and never prompts. A value that looks like a stored form is
  rejected.
- ``locked()``: reads never decrypt or prompt, even in a command that has opted in.
- ``unprompted()``: reads decrypt only if the command has already prompted.
- ``stored()``: reads return the stored form (test it with `model.secret.is_protected`), and a stored form is written as
  it is. A plaintext value is still encrypted if the entry is protected.
- ``protecting()``, ``unprotecting()``: writes are always, or never, encrypted.
- ``find_protected(service, names)``: the names that are protected; never prompts.
- ``encrypt(ref, value)``, ``decrypt(ref, stored)``: convert to and from the stored form without reading or writing it.
- ``is_same(ref, stored, value)``: verifies a write without a prompt; `operations.checked` uses it.

Results of ``administer`` are decrypted only if they are a `Secret` or a `PartialValues`, and its writes are not
encrypted.

A command opts in with ``session.allow_protected(refs, program=...)``, which calls no store. The first protected value
that it then reads causes one prompt, which names every protected entry among ``refs``. Tests use
``harness.protection``.
"""
