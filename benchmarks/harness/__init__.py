"""What all benchmarks share: servers, clusters, load, and how two sides are compared."""
