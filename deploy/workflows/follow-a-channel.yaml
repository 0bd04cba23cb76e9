# Opens a pull request when a Builder channel has releases that the manifests do not use. Copy this file to .github/workflows/,
# and change MANIFESTS. https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/releases.md#follow-a-builder-channel explains it.
name: follow-a-channel

on:
  schedule:
    - cron: "17 * * * *" # once an hour
  workflow_dispatch:

permissions: {}

concurrency:
  group: follow-a-channel
  cancel-in-progress: false

env:
  MANIFESTS: manifests
  BRANCH: follow-a-channel

jobs:
  update:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write # push the branch
      pull-requests: write # open the pull request
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: "3.14"
      - name: Install habitat-webhook
        run: pipx install --python python3.14 git+https://github.com/habitat-webhook/habitat-webhook@v0.12.0
      # An error, such as a package that Builder does not have, does not stop the updates of the other packages.
      - name: Update the tags
        id: update
        continue-on-error: true
        shell: bash # ends the pipe with the status of habitat-webhook
        env:
          HAB_AUTH_TOKEN: ${{ secrets.HAB_AUTH_TOKEN }} # for private packages, and those that require a license key
        run: habitat-webhook outdated "$MANIFESTS" --recursive --write | tee "$RUNNER_TEMP/report"
      - name: Open a pull request, or update the open one
        env:
          GH_TOKEN: ${{ github.token }}
          OUTCOME: ${{ steps.update.outcome }}
        run: |
          requests=$(gh pr list --head "$BRANCH" --state all --json state --jq '.[].state')
          if git diff --quiet; then
            # Nothing is outdated any more, so the release was demoted. After an error, that is not certain.
            case $OUTCOME,$requests in success,*OPEN*) gh pr close "$BRANCH" --delete-branch ;; esac
            exit 0
          fi
          gh auth setup-git
          # An open pull request is also updated when the lines around its tags change, because it would conflict.
          case $requests in *OPEN*) context=3 ;; *) context=0 ;; esac
          changes() { git diff --unified="$context" "$@" | git patch-id; }
          if [ -n "$requests" ] && git fetch --quiet --depth=2 origin "$BRANCH" &&
            [ "$(changes FETCH_HEAD^ FETCH_HEAD)" = "$(changes)" ]; then
            exit 0 # the pull request has these changes; if it was closed, it stays closed
          fi
          git switch --quiet --create "$BRANCH"
          git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' \
            commit --quiet --all --message 'Follow the Builder channels'
          git push --quiet --force origin "$BRANCH"
          case $requests in
            *OPEN*) gh pr edit "$BRANCH" --body-file "$RUNNER_TEMP/report" ;;
            *) gh pr create --head "$BRANCH" --title 'Follow the Builder channels' --body-file "$RUNNER_TEMP/report" ;;
          esac
      - name: Report errors
        if: steps.update.outcome == 'failure'
        run: |
          cat "$RUNNER_TEMP/report"
          exit 1
