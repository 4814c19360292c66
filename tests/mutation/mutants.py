"""Draw a sample of Cosmic Ray's mutations: the same number from each area, and at most one for each place in a file."""

import ast
import itertools
import random
from pathlib import Path
from typing import NamedTuple

from cosmic_ray.ast import ast_nodes, get_ast_from_path
from cosmic_ray.mutating import mutate_code
from cosmic_ray.plugins import get_operator

from .areas import AREAS

# Cosmic Ray would also try every other operator in place of each one. Most of those raise a TypeError, which any
# test notices, or change nothing, like `is` for `==`. So a comparison is negated or its boundary moves, and arithmetic
# is reversed.
_COMPARISONS = "Eq_NotEq NotEq_Eq Is_IsNot IsNot_Is Lt_LtE Lt_GtE LtE_Lt LtE_Gt Gt_GtE Gt_LtE GtE_Gt GtE_Lt"
_ARITHMETIC = "Add_Sub Sub_Add Mul_Div FloorDiv_Mul Mod_Mul BitOr_BitAnd BitAnd_BitOr LShift_RShift RShift_LShift"
_OTHERS = """AddNot ReplaceUnaryOperator_Delete_Not ReplaceAndWithOr ReplaceOrWithAnd ReplaceTrueWithFalse
    ReplaceFalseWithTrue ReplaceBreakWithContinue ReplaceContinueWithBreak ZeroIterationForLoop NumberReplacer
    ExceptionReplacer"""
_OPERATORS = [
    *(f"core/ReplaceComparisonOperator_{pair}" for pair in _COMPARISONS.split()),
    *(f"core/ReplaceBinaryOperator_{pair}" for pair in _ARITHMETIC.split()),
    *(f"core/{name}" for name in _OTHERS.split()),
]

Position = tuple[int, int]  # line and column


class Mutant(NamedTuple):
    area: str
    path: Path
    line: int
    operator: str
    occurrence: int


def draw_mutants(count: int, seed: int) -> list[Mutant]:
    generator = random.Random(seed)
    samples = []
    for name, area in AREAS.items():
        places = [place for path in area.list_files() for place in _list_places(name, path)]
        generator.shuffle(places)
        samples.append([generator.choice(place) for place in places])
    in_turn = itertools.chain.from_iterable(itertools.zip_longest(*samples))
    valid = (mutant for mutant in in_turn if mutant and _is_valid_python(mutant))
    return list(itertools.islice(valid, count))


def _is_valid_python(mutant: Mutant) -> bool:
    """Cosmic Ray writes `if not name := …`, which any test would notice."""
    try:
        ast.parse(mutate_code(mutant.path.read_text(), get_operator(mutant.operator)(), mutant.occurrence))
    except SyntaxError:
        return False
    return True


def _list_places(area: str, path: Path) -> list[list[Mutant]]:
    """Return the mutants of a file, grouped by the place that they change."""
    nodes = list(ast_nodes(get_ast_from_path(path)))
    types = _find_types(path)
    places: dict[Position, list[Mutant]] = {}
    for name in _OPERATORS:
        operator = get_operator(name)()
        positions = [(node, start) for node in nodes for start, _ in operator.mutation_positions(node)]
        for occurrence, (node, start) in enumerate(positions):
            # Cosmic Ray takes the * before keyword-only parameters for a multiplication.
            is_marker = node.type == "operator" and node.parent.type == "parameters"
            if not is_marker and not any(first <= start < last for first, last in types):
                places.setdefault(start, []).append(Mutant(area, path, start[0], name, occurrence))
    return list(places.values())


def _find_types(path: Path) -> list[tuple[Position, Position]]:
    """Return the spans of the annotations and the `if TYPE_CHECKING` blocks, which never run."""
    nodes = []
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
            nodes.append(node)
        nodes += filter(None, [getattr(node, "annotation", None), getattr(node, "returns", None)])
    return [((node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset)) for node in nodes]
