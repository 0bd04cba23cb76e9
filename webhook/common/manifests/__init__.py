"""Read and write manifests in YAML and JSON, and keep their comments and layout when they change.

`documents` reads files into `Document`s. It uses `encoding` for the bytes, `json_stream` for JSON, and `nodes`,
`events` and `scalars` to parse YAML as Kubernetes does. `syntax_hints` explains common syntax errors, and `repairs`
finds their lines.

`edit` changes only the affected lines of a document, `compare` matches old and new values, `write` formats new YAML,
and `verify` checks that the result reads back correctly. `output` joins the documents. `installation` renders the
manifests of `install`.

Files are read as `kubectl` does: in UTF-8 or UTF-16, and the last of duplicate keys wins. Values that are nested more
than 200 levels deep are refused, and so are aliases that expand to more than a million characters beyond the length of
the whole input. Documents are parsed one at a time, so time and memory grow linearly.
"""
