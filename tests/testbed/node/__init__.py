"""Tests of testbed/node that need no root."""
