"""The console: pages for a browser, in a process that is a client of the public API and no more."""
