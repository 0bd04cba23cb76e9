"""Tell each team about its groups, by the Events of `feature` and the series of `group_metrics`."""
