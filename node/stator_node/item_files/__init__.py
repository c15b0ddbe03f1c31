"""Reads files of items, for every part of the product that takes one.

There are two ways in. They share the unpacking, the decoding, and the parsers of CSV and Ion.

- `item_file.py` reads a file that a person has chosen, whole and in memory. It finds the format by
  the content. Where the file could mean two things, it returns a question and does not guess.
- The `*_rows.py` modules read an object of an import or a bulk put piece by piece, in the format
  that the request names. They refuse what AWS refuses, and their memory does not grow with a file.

Either way, the time grows in line with the size of the file, whatever it holds.

Types and encodings are never guessed, because that would silently change data. Nor do quotes in
CSV tell a type, since a spreadsheet drops them.
"""
