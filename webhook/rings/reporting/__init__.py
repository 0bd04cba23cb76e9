"""Summarize the state of a ring, and detect the conditions that both the controller and `status` report.

After a round, `health` (with `health_nodes`) and `service_state` summarize it. The controller stores these summaries on
the ring's Service, where `status` reads them. `health_findings`, `age`, and `node_findings` turn them into findings.
`outages` detects NotServing from the pods alone, and `config_findings` the problems of their ConfigMaps and Secrets.
"""
