# Targets: agent, operator, cli. Each image contains only a static program, and the notices of its licences
# in /licenses. It runs with a read-only root file system and any user ID.

FROM docker.io/library/rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
# .dockerignore excludes the code of these crates. Cargo needs at least an empty file.
RUN for crate in tests tests/fuzz tests/sim tests/testkit tests/tools/workspace-hack; do \
        mkdir -p $crate/src && touch $crate/src/lib.rs; \
    done; \
    mkdir tests/e2e && touch tests/e2e/main.rs; \
    for crate in bench bench/elector; do mkdir -p $crate/src && touch $crate/src/main.rs; done
# The lock keeps builds for two platforms apart.
RUN --mount=type=cache,id=cabloy-cargo-registry,target=/usr/local/cargo/registry \
    --mount=type=cache,id=cabloy-cargo-git,target=/usr/local/cargo/git \
    --mount=type=cache,id=cabloy-build,target=/build,sharing=locked \
    packaging/rootfs.sh cabloy-agent cabloy-operator


# A stage of its own, so that the other images do not wait for it.
FROM build AS build-cli
RUN --mount=type=cache,id=cabloy-cargo-registry,target=/usr/local/cargo/registry \
    --mount=type=cache,id=cabloy-cargo-git,target=/usr/local/cargo/git \
    --mount=type=cache,id=cabloy-build,target=/build,sharing=locked \
    packaging/rootfs.sh cabloy && mkdir -m 1777 /rootfs/cabloy/tmp


FROM scratch AS agent
ARG VERSION=unknown
LABEL org.opencontainers.image.title="cabloy-agent" \
      org.opencontainers.image.description="Elects one leader among the pods of a CabloyJS app and runs its schedules and startup tasks" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="$VERSION"
COPY --from=build /rootfs/cabloy-agent /
# Threads that read files or resolve names share one heap, and long answers of /status leave no free memory behind.
ENV MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072
USER 65532:65532
ENTRYPOINT ["/cabloy-agent"]
CMD ["run"]


FROM scratch AS operator
ARG VERSION=unknown
LABEL org.opencontainers.image.title="cabloy-operator" \
      org.opencontainers.image.description="Runs CabloyJS apps on Kubernetes" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="$VERSION"
COPY --from=build /rootfs/cabloy-operator /
# Returns memory to the node after long lists of objects were read. Saves a quarter with many resources.
ENV MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072
USER 65532:65532
ENTRYPOINT ["/cabloy-operator"]
CMD ["run"]


# The command `cabloy`, for docker-compose: see examples/compose/README.md.
FROM scratch AS cli
ARG VERSION=unknown
LABEL org.opencontainers.image.title="cabloy-cli" \
      org.opencontainers.image.description="Runs the schedules of a CabloyJS app without Kubernetes" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="$VERSION"
COPY --from=build-cli /rootfs/cabloy /
USER 65532:65532
ENTRYPOINT ["/cabloy"]
