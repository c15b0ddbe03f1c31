"""`make bench-cost`: the instructions that each request costs, by role, beside another commit's.

CPU time drifts by half within minutes on a shared machine, so it cannot show a gain of 1 %. A count
of instructions can, if the work repeats exactly. So `simulation/product/metered.py` sends a fixed
sequence of requests to the simulated product, and Valgrind's Callgrind counts.

Compare only commits whose `metered.py` sends the same requests. The kernel and the event loop are
not counted. Valgrind hides the CPU's SHA instructions, so signatures look too expensive.
"""
