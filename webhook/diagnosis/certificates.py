"""Examine the certificates of an installation: the CA, the webhook's certificate, and the caBundles that trust it."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import click
from cryptography import x509

from certs import authorities as cas
from certs import bundle, leaf, rotation
from certs.authorities import Authorities
from certs.authority import CertificateError
from certs.leaf import Leaf
from certs.rotation import CaState
from certs.stores import SecretContent, SecretStore
from webhook.common.findings.certificate_codes import CertificateCode
from webhook.common.findings.model import Finding
from webhook.common.kube.client import Client
from webhook.common.kube.webhook_configurations import Configuration, list_configurations
from webhook.common.text import escape_controls
from webhook.diagnosis.formatting import count_summary, finding_json, finding_lines, format_timestamp, has_errors
from webhook.diagnosis.queries import server_time

VERSION = 1


_RENEWAL_GRACE = timedelta(hours=1)
"""How late a renewal may be before it is reported as overdue."""

_FINGERPRINT_LENGTH = 16


@dataclass(frozen=True, slots=True)
class ObservedCertificates:
    """The state that was read from the cluster.

    `authority` and `serving` are the contents of the two Secrets, or None if a Secret is missing. `ca_secret` and
    `tls_secret` are their names, as "namespace/name".
    """

    now: datetime
    authority: SecretContent | None
    serving: SecretContent | None
    configurations: Sequence[Configuration]
    ca_secret: str
    tls_secret: str


@dataclass(frozen=True, slots=True)
class EntryStatus:
    """The state of the caBundle in one entry of a webhook configuration."""

    configuration: Configuration
    entry: str
    verifies: bool
    """Whether the caBundle accepts the webhook's certificate."""

    is_current: bool | None
    """Whether the caBundle has exactly the CAs that the controller publishes, or None if they are unknown."""


@dataclass(frozen=True, slots=True)
class CertificateReport:
    """The decoded certificates and their findings. `authorities` and `leaf` are None if missing or damaged."""

    observed: ObservedCertificates
    authorities: Authorities | None
    leaf: Leaf | None
    entries: Sequence[EntryStatus]
    findings: Sequence[Finding]

    @property
    def healthy(self) -> bool:
        """Whether none of the findings is an error."""
        return not has_errors(self.findings)


def examine_certificates(client: Client, namespace: str, ca_secret: str, tls_secret: str) -> CertificateReport:
    """Read both Secrets and the webhook configurations, and examine them. Raises ApiError."""
    authority = SecretStore(client, namespace, ca_secret, "Opaque").read()
    serving = SecretStore(client, namespace, tls_secret, "kubernetes.io/tls").read()
    configurations = list_configurations(client)
    observed = ObservedCertificates(
        server_time(client), authority, serving, configurations, f"{namespace}/{ca_secret}", f"{namespace}/{tls_secret}"
    )
    return build_certificate_report(observed)


def build_certificate_report(observed: ObservedCertificates) -> CertificateReport:
    """Examine what was read from the cluster. This function does no I/O."""
    findings: list[Finding] = []
    if not observed.configurations and observed.serving and not observed.serving.ours:
        findings.append(Finding(CertificateCode.NOTHING_MANAGED, "another program, such as cert-manager, manages them"))
        return CertificateReport(
            observed, None, _examine_foreign_leaf(observed, observed.serving, findings), (), tuple(findings)
        )
    authorities = _examine_authorities(observed, findings)
    serving = _examine_leaf(observed, authorities, findings)
    entries = list(_examine_entries(observed, authorities, serving))
    findings += _bundle_findings(entries, serving)
    namespace = observed.ca_secret.partition("/")[0]
    with_namespace = tuple(replace(f, advice=f.advice.replace("NAMESPACE", namespace)) for f in findings)
    return CertificateReport(observed, authorities, serving, entries, with_namespace)


def _secret_finding(secret: str) -> Callable[..., Finding]:
    """Return a constructor for findings about the Secret "namespace/name"."""
    namespace, _, name = secret.partition("/")
    return partial(Finding, subject=f"Secret/{name}", namespace=namespace)


def _examine_foreign_leaf(
    observed: ObservedCertificates, stored: SecretContent, findings: list[Finding]
) -> Leaf | None:
    """Decode a certificate that another program manages, and add its findings to the list."""
    finding = partial(_secret_finding(observed.tls_secret), advice="Renew it with the program that issued it.")
    damaged = partial(finding, CertificateCode.LEAF_DAMAGED)
    serving = _decode_secret(replace(stored, ours=True), leaf.decode, damaged("missing"), damaged, findings)
    if serving and observed.now >= serving.certificate.not_valid_after_utc:
        findings.append(finding(CertificateCode.LEAF_EXPIRED, "the certificate has expired"))
    return serving


