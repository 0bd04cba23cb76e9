# Recorded results that have changed. Add one only if the earlier result was wrong.
#
#   difference   the line that the test reports; * stands for any text
#   corrects     the wrong result of that release
#   says         texts that the command must now print on standard error
- difference: "0.2.0-dev1: image * (a template for Supervisor 1.6*): its Supervisor: 2 -> 1.6"
  corrects: >-
    Supervisor 2 joins the lines around a tag with ~, so the service got a configuration without its password.
  says: ["config/redis.config:2"]
- difference: "0.2.0-dev1: image * (a template for Supervisor 1.6, without a network): the exit code: 0 -> 2"
  corrects: >-
    The same wrong configuration. Supervisor 1.6 cannot be downloaded, so the user has to decide.
  says: ["config/redis.config:2", "Supervisor 1.6 is not available", "--supervisor 2"]
- difference: "0.2.0-dev1: image * (a package of 2024): its Supervisor: 2 -> 1.6"
  corrects: >-
    Templates that are older than Supervisor 2 were rendered by it, also where it differs in a way that no rule detects.
    The following release gives such packages 1.6, so only one of the two can be kept. Existing tags keep theirs.
  says: ["older than Habitat 2"]
