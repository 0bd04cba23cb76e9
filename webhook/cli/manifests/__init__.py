"""The work that commands do on manifest files.

`inject`, `uninject`, and `convert` share `pipeline`, which reads documents, passes each to a function, and prints the
result. That function comes from `templates` for `inject` and `uninject`, and from `conversion` for `convert`. `flux`
protects the injected scripts from Flux, and `strictness` judges the warnings. For `outdated`, `image_tags` compares
images, and `tag_updates` writes the new ones. `metadata` validates metadata and finds Namespaces. Parsing and writing
YAML is the job of `webhook.common.manifests`.
"""
