"""`make mutate`: plant mistakes in the modules that decide on safety, and see which tests notice.

A mutant meets the quick tests of its area that run its line: those in its module's own test file,
and then the fastest others for `--seconds`. So a score is a lower bound for `make test`. Survivors
that change no behaviour are listed in `equivalent.txt`, and do not count.

`.mutation/` keeps the results. A later run repeats a kill only if the mutant's module or the
killer's file has changed, and tries a survivor only against test files that are new or changed.
"""

from __future__ import annotations

import argparse
import functools
import hashlib
import importlib
import itertools
import os
import shelve
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from mutation.areas import AREAS, ROOT
from mutation.sites import LoadedSource
from mutation.trials import Reach, Trials

SERVERS = {"url", "start_stator"}  # Fixtures of other processes, which have no mutant.
PYTEST = "-qq --no-summary --disable-plugin-autoload -p timeout -p hypothesispytest --timeout=0"


@dataclass(frozen=True)
class Mutant:
    path: str
    function: str
    site: int
    line: int
    before: str
    after: str

    @property
    def name(self) -> str:
        """How `equivalent.txt` calls it. The name lasts as long as the site's text does."""
        short = digest(f"{self.before} {self.after}")[:6]
        return f"{Path(self.path).stem}.{self.function}:{short}"

    @property
    def key(self) -> str:
        return f"{file_digest(self.path)} {self.site} {self.name}"

    def __str__(self) -> str:
        old, new = self.before.split(), self.after.split()
        start = _common_length(old, new)
        end = _common_length(old[start:][::-1], new[start:][::-1])
        removed, added = (" ".join(each[start : len(each) - end]) for each in (old, new))
        words = [*old[:start][-6:], f"[-{removed}-]{{+{added}+}}", *old[len(old) - end :][:6]]
        return f"{self.path}:{self.line} {self.name}  {' '.join(words)}"


def _common_length(old: list[str], new: list[str]) -> int:
    return sum(itertools.takewhile(bool, map(str.__eq__, old, new)))


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


@functools.cache
def file_digest(path: str) -> str:
    return digest(path + (ROOT / path).read_text(encoding="utf-8"))


def mutants_in(path: str, cache: shelve.Shelf) -> list[Mutant]:
    makers = (f"tests/mutation/{name}.py" for name in ("mutants", "sites"))
    key = " ".join(map(file_digest, (path, *makers)))
    if key not in cache:
        from mutation.mutants import mutants_of  # It takes seconds to import.

        cache[key] = list(mutants_of((ROOT / path).read_text(encoding="utf-8")))
    return [Mutant(path, *each) for each in cache[key]]


def sample_of(mutants: list[Mutant], size: int, seed: int) -> list[Mutant]:
    """A change of the source keeps most of a sample, and a larger sample holds the smaller."""
    chosen = set(sorted(mutants, key=lambda each: digest(f"{seed} {each.name}"))[: size or None])
    return [each for each in mutants if each in chosen]


def equivalent_names() -> set[str]:
    lines = Path(__file__).with_name("equivalent.txt").read_text(encoding="utf-8").splitlines()
    return {line.split()[0] for line in lines if line and not line.startswith("#")}


