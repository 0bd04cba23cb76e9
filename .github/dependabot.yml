# Dependabot does not read our lock files of Python packages: `make lock UPGRADE=1` updates those.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      actions: { patterns: ["*"] }

  - package-ecosystem: gomod
    directory: /testbed/controlplane/modules/helm
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
    allow:
      - { dependency-name: helm.sh/helm/v4, dependency-type: all } # Go marks a tool as indirect.
