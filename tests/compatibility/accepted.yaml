# Differences from the last release by which users gain. Empty the lists when you record a release.
#
#   difference     the line that the test reports; * stands for any text
#   upgrade-note   a quotation from CHANGELOG.md or docs/upgrade-uninstall.md, which tells users about it
facts:
  - difference: "command habitat-webhook controller: --short-lease *"
    upgrade-note: Remove the flag. Its times are now the defaults.
  - difference: "command habitat-webhook controller: --lease-* defaults to *"
    upgrade-note: are now 10, 7, and 1 seconds
  - difference: "code RefusedAfterUpgrade: exists"
    upgrade-note: The finding `RefusedAfterUpgrade`
behavior: []
manifests: []
