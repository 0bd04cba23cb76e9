"""Test the ways to install the product: for some namespaces, with only the core, and with Argo CD or Helm 4."""
