"""The benchmarks of single features: `PYTHONPATH=benchmarks python -m features.NAME`."""
