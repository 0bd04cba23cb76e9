"""Examine installations, rings, pods and certificates, and explain injections."""
