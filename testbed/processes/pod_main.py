"""Run `habitat-webhook` as in a pod, for `inpod.py`. It imports nothing else, because benchmarks measure its memory.

The first argument is the folder of the ServiceAccount.
"""

import sys
from pathlib import Path

from webhook.cli.main import main
from webhook.common.kube import service_account

if __name__ == "__main__":
    service_account.SERVICE_ACCOUNT_FOLDER = Path(sys.argv.pop(1))
    main()
