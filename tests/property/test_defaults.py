"""No default from any source makes a pod fail (docs/reference/policy.md#who-wins)."""

from hypothesis import assume, given
from hypothesis import strategies as st

from tests.support.annotation_sets import BAD, GOOD, GROUPS
from tests.support.pod_parts import Shape
from tests.support.pods import Case, cases
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason

_VALUES: dict[str, set[str]] = {name: set(values) for name, values in GOOD.items()}
for _sets in GROUPS.values():
    for _set in _sets:
        for _name, _value in _set.items():
            _VALUES.setdefault(_name, set()).add(_value)
_VALUES |= {"container": {"logger", "nobody"}, "entrypoint": {"custom"}, "data-volume": {"data"}, "data-claim": {"d"}}
_VALUES |= {"service": {"web", "redis"}, "package": {"core/web", "core/redis"}, "license": {"accept"}}


@st.composite
def layers(draw: st.DrawFn) -> tuple[Layer, ...]:
    """Draw the defaults of a namespace, which may be invalid, and those of a policy, which are validated."""
    drawn = []
    for source, scope in (("namespace shop", "namespace"), ("policy rule a", "policy")):
        names = sorted(name for name in _VALUES if scope in BY_NAME[name].scope)
        chosen = draw(st.lists(st.sampled_from(names), max_size=6, unique=True))
        invalid = BAD if scope == "namespace" and draw(st.integers(0, 3)) == 0 else {}
        drawn.append(
            Layer(
                source,
                {name: draw(st.sampled_from(sorted({*_VALUES[name], *invalid.get(name, ())}))) for name in chosen},
            )
        )
    return tuple(drawn)


@given(cases(Shape()), layers())
def test_defaults_never_make_a_pod_fail_or_change_twice(case: Case, defaults: tuple[Layer, ...]) -> None:
    assume(not inject(case.pod).problems)
    context = InjectionContext(rules=Rules(defaults=defaults))
    outcome = inject(case.pod, context)
    assert not outcome.problems, outcome.message()
    again = inject(apply(case.pod, outcome.operations), context)
    assert (again.reason, again.operations) == (Reason.ALREADY_CURRENT, [])
