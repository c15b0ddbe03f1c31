"""Auto scaling: targets with their policies and schedules, and the units that follow from them.

In: requests of Application Auto Scaling, what `Table` objects and other Regions want, and the units
consumed by minute. Out: targets to store, units to ask of UpdateTable, activities, answers.
"""
