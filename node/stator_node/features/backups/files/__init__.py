"""The objects of imports, bulk puts and exports.

`reading.py` turns an object's bytes into checked rows, with the parsers of `item_files/`.
`writing.py` turns items into lines and manifests. Memory does not grow with a file.
"""
