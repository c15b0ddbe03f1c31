"""The meters of a process that serves items, and what they tell: samples and figures."""