def _decode_secret[T](
    stored: SecretContent | None,
    decode: Callable[[Mapping[str, bytes]], T],
    missing: Finding,
    damaged: Callable[[str], Finding],
    findings: list[Finding],
) -> T | None:
    """Decode what the controller stored in a Secret. If that is not possible, add a finding and return None."""
    if stored is None:
        findings.append(missing)
    elif not stored.ours:
        message = "habitat-webhook did not create it, and leaves it alone"
        findings.append(replace(missing, kind=CertificateCode.FOREIGN, message=message, advice=""))
    else:
        try:
            return decode(stored.data)
        except CertificateError as error:
            findings.append(damaged(str(error)))
    return None


def _examine_authorities(observed: ObservedCertificates, findings: list[Finding]) -> Authorities | None:
    """Decode the CAs, and add their findings to the list."""
    finding = _secret_finding(observed.ca_secret)
    missing = finding(CertificateCode.NO_CA, "the Secret is missing, so there is no CA")
    authorities = _decode_secret(
        observed.authority, cas.decode, missing, partial(finding, CertificateCode.CA_DAMAGED), findings
    )
    if authorities is None or observed.authority is None:
        return None
    state = rotation.state(authorities, observed.now)
    if state is CaState.EARLY:
        findings.append(finding(CertificateCode.CLOCK_BEHIND, "the CA is not valid yet"))
    elif state is CaState.EXPIRED:
        findings.append(finding(CertificateCode.CA_EXPIRED, "the CA has expired"))
    elif state is CaState.PUBLISHED:
        message = "the CA is being replaced; the next one signs when every caBundle has held it for a minute"
        findings.append(finding(CertificateCode.ROTATING, message))
    elif observed.now >= leaf.renewal_time(authorities.current.certificate) + _RENEWAL_GRACE:
        findings.append(finding(CertificateCode.CA_OVERDUE, "the controller should have published the next CA"))
    if observed.authority.requested:
        findings.append(finding(CertificateCode.ROTATION_REQUESTED, "a new CA was requested"))
    return authorities


def _examine_leaf(
    observed: ObservedCertificates, authorities: Authorities | None, findings: list[Finding]
) -> Leaf | None:
    """Decode the webhook's certificate, and add its findings to the list."""
    finding = _secret_finding(observed.tls_secret)
    missing = finding(CertificateCode.NO_LEAF, "the Secret is missing, so the webhook has no certificate")
    serving = _decode_secret(
        observed.serving, leaf.decode, missing, partial(finding, CertificateCode.LEAF_DAMAGED), findings
    )
    if serving is None or observed.serving is None:
        return None
    if observed.now >= serving.certificate.not_valid_after_utc:
        findings.append(finding(CertificateCode.LEAF_EXPIRED, "the certificate has expired"))
    elif observed.now < serving.certificate.not_valid_before_utc:
        findings.append(finding(CertificateCode.CLOCK_BEHIND, "the certificate is not valid yet"))
    elif observed.now >= leaf.renewal_time(serving.certificate) + _RENEWAL_GRACE:
        findings.append(finding(CertificateCode.LEAF_OVERDUE, "the controller should have renewed the certificate"))
    if authorities and signer(serving, authorities) == "unknown":
        findings.append(finding(CertificateCode.LEAF_UNKNOWN, "no current CA has signed the certificate"))
    if observed.serving.requested:
        findings.append(finding(CertificateCode.RENEWAL_REQUESTED, "a new certificate was requested"))
    return serving


def signer(serving: Leaf, authorities: Authorities) -> str:
    """Return which CA has signed the certificate: "current", "old" or "unknown"."""
    if bundle.find_issuer(serving.certificate, [authorities.current.certificate]):
        return "current"
    return "old" if bundle.find_issuer(serving.certificate, authorities.certificates) else "unknown"


def _examine_entries(
    observed: ObservedCertificates, authorities: Authorities | None, serving: Leaf | None
) -> Iterator[EntryStatus]:
    snapshot = rotation.Snapshot(observed.now, authorities, serving)
    current_bundle = rotation.desired_bundle(snapshot, authorities) if authorities else None
    for configuration in observed.configurations:
        for entry in configuration.entries:
            verifies = (
                serving is not None
                and bool(subject_names(serving))
                and bundle.verifies(serving.certificate, bundle.parse_if_valid(entry.bundle), observed.now)
            )
            yield EntryStatus(
                configuration, entry.name, verifies, None if current_bundle is None else entry.bundle == current_bundle
            )


