"""Find the conditions of a module, and change the code of its loaded functions."""

import ast
import copy
import gc
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any


@dataclass(frozen=True, eq=False)
class Condition:
    """A condition is dropped by putting `replacement` in the place of `target`."""

    name: str
    """Such as "keeps_data: and not group.stateless". A branch has two conditions, `always` and `never`."""
    expression: ast.expr
    target: ast.expr
    replacement: ast.expr
    neutral: bool | None
    """While the expression has this truth value, dropping it changes nothing."""


def conditions(tree: ast.Module) -> list[Condition]:
    """Return each operand of `and` and `or`, each filter of a comprehension, and both outcomes of each branch."""
    found, seen = [], Counter[str]()
    for function, node in _nodes(tree):
        for word, expression, *rest in _drops(node):
            name = f"{function}: {word} {ast.unparse(expression)}"
            seen[name] += 1
            found.append(Condition(name if seen[name] == 1 else f"{name} ({seen[name]})", expression, *rest))
    return found


def _nodes(tree: ast.Module | ast.ClassDef, prefix: str = "") -> Iterator[tuple[str, ast.AST]]:
    for statement in tree.body:
        if isinstance(statement, ast.ClassDef):
            yield from _nodes(statement, f"{prefix}{statement.name}.")
        elif isinstance(statement, ast.FunctionDef):
            yield from ((prefix + statement.name, node) for node in ast.walk(statement))


def _drops(node: ast.AST) -> Iterator[tuple[str, ast.expr, ast.expr, ast.expr, bool | None]]:
    if isinstance(node, ast.BoolOp):
        is_and = isinstance(node.op, ast.And)
        for operand in node.values:
            rest = [value for value in node.values if value is not operand]
            replacement = ast.BoolOp(node.op, rest) if len(rest) > 1 else rest[0]
            neutral = None if operand is node.values[-1] else is_and  # The last one can be a default, as in `x or 0`.
            yield "and" if is_and else "or", operand, node, replacement, neutral
    elif isinstance(node, ast.If | ast.IfExp):
        yield "always", node.test, node.test, ast.Constant(True), True
        yield "never", node.test, node.test, ast.Constant(False), False
    elif isinstance(node, ast.comprehension):
        yield from (("if", test, test, ast.Constant(True), True) for test in node.ifs)


class LoadedModule:
    """A module that has been imported, whose functions can get other code."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._tree = ast.parse(path.read_text())
        self.conditions = conditions(self._tree)
        gc.unfreeze()  # Otherwise, the functions that tests/conftest.py has frozen are not listed.
        functions = (found for found in gc.get_objects() if type(found) is FunctionType)
        self._functions = [function for function in functions if function.__code__.co_filename == str(path)]

    def trace(self, on_effect: Callable[[Condition], None]) -> None:
        """Make the functions report each condition whose absence could have changed a result."""

        def traced(index: int, value: Any) -> Any:
            if bool(value) is not self.conditions[index].neutral:
                on_effect(self.conditions[index])
            return value

        tree = copy.deepcopy(self._tree)
        for index, condition in enumerate(conditions(tree)):
            arguments = [ast.Constant(index), copy.copy(condition.expression)]
            _replace(condition.expression, ast.Call(ast.Name("_traced", ast.Load()), arguments, []))
        for function in self._functions:
            function.__globals__["_traced"] = traced
        self._load(tree)

    def drop(self, condition: Condition) -> None:
        """Remove a condition from the functions. This cannot be undone, so call it in a child process."""
        _replace(condition.target, condition.replacement)
        self._load(self._tree)

    def _load(self, tree: ast.Module) -> None:
        module = compile(ast.fix_missing_locations(tree), self.path, "exec", dont_inherit=True)
        codes = {(code.co_qualname, code.co_firstlineno): code for code in _codes(module)}
        for function in self._functions:
            if "<locals>" not in function.__code__.co_qualname:
                function.__code__ = codes[function.__code__.co_qualname, function.__code__.co_firstlineno]


def _replace(node: ast.expr, replacement: ast.expr) -> None:
    node.__class__, node.__dict__ = replacement.__class__, vars(ast.copy_location(replacement, node))


def _codes(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _codes(constant)
