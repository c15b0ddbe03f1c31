"""Changes the log level of all running processes for a while, and logs failed requests.

The control role starts a numbered *round* at every storage node. A node repeats the round in its
reports, which every gateway and supervisor already polls, and these answer it with their level. The
control role collects the answers from the nodes, with the names of all who have a link to them. So
it can name the processes that have not answered. `rounds.py` has the messages.

Nothing is stored, and nothing is sent between two commands. Each process ends an override by its
own timer, so the level returns even if the supervisor is lost.
"""
