"""SearchVectors: its request, and the answer that is made of the nearest entries."""
