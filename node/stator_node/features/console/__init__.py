"""The console: pages for a browser, in a process that is a client of the public API and no more.

The server renders the pages from Jinja templates that escape everything, and loads nothing from
another host. An application in the browser would need a build step, hold the secret in a script's
reach, and have only doubles for numbers of 38 digits. Nothing is stored here, so an upload is sent
again with each answer to a question about it.
"""
