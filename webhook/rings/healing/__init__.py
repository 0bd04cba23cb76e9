"""Plan the messages that keep a ring whole: joins of its live members, and departures of those that have ended."""
