"""Tests of testbed/services that need no cluster."""
