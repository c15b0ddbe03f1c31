"""The names of the operations that a gateway sends to the control role for global tables."""

from typing import Final

RECEIVE: Final = "HearRegion"  # passes on another Region's message
