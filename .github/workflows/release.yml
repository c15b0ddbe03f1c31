# Publishes a release for a tag such as v0.4.0, under this repository's own name:
# the images and the chart in ghcr.io, and the files of `make release` on the release's page.
# Everything is signed by Sigstore with this workflow's identity, so there is no key to keep.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  names:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
    steps:
      - uses: actions/checkout@v4
      - id: names
        name: Check that the tag is the project's version
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -q "^version = \"$version\"" pyproject.toml
          grep -qx "appVersion: $version" charts/stator/Chart.yaml
          echo "version=$version" >> "$GITHUB_OUTPUT"
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"

  # A compiled wheel is for one architecture. It is built in PyPA's manylinux image,
  # whose auditwheel settings refuse a wheel that needs more than glibc 2.28.
  files:
    needs: names
    strategy:
      matrix:
        architecture: [x86_64, aarch64]
        include:
          - {architecture: x86_64, runner: ubuntu-24.04}
          - {architecture: aarch64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    container: quay.io/pypa/manylinux_2_28_${{ matrix.architecture }}
    timeout-minutes: 45
    env:
      RUNBOOKS: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/docs/production/playbook.md
      IMAGE: ${{ needs.names.outputs.image }}
    steps:
      - uses: actions/checkout@v4
      - uses: azure/setup-helm@v4
      - run: make release
      - name: Install and use each wheel
        run: STATOR_RELEASE="$PWD/dist" .venv/bin/python -m pytest tests/distribution/test_release.py -k wheel
      # The other files are the same in both builds.
      - if: matrix.architecture != 'x86_64'
        run: find dist -type f ! -name '*-cp3*.whl' -delete
      - uses: actions/upload-artifact@v4
        with:
          name: files-${{ matrix.architecture }}
          path: dist/stator*

  # Each architecture's images are built on a runner of its own, because compiling under emulation takes hours.
  images:
    needs: [names, files]
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64}
          - {runner: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ${{ needs.names.outputs.image }}
      TAG: ${{ needs.names.outputs.version }}-${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: |
          source="org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          docker build --label "$source" --tag "$IMAGE:$TAG" .
          docker build --label "$source" --tag "$IMAGE-local:$TAG" --target dynamodb-local .
          docker run --rm "$IMAGE:$TAG" --version | grep compiled
          docker push "$IMAGE:$TAG"
          docker push "$IMAGE-local:$TAG"

  publish:
    needs: [names, files, images]
    runs-on: ubuntu-24.04
    permissions:
      contents: write # the release's page
      packages: write
      id-token: write # for Sigstore
    env:
      IMAGE: ${{ needs.names.outputs.image }}
      VERSION: ${{ needs.names.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: dist
          pattern: files-*
          merge-multiple: true
      - uses: sigstore/cosign-installer@v3
      - uses: azure/setup-helm@v4
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Join and sign the images
        run: |
          for name in "$IMAGE" "$IMAGE-local"; do
            docker buildx imagetools create --tag "$name:$VERSION" "$name:$VERSION-amd64" "$name:$VERSION-arm64"
            digest=$(docker buildx imagetools inspect "$name:$VERSION" --format '{{json .Manifest}}' | jq -r .digest)
            cosign sign --yes --recursive "$name@$digest"
            cosign attest --yes --type cyclonedx --predicate "dist/stator-$VERSION.cdx.json" "$name@$digest"
          done
      - name: Push and sign the chart
        shell: bash
        run: |
          helm push "dist/stator-$VERSION.tgz" "oci://$IMAGE/charts" 2>&1 | tee pushed
          cosign sign --yes "$IMAGE/charts/stator@$(awk '/^Digest:/ { print $2 }' pushed)"
      - name: Sign the checksums, and publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd dist && sha256sum stator* > SHA256SUMS)
          cosign sign-blob --yes --bundle dist/SHA256SUMS.sigstore.json dist/SHA256SUMS
          awk -v heading="## $VERSION" '/^## / { on = $0 == heading; next } on' CHANGELOG.md > notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Stator $VERSION" --notes-file notes.md dist/*
