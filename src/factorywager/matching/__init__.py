"""Find a known secret in any encoding, find the secrets inside a value, and mask them in output.

`scan`, `prove`, `run --mask`, the logging filter and `rotate` use this package. There is no I/O. Start at `forms`
for the encodings, `parts` for the secrets inside a value, and `masker` for masking.
"""
