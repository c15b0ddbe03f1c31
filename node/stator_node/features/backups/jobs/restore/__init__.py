"""The jobs that read the archive into new tables: restores and rehearsals."""
