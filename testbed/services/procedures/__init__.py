"""Follow the manual's procedures for data, keys, and passwords, with the commands of their pages."""
