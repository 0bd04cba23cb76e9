"""Tell each team about its groups, by the Events of `outages` and the series of `group_metrics`."""
