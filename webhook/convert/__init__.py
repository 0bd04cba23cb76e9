"""Convert the archived operator's Habitat objects to plain workloads with annotations."""

from webhook.convert.conversion import Conversion, convert
from webhook.convert.fields import FIELDS, Fate, Field, ReportRow
from webhook.convert.operator import GROUP, KIND, foreign, lost_selectors, owner

__all__ = [
    "FIELDS",
    "GROUP",
    "KIND",
    "Conversion",
    "Fate",
    "Field",
    "ReportRow",
    "convert",
    "foreign",
    "lost_selectors",
    "owner",
]
