"""Make small mistakes in the controller, in the engine, and in `new`, and check that histories find them.

`mutations.yaml` is the catalogue. `--generate N` prints further entries, drawn from all mutations that this module can
derive from the source. An entry that no history catches needs a reason in `survives`.
"""

import argparse
import ast
import copy
import importlib
import inspect
import multiprocessing
import pkgutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from random import Random
from types import CodeType

import yaml

from testbed.rings.faults.history import generate
from testbed.rings.faults.runner import Run, prepare_process
from testbed.rings.model.manifests import manifests

CATALOGUE = Path(__file__).with_suffix(".yaml")
PACKAGE = "webhook.rings.leaders"
MODULES = (
    "changes.appointment",
    "changes.failover",
    "changes.handover",
    "changes.updates",
    "data.edits",
    "data.first_record",
    "data.in_sync",
    "data.losses",
    "data.replication",
    "effects.phases",
    "effects.roles",
    "evidence.readiness",
    "machine",
    "rules",
    "terms",
)
"""The modules that decide who may lead. Those that only set the pace or rank equal members are left out."""
HISTORIES = 400

_SHIFTED = {ast.Gt: ast.GtE, ast.GtE: ast.Gt, ast.Lt: ast.LtE, ast.LtE: ast.Lt}


@dataclass(frozen=True, slots=True)
class Mutation:
    """The first expression `old` in a function, such as `rules.rules_out_another_majority`, becomes `new`.

    A function outside PACKAGE has its full name, such as `webhook.inject.probes._for_data`.
    """

    function: str
    old: str
    new: str
    chosen: bool = False
    """Whether it was written down, and not generated."""
    survives: str = ""
    seed: int = 0
    """A history that has found it. It is tried before the usual ones."""

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Replace the code of the function. Raise LookupError if it no longer has the expression."""
        is_full_name = self.function.startswith("webhook.")
        function = pkgutil.resolve_name(self.function if is_full_name else f"{PACKAGE}.{self.function}")
        module, path = inspect.getmodule(function), function.__qualname__.split(".")
        tree = ast.parse(inspect.getsource(module))
        old = ast.unparse(ast.parse(self.old, mode="eval"))
        nodes = ast.walk(dict(_functions(tree))[".".join(path)])
        read = (n for n in nodes if isinstance(n, ast.expr) and not isinstance(getattr(n, "ctx", None), ast.Store))
        found = next((node for node in read if ast.unparse(node) == old), None)
        if found is None:
            raise LookupError(f"{self.function} no longer has `{self.old}`. Update {CATALOGUE.name}.")
        new = ast.parse(self.new, mode="eval").body
        found.__class__, found.__dict__ = new.__class__, vars(ast.copy_location(new, found))
        original, code = function.__code__, compile(tree, module.__file__, "exec")
        for part in path:
            code = next(c for c in code.co_consts if isinstance(c, CodeType) and c.co_name == part)
        function.__code__ = code
        manifests.cache_clear()
        try:
            yield
        finally:
            function.__code__ = original
            manifests.cache_clear()


def catalogue() -> list[Mutation]:
    return [Mutation(**entry) for entry in yaml.safe_load(CATALOGUE.read_text())]


def _functions(tree: ast.Module | ast.ClassDef, prefix: str = "") -> Iterator[tuple[str, ast.FunctionDef]]:
    for node in tree.body:
        if isinstance(node, ast.ClassDef):
            yield from _functions(node, f"{node.name}.")
        elif isinstance(node, ast.FunctionDef) and not node.decorator_list:
            yield prefix + node.name, node


def _variants(node: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Yield expressions and their replacements: a dropped condition, a changed comparison, or a halved time."""
    if isinstance(node, ast.BoolOp):
        for dropped in node.values:
            rest = [value for value in node.values if value is not dropped]
            yield node, ast.BoolOp(node.op, rest) if len(rest) > 1 else rest[0]
    elif isinstance(node, ast.If | ast.IfExp):
        yield node.test, ast.Constant(False)
    elif isinstance(node, ast.comprehension):
        yield from ((condition, ast.Constant(True)) for condition in node.ifs)
    elif isinstance(node, ast.Attribute) and ast.unparse(node.value) == "timings":
        yield node, ast.BinOp(node, ast.Div(), ast.Constant(2))
    elif isinstance(node, ast.Compare) and type(node.ops[0]) in _SHIFTED and "now" not in ast.unparse(node):
        changed = copy.deepcopy(node)
        changed.ops[0] = _SHIFTED[type(node.ops[0])]()
        yield node, changed


def all_mutations() -> list[Mutation]:
    found = {}
    for name in MODULES:
        for path, function in _functions(ast.parse(inspect.getsource(importlib.import_module(f"{PACKAGE}.{name}")))):
            variants = (pair for statement in function.body for node in ast.walk(statement) for pair in _variants(node))
            found |= dict.fromkeys(Mutation(f"{name}.{path}", *map(ast.unparse, pair)) for pair in variants)
    return list(found)


def first_failure(mutation: Mutation) -> str:
    """Return the first history that fails with a mutation, and the rule that it breaks, or "" if none does."""
    with mutation.applied():
        for seed in dict.fromkeys((mutation.seed, *range(HISTORIES))):
            if violations := Run(generate(seed)).play().violations:
                return f"history {seed} breaks {next(iter(violations))}"
    return ""


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.rings.faults.mutations", description=__doc__)
    parser.add_argument("numbers", nargs="*", type=int, help="run only these entries of the catalogue")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument("--generate", type=int, metavar="N", help="print this many new entries")
    arguments, entries = parser.parse_args(), catalogue()
    prepare_process()
    if arguments.generate:
        known = {(entry.function, entry.old, entry.new) for entry in entries}
        unused = [m for m in all_mutations() if (m.function, m.old, m.new) not in known]
        drawn = Random(len(entries)).sample(unused, arguments.generate)
        print(yaml.safe_dump([{k: v for k, v in asdict(m).items() if v} for m in drawn], sort_keys=False, width=116))
        return 0
    numbers, caught, unexplained = arguments.numbers or range(len(entries)), 0, 0
    with multiprocessing.get_context("fork").Pool(arguments.jobs) as pool:
        for number, failure in zip(numbers, pool.imap(first_failure, [entries[n] for n in numbers]), strict=True):
            entry = entries[number]
            caught, unexplained = caught + bool(failure), unexplained + (not failure and not entry.survives)
            result = failure or (f"survives: {entry.survives}" if entry.survives else "SURVIVES WITHOUT A REASON")
            print(f"{number:3}  {entry.function}: `{entry.old}` -> `{entry.new}`\n     {result}", flush=True)
    print(f"{caught} of {len(numbers)} mutations were caught, each by its own history or one of {HISTORIES}.")
    return int(unexplained > 0 or 4 * caught < 3 * len(numbers))


if __name__ == "__main__":
    sys.exit(main())
