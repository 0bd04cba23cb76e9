"""Convert the archived operator's Habitat objects to plain workloads with annotations."""

from webhook.convert.conversion import Conversion, convert
from webhook.convert.fields import FIELDS

__all__ = ["FIELDS", "Conversion", "convert"]
