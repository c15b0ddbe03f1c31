"""Where a shell finds the programs that the commands of pages and guides name."""

import os
import sys
from pathlib import Path

PATH = f"{Path(__file__).with_name('bin')}:{Path(sys.executable).parent}:{os.environ['PATH']}"
