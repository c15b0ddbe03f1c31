"""`--help` shows its topics in one order, whichever feature adds a flag first."""

import argparse
import re

from stator_node.roles import topics


def test_each_topic_with_flags_is_shown_once_and_in_its_place():
    parser = argparse.ArgumentParser(add_help=False, usage=argparse.SUPPRESS)
    for topic, flag in ((topics.CACHE, "--a"), (topics.DATA, "--b"), (topics.CACHE, "--c")):
        topics.add_port(parser, topic, flag, "a port")

    shown = re.findall(r"\w+:|--\w", parser.format_help())
    assert shown == ["data:", "--b", "cache:", "--a", "--c"]
