# Tests and builds a version tag, and then publishes the images, the chart and a GitHub release.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+*']

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  # Runs the code of dependencies, so it has no permission to publish.
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm run release -- --tag "$GITHUB_REF_NAME" --image "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - name: Build the images, and check that they report the executable's version
        run: |
          for target in synod etcd; do
            docker build --file packaging/Containerfile --target "$target" --tag "$target" \
              --build-arg "SYNOD_COMMIT=$(git rev-parse --short=12 HEAD)" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
            docker run --rm --entrypoint synod "$target" version | diff - <("dist/release/synod-${GITHUB_REF_NAME#v}-linux-x64/synod" version)
          done
          docker save --output dist/images.tar synod etcd
          rm -r dist/release/*/
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: dist
          if-no-files-found: error

  publish:
    needs: [test, build]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
        working-directory: release
      - name: Push the images and the chart
        run: |
          name=ghcr.io/${GITHUB_REPOSITORY,,} version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker load --input images.tar
          docker tag synod "$name:$version"
          docker push "$name:$version"
          # kubeadm appends /etcd to its imageRepository.
          docker tag etcd "$name/etcd:$version"
          docker push "$name/etcd:$version"
          helm push "release/synod-chart-$version.tgz" "oci://$name/charts"
      # Comes last, so that a release never refers to a missing image.
      - name: Create the release
        env:
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" release/* --verify-tag --prerelease="$IS_PRERELEASE" \
            --title "Synod ${GITHUB_REF_NAME#v}" --notes "Read the [changelog]($changelog) before you upgrade."
