"""Change the lines of dotenv files after an import.

`linking` plans the edits that give a stored secret its line, and `relinking` turns a comment into a reference.
`rewriting` makes the new text for both.
"""
