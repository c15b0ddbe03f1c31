"""`stator hot` and `stator cost`: what was measured of tables, asked of a gateway."""
