# Differences from the last release by which users gain. Empty the lists when you record a release.
#
#   difference     the line that the test reports; * stands for any text
#   upgrade-note   a quotation from CHANGELOG.md or docs/upgrade-uninstall.md, which tells users about it
facts:
  - difference: "command habitat-webhook controller: --short-lease *"
    upgrade-note: Remove the flag. Its times are now the defaults.
  - difference: "command habitat-webhook controller: --lease-* defaults to *"
    upgrade-note: are now 10, 7, and 1 seconds
behavior: []
manifests:
  - difference: '* annotations habitat.sh/gateway-auth: "managed" -> absent'
    upgrade-note: "`new` no longer prints `gateway-auth: managed`"
  - difference: '* annotations habitat.sh/config-update: "rollout" -> absent'
    upgrade-note: "`new` no longer prints `gateway-auth: managed`, `config-update: rollout`"
  - difference: '* annotations habitat.sh/shutdown-timeout: "8" -> absent'
    upgrade-note: or a `shutdown-timeout` for a `run` hook without `exec`
  - difference: '* metadata namespace: "shop" -> absent'
    upgrade-note: it names a namespace only with `--namespace`
