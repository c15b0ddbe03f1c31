"""What a version offers to programs: for each thing a name, and facts about it.

`of(release)` runs this file in a process of that version. It goes by what users go by: the commands
of pyproject.toml, public modules, files, and the answers of running processes. `narrowings.py`
compares two surfaces; facts have the names that JSON Schema has for them, where it has one.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib
import inspect
import json
import os
import pkgutil
import re
import socket
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import botocore.session
import yaml
from google.protobuf import descriptor_pool

from cluster.separate import ZONES, Pods
from released import releases
from support.blackbox import AUTHORIZATION, ROOT, Connection, Stator, standard_headers

PUBLIC_MODULES = ("stator_node.client", "stator_core.errors")
# Flags whose default is a variable show it by these values.
VARIABLES = {"STATOR_ZONE": "stator-zone", "POD_NAME": "pod-name", "POD_NAMESPACE": "pod-namespace"}
# A flag's type is known by which of these it takes.
WORDS = ("0", "1", "0.5", "3600", "65535", "111122223333", "ff", "none", "a:1,b:2", "[::1]:1")
FAILING = (
    "stator verify {foreign}",
    "stator cluster status --folder {foreign}",
    "stator local --folder {foreign} --port 0 --grpc-port 0",
    "stator node --folder {foreign} --cluster-id c --zone z",
    "stator supervisor --folder {foreign}/file --cluster-id c --seeds 127.0.0.1:{deaf}",
    "stator gateway --port {deaf} --grpc-port 0 --cluster-id c --seeds 127.0.0.1:{deaf}",
    "stator drain --health-port {deaf}",
    "kubectl-stator status",
)
SERVICES = (
    *("dynamodb", "dynamodbstreams", "cloudwatch", "application-autoscaling", "iam", "sts"),
    *("dax", "lambda"),
)
OWN_OPERATIONS = (
    *("StatorDescribeArchive", "StatorListArchive", "StatorCreateBackup", "StatorRestore"),
    *("StatorCancelRestore", "StatorRehearse", "StatorListHotKeys", "StatorEstimateCost"),
    *("StatorDescribeReplication", "StatorUpdateReplication", "StatorListConflicts"),
    *("StatorExplainAccess", "StatorRestoreAll", "StatorDescribeOwners", "StatorDescribePool"),
    *("StatorCancelExport", "StatorCancelImport", "StatorCancelRehearsal", "StatorListTriggers"),
    *("StatorListDeadLetters", "StatorRedriveDeadLetters", "StatorDeleteDeadLetters"),
    *("StatorCheckTable", "StatorDescribeChecks", "StatorListCallers"),
    *("StatorDescribeQuorumLoss", "StatorRecoverQuorum"),
    *("StatorDescribeUpgrade", "StatorFinalizeUpgrade"),
    *("StatorDescribeLogLevel", "StatorUpdateLogLevel", "StatorTakeOverArchive"),
    *("StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable"),
)
UNKNOWN_ROUTE = {"method": "POST", "requestUri": "/2015-03-31/nothing"}
PLAIN = (str, int, float, bool, type(None))


def of(release):
    """The surface of a release; of today's tree for None."""
    tree = releases.source(release) if release else ROOT
    variables = releases.environment(release, ROOT / "tests") | VARIABLES | {"KUBECTL": "false"}
    words = [sys.executable, "-m", "released.surface", tree, *(["with servers"] if release else [])]
    found = json.loads(subprocess.check_output(words, env=os.environ | variables))
    return found if release else found | _of_servers()  # Here they start by a fork.


def of_parser(name, parser):
    """A command line, with all its subcommands."""
    actions = [each for each in parser._actions if each.dest != "help"]
    places = [each for each in actions if not each.option_strings]
    names = {each: each.option_strings or [f"word {places.index(each) + 1}"] for each in actions}
    required = [max(names[each], key=len) for each in actions if each.required]
    groups = parser._mutually_exclusive_groups
    required += [f"{names[g._group_actions[0]][0]} or another" for g in groups if g.required]
    yield name, {"required": required}
    for action in actions:
        if isinstance(action, argparse._SubParsersAction):
            for word, below in action.choices.items():
                yield from of_parser(f"{name} {word}", below)
            continue
        facts = {"nargs": action.nargs}
        if action.default is not None:
            facts["default"] = str(action.default)
        if isinstance(action, argparse._AppendAction):
            facts["repeats"] = True
        if action.choices is not None:
            facts["enum"] = list(action.choices)
        if action.nargs != 0:
            facts["offers"] = [word for word in WORDS if _takes(action.type or str, word)]
        for each in names[action]:
            yield f"{name} {each}", facts


def _takes(convert, word):
    try:
        convert(word)
    except ValueError, argparse.ArgumentTypeError:
        return False
    return True