def _bundle_findings(entries: Sequence[EntryStatus], serving: Leaf | None) -> Iterator[Finding]:
    if not entries:
        yield Finding(CertificateCode.NOTHING_MANAGED, "no webhook configuration has the label habitat.sh/ca-bundle")
    for entry in entries:
        configuration = f"{entry.configuration.kind}/{entry.configuration.name}"
        if serving and not entry.verifies:
            message = f"the caBundle of {entry.entry} does not accept the webhook's certificate, so calls fail"
            yield Finding(CertificateCode.NOT_TRUSTED, message, subject=configuration)
        elif entry.is_current is False:
            yield Finding(
                CertificateCode.BUNDLE_DIFFERS, f"the caBundle of {entry.entry} is out of date", subject=configuration
            )


def as_json(result: CertificateReport) -> dict[str, Any]:
    """Return the report as JSON values, without private keys."""
    authorities, serving, now = result.authorities, result.leaf, result.observed.now
    return {
        "version": VERSION,
        "time": format_timestamp(now),
        "ok": result.healthy,
        "state": rotation.state(authorities, now).value if authorities else None,
        "ca": _certificate_json(authorities.current.certificate, now) if authorities else None,
        "next": _certificate_json(authorities.next.certificate, now) if authorities and authorities.next else None,
        "old": [
            _certificate_json(old.certificate, now) | {"keptUntil": format_timestamp(old.until)}
            for old in authorities.old
        ]
        if authorities
        else [],
        "leaf": _certificate_json(serving.certificate, now)
        | {"names": subject_names(serving), "signer": signer(serving, authorities) if authorities else None}
        if serving
        else None,
        "entries": [
            {
                "kind": status.configuration.kind,
                "configuration": status.configuration.name,
                "entry": status.entry,
                "verifies": status.verifies,
                "complete": status.is_current,
            }
            for status in result.entries
        ],
        "findings": list(map(finding_json, result.findings)),
    }


def subject_names(serving: Leaf) -> list[str]:
    """Return the DNS names and IP addresses of the certificate."""
    try:
        extension = serving.certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except x509.ExtensionNotFound:
        return []
    return [str(name.value) for name in extension.value]


def _certificate_json(certificate: x509.Certificate, now: datetime) -> dict[str, Any]:
    return {
        "fingerprint": bundle.fingerprint(certificate),
        "notBefore": format_timestamp(certificate.not_valid_before_utc),
        "notAfter": format_timestamp(certificate.not_valid_after_utc),
        "renewedFrom": format_timestamp(leaf.renewal_time(certificate)),
        "secondsLeft": int(leaf.remaining_lifetime(certificate, now).total_seconds()),
    }


def as_text(result: CertificateReport) -> str:
    """Return the report as colored text."""
    authorities, serving, now = result.authorities, result.leaf, result.observed.now
    lines = []
    if authorities:
        lines.append(_certificate_line("CA", authorities.current.certificate, now, "signs"))
        if authorities.next:
            lines.append(
                _certificate_line("next CA", authorities.next.certificate, now, "published, does not sign yet")
            )
        lines += [
            _certificate_line("old CA", old.certificate, now, f"trusted until {_format_time(old.until)}")
            for old in authorities.old
        ]
    if serving:
        signed_by = f", signed by the {signer(serving, authorities)} CA" if authorities else ""
        details = escape_controls(f"for {', '.join(subject_names(serving)) or 'no name'}{signed_by}")
        lines.append(_certificate_line("certificate", serving.certificate, now, details))
    for status in result.entries:
        verdict = "trusted          " if status.verifies else click.style("NOT TRUSTED      ", fg="red")
        name = escape_controls(f"{status.configuration.kind}/{status.configuration.name} {status.entry}")
        lines.append(f"{'caBundle':<12} {verdict} {name}")
    lines.append("")
    for finding in result.findings:
        lines += finding_lines(finding)
    return "\n".join([*lines, count_summary(result.findings)])


def _certificate_line(title: str, certificate: x509.Certificate, now: datetime, details: str) -> str:
    remaining = leaf.remaining_lifetime(certificate, now)
    lifetime = (
        f"{remaining.days} days left"
        if remaining > timedelta(days=2)
        else f"{remaining.total_seconds() / 3600:.1f} hours left"
    )
    validity = lifetime if remaining > timedelta(0) else "EXPIRED"
    fingerprint = bundle.fingerprint(certificate)[:_FINGERPRINT_LENGTH]
    return (
        f"{title:<12} {validity:<17} until {_format_time(certificate.not_valid_after_utc)}, {details}  [{fingerprint}]"
    )


def _format_time(moment: datetime) -> str:
    return f"{moment.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
