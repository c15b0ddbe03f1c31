"""`stator archive` and `stator rehearse`. In: a command line. Out: signed requests to a gateway."""
