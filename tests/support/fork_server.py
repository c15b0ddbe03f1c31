"""The parent of the `stator` processes that `forked.py` starts. It has imported what they need.

It answers each numbered line of JSON with one: a process id for a command to start, and an exit
code or null for a process id. It has one thread and never serves, so a child inherits nothing but
imported modules and templates. When its input ends, it kills the children that still run.
"""

import gc
import importlib
import json
import os
import pkgutil
import runpy
import signal
import sys
from pathlib import Path

import stator_node
from stator_node import __main__ as command

# NumPy starts threads, which a fork loses. The rest is no part of a server, or of very few.
NOT_IMPORTED = ("vectors", "testing", "kubectl", "memory", "client")
# By its path: the tests' folders are not to be among those of a server's modules.
fork_ahead = runpy.run_path(str(Path(__file__).with_name("forked_nodes.py")))["fork_ahead"]


def import_below(package):
    for module in pkgutil.iter_modules(package.__path__, f"{package.__name__}."):
        if module.name.rpartition(".")[2] not in NOT_IMPORTED:
            imported = importlib.import_module(module.name)
            if module.ispkg:
                import_below(imported)


def compile_templates():
    """Every console compiles all of its templates at its start. Here that is done once."""
    from stator_node.features.console.web import rendering

    templates = rendering.environment()
    for name in templates.list_templates():
        templates.get_template(name)


def fork_when_asked():
    """Returns in each child, with the request that made it. The parent ends here."""
    children = set()
    for line in sys.stdin:
        number, request = json.loads(line)
        if isinstance(request, int):
            ended, status = os.waitpid(request, os.WNOHANG)
            children.discard(ended)
            answer = os.waitstatus_to_exitcode(status) if ended else None
        else:
            if request["words"][1:2] == ["console"]:
                compile_templates()
            if (answer := os.fork()) == 0:
                return request
            children.add(answer)
        print(json.dumps([number, answer]), flush=True)
    for child in children:
        os.kill(child, signal.SIGKILL)
    os._exit(0)


def become(words, folder, environment, log, errors):
    """Make this process what `subprocess.Popen` would have started."""
    with open(os.devnull) as nothing, open(log, "ab") as output, open(errors, "ab") as other:
        for file, number in ((nothing, 0), (output, 1), (other, 2)):
            os.dup2(file.fileno(), number)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = fork_ahead(words)


if __name__ == "__main__":
    gc.disable()
    import_below(stator_node)
    assert len(os.listdir("/proc/self/task")) == 1, "an import has started a thread"
    gc.freeze()
    gc.enable()
    become(**fork_when_asked())
    command.main()
