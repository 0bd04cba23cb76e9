"""Bring a new member the results of `hab config apply` and `hab file upload`, before gossip does."""
