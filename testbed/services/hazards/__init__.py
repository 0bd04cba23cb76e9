"""Test that slow copies, slow pods, and evictions lose no data, and that the tools report them."""
