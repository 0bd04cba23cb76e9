"""Record each request or connection that has failed."""

from webhook.admission.server.errors import JSON, ErrorKind, RequestError
from webhook.admission.server.metrics import ServeMetrics
from webhook.common.runtime.http.errors import ErrorReporter, Failure, HttpError
from webhook.common.runtime.log import Log


class ErrorRecorder(ErrorReporter):
    """Writes errors to the metrics and the log."""

    def __init__(self, metrics: ServeMetrics, log: Log) -> None:
        self._metrics = metrics
        self._log = log

    def count(self, kind: ErrorKind) -> None:
        self._metrics.errors[kind].inc()

    def record(self, error: RequestError, client: str | None) -> None:
        """Count and log a request that failed."""
        self.count(error.kind)
        level = "error" if error.status >= 500 else "warning"
        self._log(level, str(error), status=error.status, client=client, **error.log_fields)

    def refused(self, error: HttpError, client: str) -> tuple[str, bytes]:
        refusal = RequestError(ErrorKind[error.failure.name], str(error), error.status)
        self.record(refusal, client)
        return JSON, refusal.body()

    def failed(self, failure: Failure, message: str, client: str) -> None:
        self.count(ErrorKind[failure.name])
        self._log("warning", message, client=client)

    def evicted(self) -> None:
        self.count(ErrorKind.OVERLOADED)
