"""File access: `reading`, atomic `writing` and `exchange`, `private` files, and `lock`.

Other packages use these instead of ``O_*`` flags and ``errno`` tables of their own.
"""
