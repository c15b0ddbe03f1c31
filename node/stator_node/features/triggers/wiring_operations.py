"""Adds the operations on triggers, Kinesis destinations and alarms' actions to a control role."""

from __future__ import annotations

from collections.abc import Callable

from stator_core.features.triggers.trigger import Target
from stator_node.features.monitoring.cloudwatch.alarms import Alarms
from stator_node.features.triggers.alarm_actions import AlarmActions
from stator_node.features.triggers.archived_triggers import ArchivedTriggers
from stator_node.features.triggers.dead_letter_operations import DeadLetterOperations
from stator_node.features.triggers.destinations import Destinations
from stator_node.features.triggers.operations import TriggerOperations
from stator_node.features.triggers.resources import TriggerResources
from stator_node.features.triggers.wiring import Control
from stator_node.roles.control import ControlRole


def attach(
    role: ControlRole, kept: Control, kinesis: Callable[[], Target | None], alarms: Alarms
) -> None:
    """Create the objects, each of which adds its operations and background work to the role."""
    TriggerOperations(role, kept)
    DeadLetterOperations(role, kept)
    TriggerResources(role, kept)
    ArchivedTriggers(role, kept.service, Destinations(role, kept, kinesis))
    AlarmActions(role, kept, alarms)
