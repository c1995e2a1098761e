name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    # The runner is root on Debian 12 with micromamba and gh, and is logged in to the registries.
    runs-on: [self-hosted, linux, release]
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: tools/release --tag "$GITHUB_REF_NAME" --until version
      - run: .ci/run
      # The images and the chart are pushed only if the repository's variables name their registries.
      - run: >-
          tools/release --tag "$GITHUB_REF_NAME" --github "$GITHUB_REPOSITORY"
          --registry "$IMAGE_REGISTRY" --chart-registry "$CHART_REGISTRY"
        env:
          GH_TOKEN: ${{ github.token }}
          IMAGE_REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          CHART_REGISTRY: ${{ vars.CHART_REGISTRY }}
