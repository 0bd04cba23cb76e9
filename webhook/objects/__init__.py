"""Read pods, workloads, namespaces and label selectors."""
