"""Record what the manual of the last release shows, so that tests/compatibility can check that it still works.

- `facts` describes names and defaults as a set of sentences. For the command line, it runs `probe` with a source tree
  on the path, and with the commands and servers of `scenarios`.
- `documented` collects the manual's commands, Helm values, and example files. `behavior` runs them with any source
  tree, through `driver`, in each of the `situations`. `results` describes the images and manifests that come out.
- `empty_namespace` has what `new` prints for each plan and shape.
- `sample_pods` and `workloads` make a release's samples for tests/stored.

`make record-release` runs `__main__`, which replaces the record.
"""

from testbed import ROOT

RECORD = ROOT / "tests" / "compatibility" / "record"
