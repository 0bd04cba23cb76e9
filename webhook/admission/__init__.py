"""Review pods and workloads for the API server, and cache the namespaces that they are in."""
