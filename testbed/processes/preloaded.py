"""Do the work that every role would repeat after its imports. The fork server of `forked.py` imports this last."""

import gc

from webhook.common.runtime.build import commit

commit()  # It runs git, and caches the result.
gc.freeze()  # Otherwise, the first full collection in each fork copies all pages.