class Run:
    """A plugin of pytest that tries the samples in place of running the tests.

    The cache has, for each mutant, the digest of the test file that killed it, and the digests of
    those that it survived.
    """

    def __init__(self, samples: dict[str, list[Mutant]], cache: shelve.Shelf, seconds: float):
        self._samples, self._cache, self._seconds = samples, cache, seconds
        self._tests = {
            area: {file_digest(path): path for path in AREAS[area].test_paths()} for area in samples
        }

    def is_killed(self, area: str, mutant: Mutant) -> bool:
        return self._cache.get(f"killer {mutant.key}") in self._tests[area]

    def untried_files(self, area: str, mutant: Mutant) -> set[str]:
        if self.is_killed(area, mutant):
            return set()
        survived = self._cache.get(f"survived {self._seconds} {mutant.key}", ())
        return {path for known, path in self._tests[area].items() if known not in survived}

    @functools.cached_property
    def pending(self) -> list[tuple[str, Mutant, set[str]]]:
        return [
            (area, mutant, files)
            for area, sample in self._samples.items()
            for mutant in sample
            if (files := self.untried_files(area, mutant))
        ]

    @pytest.hookimpl(trylast=True)
    def pytest_configure(self) -> None:
        from hypothesis import Phase, settings

        unshrunk = settings(max_examples=20, phases=(Phase.explicit, Phase.generate))
        settings.register_profile("mutation", unshrunk)
        settings.load_profile("mutation")

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            raise session.Interrupted("some tests cannot be collected")
        places = {(mutant.path, mutant.site) for _, mutant, _ in self.pending}
        paths = {path for path, _ in places}
        for path in paths:
            importlib.import_module(".".join(Path(path).with_suffix("").parts[1:]))
        trials = Trials(LoadedSource(paths))
        session.config.pluginmanager.register(trials)
        tests = [each for each in session.items if not SERVERS & set(each.fixturenames)]
        print(f"{len(self.pending)} mutants to try, with {len(tests)} tests", flush=True)
        reaches = trials.reaches(tests, places)
        for area, mutant, files in self.pending:
            chosen = self._chosen(mutant, [each for each in reaches if _file(each) in files])
            if killer := trials.killer((mutant.path, mutant.site), mutant.after, chosen):
                self._cache[f"killer {mutant.key}"] = file_digest(killer.partition("::")[0])
            else:
                self._cache[f"survived {self._seconds} {mutant.key}"] = set(self._tests[area])
        return True

    def _chosen(self, mutant: Mutant, reaches: list[Reach]) -> list[Reach]:
        """The tests of the module's own file, and the fastest others that fit into the time."""
        own_file = f"/test_{Path(mutant.path).name}"
        reaching = [each for each in reaches if (mutant.path, mutant.site) in each.places]
        reaching.sort(key=lambda each: (not _file(each).endswith(own_file), each.seconds))
        begins = itertools.accumulate((each.seconds for each in reaching), initial=0)
        return [
            each
            for each, begin in zip(reaching, begins, strict=False)
            if begin < self._seconds or _file(each).endswith(own_file)
        ]


def _file(reach: Reach) -> str:
    return reach.test.nodeid.partition("::")[0]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--area", nargs="+", choices=AREAS, default=list(AREAS))
    parser.add_argument("--sample", type=int, default=100, help="mutants of each area; 0 is all")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample")
    parser.add_argument("--only", nargs="+", default=[""], help="beginnings of mutants' names")
    parser.add_argument(
        "--seconds", type=float, default=1, help="the time for tests outside a module's own file"
    )
    return parser.parse_args()


def main() -> int:
    arguments, equivalent = parse_arguments(), equivalent_names()
    os.chdir(ROOT)
    Path(".mutation").mkdir(exist_ok=True)
    with shelve.open(".mutation/results") as cache, tempfile.TemporaryDirectory() as folder:
        samples, remarks = {}, {}
        for area in arguments.area:
            found = [
                each for path in AREAS[area].module_paths() for each in mutants_in(path, cache)
            ]
            wanted = [each for each in found if each.name.startswith(tuple(arguments.only))]
            drawn = sample_of(wanted, arguments.sample, arguments.seed)
            samples[area] = [each for each in drawn if each.name not in equivalent]
            remarks[area] = f"{len(drawn) - len(samples[area])} equivalent, {len(found)} in all"
        run = Run(samples, cache, arguments.seconds)
        if files := sorted(set().union(*(files for _, _, files in run.pending))):
            options = [*PYTEST.split(), "-m", "not long", f"--basetemp={folder}/tests", *files]
            if pytest.main(options, plugins=[run]) not in (0, pytest.ExitCode.NO_TESTS_COLLECTED):
                return 2
        survivors = {
            area: [each for each in sample if not run.is_killed(area, each)]
            for area, sample in samples.items()
        }
    print(*itertools.chain(*survivors.values()), sep="\n")
    for area, sample in samples.items():
        print(
            f"{area}: {len(sample) - len(survivors[area])} of {len(sample)} die ({remarks[area]})"
        )
    return 0


if __name__ == "__main__":
    sys.exit(main())
