"""Declare every finding, Event reason, and warning about a workload or a policy. This package detects nothing.

Each declaration is a `FindingKind` (see `model`): a code, a severity, a meaning, and advice. `make docs` generates
the reference pages from them.

| declared in         | detected in                                  | shown by                              |
|---------------------|----------------------------------------------|---------------------------------------|
| `apply_warnings`    | admission/warnings.py, edits.py, storage.py  | `kubectl apply`, `inject`, `explain`  |
| `pod_warnings`      | inject/, admission/policy/                   | the same, and `policy check`          |
| `pod_causes`        | diagnosis/status/causes.py, log_patterns.py  | `status`, `doctor`, the dashboard     |
| `ring_codes`        | diagnosis/status/, rings/reporting/          | the same, and the controller's Events |
| `doctor_codes`      | diagnosis/doctor/examine.py, explain/        | `doctor`, `explain`                   |
| `certificate_codes` | diagnosis/certificates.py                    | `certs status`, `check`               |
| `check_codes`       | diagnosis/check/checks.py, preinstall.py     | `check`                               |
| `event_reasons`     | the code that does what the Event reports    | `kubectl describe`                    |

`writes` connects the Events about refused writes of the controller with the finding that `status` makes of them.

No other module spells a code. To find a detector, search for the member, such as `RingCode.NOT_SERVING`.
"""
