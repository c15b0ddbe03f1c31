"""Runs seeds of three clusters that follow Git, with the options of `simulation.product.search`."""

import sys

from simulation.operated.gitops.plan import plans_having
from simulation.operated.gitops.run import simulate
from simulation.product import search

if __name__ == "__main__":
    sys.exit(search.main(plans_having, simulate))
