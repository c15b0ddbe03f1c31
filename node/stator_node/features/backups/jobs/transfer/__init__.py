"""The jobs that write or read a client's bucket: exports, imports and bulk puts."""
