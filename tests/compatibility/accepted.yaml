# Differences from the last release by which users gain. Empty the lists when you record a release.
#
#   difference     the line that the test reports; * stands for any text
#   upgrade-note   a quotation from CHANGELOG.md, which tells users about it
facts:
  - difference: "code NextPodDiffers: exists"
    upgrade-note: Only its `doctor` lists the workloads that need a change.
  - difference: "code RefusedAfterUpgrade: exists"
    upgrade-note: Only its `doctor` lists the workloads that need a change.
behavior: []
manifests:
  - difference: "new core/elasticsearch/6.7.0 --topology=leader*: is refused"
    upgrade-note: give a leader group of Elasticsearch `--ready-command`
