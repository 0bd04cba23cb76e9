"""Write the manual's table of known packages from the files in webhook/common/plans."""

import re

from webhook.cli.output.formats import markdown_table
from webhook.common.plans.catalog import PLANS

_TABLE = re.compile(r"(?<=<!-- Generated from webhook/common/plans by `make docs`. -->\n\n)(?:\|.*\n)+")


def with_table(page: str) -> str:
    """Return a page with the current table. Raises ValueError if it has no place for one."""
    rows = [
        (plan.manual.title or f"`{plan.origin}/{plan.names[0]}`", plan.manual.one_pod, plan.manual.several_pods)
        for plan in PLANS
        if plan.manual
    ]
    text, count = _TABLE.subn(lambda _: "\n".join(markdown_table(("package", "one pod", "several pods"), rows)), page)
    if not count:
        raise ValueError(
            "the table of known packages lacks its comment: restore it, or change tools/docs/plans_table.py"
        )
    return text
