"""The grounds on which Stator destroys data. `docs/reference/deletions.md` lists them all."""
