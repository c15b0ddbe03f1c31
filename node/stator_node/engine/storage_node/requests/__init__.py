"""The requests that a storage node answers. `node_requests.py` receives and dispatches them."""
