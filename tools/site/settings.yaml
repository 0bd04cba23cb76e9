# The settings of Zensical (https://zensical.org/docs/setup/basics/). build.py adds the navigation and the version.
# The site loads nothing from another host. So it has no `repo_url`, which would ask GitHub for stars, no web font, and
# no Mermaid: diagrams are SVG files.
site_name: habitat-webhook
site_description: Run Chef Habitat services on Kubernetes as ordinary Deployments.

theme:
  font: false
  features: [content.code.copy, navigation.footer, navigation.path, navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: lucide/sun, name: Switch to the dark theme }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: lucide/moon, name: Switch to the light theme }

# Only what GitHub renders, too.
markdown_extensions:
  - tables
  - toc: { permalink: true }
  - pymdownx.highlight: { pygments_lang_class: true }
  - pymdownx.superfences
