"""Convert the archived operator's Habitat objects to plain workloads with annotations.

`fields.py` declares every field of a Habitat object. `parser.py` reads an object according to these declarations, and
`conversion.py` builds the workload and the report.

Design decisions:

- `convert` writes new documents, without comments. The new kind has other fields, so the comments would mislead.
- A Habitat without `count` becomes 0 replicas. The operator read it that way.
"""

from webhook.cli.convert.conversion import Conversion, convert
from webhook.cli.convert.fields import FIELDS

__all__ = ["FIELDS", "Conversion", "convert"]
