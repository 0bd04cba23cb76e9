# One image for all roles, such as `habitat-webhook serve` and `habitat-webhook controller`. `make image` builds it.
#
# BASE needs the Python of .python-version, which `make docs` writes here. Nothing is compiled. The packages are
# installed in BUILD, which needs pip, and its Python at the same path as BASE.
# To pin the base, use a digest: make image BASE=python@sha256:…
#
# Without a builder, tools/image builds the same image. It reads from this file the `rm` and `find` commands of the first
# stage, and all of the final stage. It does not run the other commands, so mirror changes in tools/image/application.py.
ARG BASE=python:3.14-slim-trixie
ARG BUILD=${BASE}

# /tools has pip and setuptools. Only /app is copied into the final image.
FROM ${BUILD} AS build
WORKDIR /src
COPY requirements-build.lock ./
RUN --mount=type=cache,target=/root/.cache/pip \
    python3 -m venv /tools \
    && /tools/bin/pip install --require-hashes -r requirements-build.lock
COPY requirements.lock ./
RUN --mount=type=cache,target=/root/.cache/pip \
    /tools/bin/pip download --only-binary=:all: --dest /wheels --require-hashes -r requirements.lock
# Remove what is never used: the large asynchronous half of the kubernetes package, tests, and other packages' commands.
# Compile with unchecked hashes, so that a start neither reads sources nor writes files.
RUN python3 -m venv --without-pip /app \
    && /tools/bin/pip --python=/app/bin/python install --no-compile --no-deps --no-index /wheels/*.whl \
    && rm -r /app/lib/python3*/site-packages/kubernetes/aio \
    && find /app/lib -type d -name tests -prune -exec rm -r {} + \
    && find /app/bin -type f -delete \
    && /app/bin/python -m compileall -q -j 0 --invalidation-mode unchecked-hash /app/lib
COPY . ./
ARG REVISION=unknown
RUN /tools/bin/pip wheel --no-build-isolation --wheel-dir /wheel --no-deps --no-index . \
    && /tools/bin/pip --python=/app/bin/python install --no-compile --no-deps --no-index /wheel/*.whl \
    && rm /app/bin/kubectl-habitat /app/bin/kubectl_complete-habitat \
    && /app/bin/python -m compileall -q --invalidation-mode unchecked-hash \
        /app/lib/python3*/site-packages/webhook /app/lib/python3*/site-packages/certs

FROM ${BASE}
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="habitat-webhook" \
      org.opencontainers.image.description="Makes plain Kubernetes Deployments run under the Chef Habitat Supervisor" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=build /app /app
ENV PATH=/app/bin:$PATH PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1
# Threads share one heap, and large blocks go back to the kernel. Without this, the controller keeps the memory of lists
# and responses that it has read.
ENV MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=65536
# The user is numeric, so that the kubelet can check runAsNonRoot. Only /dev/shm is written, so the root can be read-only.
USER 65532:65532
WORKDIR /tmp
# Check that the program starts. This fails if BASE has no Python where BUILD has it, or cannot load a library.
RUN ["habitat-webhook", "version", "--client"]
RUN ["python3", "-c", "import webhook.controller.run, webhook.admission.server.run, kubernetes.client.rest"]
# The exec form needs no shell, and lets SIGTERM reach the program itself.
ENTRYPOINT ["habitat-webhook"]
CMD ["serve"]
