"""Prepare a release. CONTRIBUTING.md describes the procedure.

`version` copies the version and the repository from webhook/__init__.py into other files, and checks that they agree.
`artifacts` writes the files that a release publishes, including the text from `notes`. The release workflow runs this
package without a virtual environment, so it may import only the standard library and modules that do the same.
"""
