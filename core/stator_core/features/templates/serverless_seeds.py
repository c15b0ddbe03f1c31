"""The seed files that a `serverless.yml` names for serverless-dynamodb or its `-local` predecessor.

Seeds are grouped into categories. `start.seed`, or the option `seed`, is true for all categories
or lists some. The Framework deploys a service whatever its seeds are, so a mistake here is a
warning and the tables are still created.
"""

from __future__ import annotations

from stator_core.features.templates.template import Reading, WantedSeed, beside
from stator_core.features.templates.values import Value


def read_seeds(service: Value, stage: str, reading: Reading) -> None:
    """Add the seeds that the plugin would write at its start, and a note for each other one."""
    with reading.tolerating("any seeds under custom are not written"):
        settings = service["custom"]["serverless-dynamodb"].otherwise(service["custom"]["dynamodb"])
        # Services without the plugin keep values of their own under `custom.dynamodb`.
        if not isinstance(settings.data, dict) or not settings["seed"].is_given:
            return
        categories = settings["seed"].members()
        chosen, why_not = _chosen(settings, stage, reading)
        for name in (each for each in chosen if each not in categories):
            why = f"there is no seed category {name}; choose among {', '.join(categories)}"
            reading.warn(settings["seed"].place, why)
        for name in dict.fromkeys(it for it in (*chosen, *categories) if it in categories):
            with reading.tolerating(f"the seeds of {name} are not written"):
                for seed in _seeds(categories[name], service.place.file):
                    if name in chosen:
                        reading.template.seeds.append(seed)
                    else:
                        why = f"this seed is not written, because {why_not}"
                        reading.note(seed.place, f"{why}; {seed.flag} writes it")


def _chosen(settings: Value, stage: str, reading: Reading) -> tuple[list[str], str]:
    """Return the categories to write, and the reason why the others are not written."""
    option = reading.parameter("seed")
    if settings["stages"].is_given and stage not in settings["stages"].texts():
        return [], f"the plugin's stages do not include {stage}"
    choice = option or ",".join(settings["start"]["seed"].texts()) or "false"
    if choice.lower() == "true":
        return list(settings["seed"].members()), ""
    chosen = [] if choice.lower() == "false" else [each.strip() for each in choice.split(",")]
    return chosen, f"{'--parameter seed' if option else 'start.seed'} does not select it"


def _seeds(category: Value, service_file: str) -> list[WantedSeed]:
    seeds, sources = [], category["sources"]
    if not sources.is_given:
        raise category.refused(f"{category.name} needs sources")
    for source in [sources] if isinstance(sources.data, dict) else sources.given_items():
        if not source["sources"].is_given and not source["rawsources"].is_given:
            raise source.refused("a seed needs sources or rawsources")
        for files in (source["sources"], source["rawsources"]):
            # The plugin appends each path to the service's directory, even one that begins with /.
            paths = [beside(service_file, f"./{each}") for each in files.texts()]
            seeds += [WantedSeed(files.place, source["table"].text(), path) for path in paths]
    return seeds
