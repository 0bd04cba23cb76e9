"""Read quantities such as 512Mi, without the `kubernetes` package, which the engine must not import."""

import re

_FACTORS = {"": 1.0, "n": 1e-9, "u": 1e-6, "m": 1e-3}
_FACTORS |= {letter: 1000.0**power for power, letter in enumerate("kMGTPE", 1)}
_FACTORS |= {f"{letter}i": 1024.0**power for power, letter in enumerate("KMGTPE", 1)}
_QUANTITY = re.compile(r"\+?((?:\d{1,30}+\.?\d{0,30}|\.\d{1,30})(?:[eE][+-]?\d{1,2})?)([A-Za-z]{0,2})", re.ASCII)
_MAXIMUM = 2.0**63


def parse_quantity(value: object) -> float:
    """Return the number that a quantity stands for, or 0 if it is absent or invalid.

    The syntax and the maximum are those of kubernetes/apimachinery, pkg/api/resource/quantity.go.
    """
    match = _QUANTITY.fullmatch(str(value))
    return min(float(match[1]) * _FACTORS.get(match[2], 0), _MAXIMUM) if match else 0.0