def _commands(tree, scratch):
    project = tomllib.loads((tree / "pyproject.toml").read_text())["project"]
    yield "package extras", {"offers": sorted(project["optional-dependencies"])}

    def run(line, **values):
        sys.argv = [word.format(**values) for word in line.split()]
        try:
            sys.exit(pkgutil.resolve_name(project["scripts"][sys.argv[0]])())
        except SystemExit as end:
            return end

    for name in project["scripts"]:
        # The parser is whoever ended the command, in whichever module it was built.
        helped = run(f"{name} --help")
        parser = inspect.getinnerframes(helped.__traceback__, 0)[-1].frame.f_locals["self"]
        yield from of_parser(f"command {name}", parser)
        yield f"exit {name} --help", {"code": helped.code}
        yield f"exit {name} --wrong", {"code": run(f"{name} --wrong").code}
    (scratch / "file").touch()
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        for line in FAILING:
            end = run(line, foreign=scratch, deaf=deaf.getsockname()[1])
            yield f"exit {line}", {"code": end.code}


def of_schema(name, schema, definitions=None):
    """A JSON schema, with every member below it."""
    facts = dict(schema)
    if reference := facts.pop("$ref", None):
        facts = definitions[reference.rpartition("/")[2]] | facts
    for prose in ("description", "title", "$schema", "definitions"):
        facts.pop(prose, None)
    below = {f".{member}": each for member, each in facts.pop("properties", {}).items()}
    for keyword, step in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(facts.get(keyword), dict):
            below[step], facts[keyword] = facts[keyword], "checked"
    if isinstance(facts.get("type"), str):
        facts["type"] = [facts["type"]]
    if rules := facts.pop("x-kubernetes-validations", None):
        facts["rules"] = [each["rule"] for each in rules]
    yield name, facts
    for step, each in below.items():
        yield from of_schema(name + step, each, definitions)


def _yaml(path):
    return yaml.load(path.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader))


def _resources(tree):
    for path in sorted((tree / "crds").glob("*.yaml")):
        spec = _yaml(path)["spec"]
        for version in spec["versions"]:
            names = dict(spec["names"])
            name = f"resource {spec['group']}/{version['name']} {names.pop('kind')}"
            offers = [*names.pop("shortNames", ()), *names.pop("categories", ())]
            offers += version.get("subresources", ())
            offers += [each["jsonPath"] for each in version.get("selectableFields", ())]
            served = {"scope": spec["scope"], "served": version["served"], "offers": offers}
            yield f"{name} names", names | served
            yield from of_schema(name, version["schema"]["openAPIV3Schema"])


def _chart(tree):
    schema = json.loads((tree / "charts/stator/values.schema.json").read_text())
    yield from of_schema("chart schema", schema, schema.get("definitions"))
    for name, value in _yaml(tree / "charts/stator/values.yaml").items():
        yield f"chart values.{name}", {"default": value}


def _contract():
    importlib.import_module("stator_node.api.generated.stator.v1.data_pb2")
    file = descriptor_pool.Default().FindFileByName("stator/v1/data.proto")
    for service in file.services_by_name.values():
        for call in service.methods:
            types = {"request": call.input_type.full_name, "answer": call.output_type.full_name}
            streams = [call.client_streaming, call.server_streaming]
            yield f"proto {call.full_name}", types | {"streams": streams}
    yield from _messages(file.message_types_by_name.values(), file.enum_types_by_name.values())


def _messages(messages, enums):
    for enum in enums:
        yield f"proto {enum.full_name}", {each.name: each.number for each in enum.values}
    for message in messages:
        fields = {}
        for each in message.fields:
            named, oneof = each.message_type or each.enum_type, each.containing_oneof
            how = "repeated" if each.is_repeated else f"in {oneof.name}" if oneof else "single"
            kind = named.full_name if named else f"scalar {each.type}"
            fields[f".{each.name}"] = f"{each.number}: {kind}, {how}, {each.json_name}"
        yield f"proto {message.full_name}", fields
        yield from _messages(message.nested_types, message.enum_types)


def of_python(name, thing):
    """A class with its public members, a function with its parameters, or a constant."""
    if inspect.isclass(thing):
        yield name, {"offers": [each.__name__ for each in thing.__mro__[1:-1]]}
        for member, value in inspect.getmembers(thing):
            is_public = not member.startswith("_") and not hasattr(Exception, member)
            if is_public or member in ("__init__", "__aenter__", "__aexit__"):
                yield from of_python(f"{name}.{member}", value)
    elif inspect.isfunction(thing) or inspect.ismethod(thing):
        facts = {"awaited": inspect.iscoroutinefunction(thing), "required": [], "offers": []}
        for place, each in enumerate(inspect.signature(thing).parameters.values()):
            if each.kind in (each.VAR_KEYWORD, each.VAR_POSITIONAL):
                facts["offers"].append(each.kind.description)
                continue
            facts["offers"] += [each.name] if each.kind != each.POSITIONAL_ONLY else []
            facts["offers"] += [f"{place}: {each.name}"] if each.kind != each.KEYWORD_ONLY else []
            if each.default is each.empty:
                facts["required"].append(each.name)
            elif isinstance(each.default, PLAIN):
                facts.setdefault("default", {})[each.name] = each.default
        yield name, facts
    else:
        yield name, {"value": thing} if isinstance(thing, PLAIN) else {}


