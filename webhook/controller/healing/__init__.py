"""Track splits and the health of each ring. `webhook.rings.healing` plans the messages that repair a ring."""
