"""Check that a program which follows the manual of the last release keeps working. See CONTRIBUTING.md."""