def _modules():
    for module in map(importlib.import_module, PUBLIC_MODULES):
        for name, thing in vars(module).items():
            home = getattr(thing, "__module__", "")
            is_error = inspect.isclass(thing) and issubclass(thing, Exception)
            is_own = home.startswith(module.__name__) or name in getattr(module, "__all__", ())
            # Of what a module imports, only errors that callers find in no public module.
            if not name.startswith("_") and (is_own or (is_error and home not in PUBLIC_MODULES)):
                yield from of_python(f"python {module.__name__}.{name}", thing)
    fixture = pkgutil.resolve_name("stator_node.testing.servers:Stator")
    yield from of_python("python stator_node.testing.servers.Stator", fixture)


def of_metrics(page):
    """A page for Prometheus: names, with their types and labels."""
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", page, re.MULTILINE):
        labels = "".join(re.findall(rf"^{name}(?:_bucket)?{{(.*)}}", page, re.MULTILINE))
        offers = sorted(set(re.findall(r'(\w+)="', labels)))
        yield f"metric {name}", {"kind": kind, "offers": offers}


def _operator_metrics():
    """The one look inside: an operator's process does not run without Kubernetes."""
    from stator_operator import metrics as module

    metrics = module.Metrics()
    metrics.worked("Table", 1.0, failed=True)
    metrics.wrote("Table")
    metrics.watched("Table")
    metrics.said("Table", "a", "b", [{"type": "Ready", "status": "True"}])
    metrics.pools["a", "b"] = module.PoolMetrics(1.0, 1.0, ("c",))
    metrics.said("StoragePool", "a", "b", [{"type": "Ready", "status": "True", "reason": "d"}])
    metrics.watch_ages["Table"], metrics.watches_behind["Table"] = 1.0, False
    return of_metrics(metrics.text())


def _pod_metrics(scratch):
    pods = Pods(scratch)
    try:
        node, gateway = pods.start_node(ZONES[0]), pods.start_gateway()
        with contextlib.closing(Connection(gateway.url)) as connection:
            connection.call("GetItem", {})
        yield from of_metrics(node.figures() + gateway.figures())
    finally:
        pods.end()


def _documented_metrics(tree):
    """Most figures have a series only while their feature is in use. The page names all."""
    page = (tree / "docs/monitoring/metrics.md").read_text()
    names = re.findall(r"`((?:stator|aws)_\w+)`", page)
    return [(f"documented metric {name}", {}) for name in names]


def _is_served(connection, model, name):
    signed = AUTHORIZATION.replace("/dynamodb/", f"/{model.signing_name}/")
    headers = standard_headers(name) | {"Authorization": signed}
    method, path = "POST", "/"
    if model.protocol == "rest-json":
        del headers["X-Amz-Target"]
        is_known = name in model.operation_names
        http = model.operation_model(name).http if is_known else UNKNOWN_ROUTE
        method, path, body = http["method"], re.sub(r"{.*?}", "x", http["requestUri"]), "{}"
    elif prefix := model.metadata.get("targetPrefix"):
        kind = f"application/x-amz-json-{model.metadata['jsonVersion']}"
        body, headers = "{}", headers | {"X-Amz-Target": f"{prefix}.{name}", "Content-Type": kind}
    else:
        del headers["X-Amz-Target"]
        headers["Content-Type"] = "application/x-www-form-urlencoded"
        body = f"Action={name}&Version={model.api_version}"
    answer = connection.send(method, path, body.encode(), headers)
    if answer.status == 200:  # A listing of callers names the errors of earlier requests.
        return True
    return not re.search("UnknownOperation|InvalidAction", f"{answer.headers} {answer.text}")


def _operations(scratch):
    server = Stator(scratch).start()
    try:
        with contextlib.closing(Connection(server.url)) as connection:
            session = botocore.session.get_session()
            for service in SERVICES:
                model = session.get_service_model(service)
                own = OWN_OPERATIONS if service == "dynamodb" else ()
                assert not _is_served(connection, model, "NoSuchOperation")
                for name in (*model.operation_names, *own):
                    if _is_served(connection, model, name):
                        yield f"operation {model.metadata.get('targetPrefix', service)}.{name}", {}
        yield "exit stator local, on SIGTERM", {"code": server.stop()}
    finally:
        server.kill()


def _of_servers():
    with tempfile.TemporaryDirectory() as folder:
        return dict([*_operations(Path(folder)), *_pod_metrics(Path(folder))])


def main(tree, *, with_servers):
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(sys.stderr):
        scratch = Path(folder)
        things = [*(_of_servers().items() if with_servers else ()), *_operator_metrics()]
        things += [*_commands(tree, scratch), *_modules(), *_contract()]
        things += [*_resources(tree), *_chart(tree), *_documented_metrics(tree)]
    json.dump(dict(things), sys.stdout, sort_keys=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]), with_servers="with servers" in sys.argv)
