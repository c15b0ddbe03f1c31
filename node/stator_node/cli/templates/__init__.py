"""`stator apply`, and the flags by which `stator local` takes templates."""
