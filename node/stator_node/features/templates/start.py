"""`stator local --template`: the step that makes the tables, and the functions that it binds."""

from __future__ import annotations

import logging
import os
import tempfile
from contextlib import ExitStack
from dataclasses import replace

from stator_core.features.templates.template import Template, WantedFunction
from stator_core.located import FileRefused
from stator_node.features.templates import files
from stator_node.features.templates.applying import Applier
from stator_node.features.templates.settings import TemplateSettings
from stator_node.features.triggers.flags import (
    HANDLER_PROCESSES,
    FunctionSettings,
    targets_of,
)
from stator_node.printing import printable
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings
from stator_node.roles.steps import OwnClient

logger = logging.getLogger(__name__)


class TemplateStart:
    """Reads the files before the server has made anything. Raises CannotStart.

    `settings` binds their functions too. `at_end` removes the files that hold inline code.
    """

    def __init__(self, settings: LocalSettings, at_end: ExitStack) -> None:
        templates = settings.of(TemplateSettings)
        assert templates is not None
        targets = targets_of(settings)
        bound = [each.name for each in targets.functions]
        try:
            self.template: Template = files.template_of(
                templates, settings.region, settings.account, bound
            )
            functions = [_bound(each, at_end) for each in self.template.functions]
        except FileRefused as refused:
            raise CannotStart(printable(str(refused))) from None
        targets = replace(targets, functions=(*targets.functions, *functions))
        self.settings = settings.including(targets)
        for note in self.template.notes:
            _say(note)

    async def step(self, client: OwnClient) -> None:
        """Raises CannotStart."""
        regions, applier = self.settings.regions, Applier(client, _say)
        linked = () if regions is None else regions.endpoints
        try:
            plans = await applier.plans(self.template.tables, self.settings.region, linked)
            await applier.carry_out(plans)
            await applier.map_functions(self.template.mappings)
        except FileRefused as refused:
            raise CannotStart(printable(str(refused))) from None


def _say(line: str) -> None:
    logger.info("%s", printable(line))


def _bound(function: WantedFunction, at_end: ExitStack) -> FunctionSettings:
    """Raises FileRefused."""
    folder, module = function.folder, function.handler.rpartition(".")[0]
    if function.inline is not None:
        folder = at_end.enter_context(tempfile.TemporaryDirectory(prefix="stator-function-"))
        with open(os.path.join(folder, "index.py"), "w", encoding="utf-8") as file:
            file.write(function.inline)  # CloudFormation gives it this name.
    path = os.path.join(folder, *module.split("."))
    if not module or not (os.path.isfile(f"{path}.py") or os.path.isdir(path)):
        why = f"the handler {function.handler} of {function.name} has no file {path}.py"
        raise FileRefused(function.place, why)
    return FunctionSettings(
        function.name,
        function.timeout_seconds,
        HANDLER_PROCESSES,
        handler=function.handler,
        folder=folder,
        environment=tuple(function.environment.items()),
    )
