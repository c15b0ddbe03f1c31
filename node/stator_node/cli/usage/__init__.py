"""`stator callers`, `stator hot` and `stator cost` ask a gateway how tables are used."""
