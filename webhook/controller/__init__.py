"""Run `habitat-webhook controller`: its components and its leader election."""
