"""Build our own image for tests, without access to a registry.

`base` packs this machine's Python into a base image, and `product` has tools/image build on it. `__main__` is
`make image-check`. `container` starts an image as a pod would.

`with_buildah` is `make test-dockerfile`. It gives the Dockerfile to a real builder, on a base image from `debian`.
"""
