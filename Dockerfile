# Targets: agent, operator, cli. Each image contains only the program, its shared libraries, and the notices of their
# licences in /licenses. It runs with a read-only root file system and any user ID.

FROM docker.io/library/rust:1.95-bookworm AS build
WORKDIR /src
COPY . .
# .dockerignore excludes the code of these crates. Cargo needs at least an empty file.
RUN for crate in tests tests/fuzz tests/sim tests/testkit tests/workspace-hack; do \
        mkdir -p $crate/src && touch $crate/src/lib.rs; \
    done; \
    for crate in bench bench/elector; do mkdir -p $crate/src && touch $crate/src/main.rs; done
# Cargo detects changes by modification times, and the cache may come from another commit. So only files with different
# content are copied into it, with the current time. Agent and operator are built separately, because a common build would
# give the agent all features of the operator's dependencies. The lock keeps builds for two platforms apart.
RUN --mount=type=cache,id=cabloy-cargo-registry,target=/usr/local/cargo/registry \
    --mount=type=cache,id=cabloy-cargo-git,target=/usr/local/cargo/git \
    --mount=type=cache,id=cabloy-build,target=/build,sharing=locked \
    find . -type f -exec sh -c 'for f; do cmp -s "$f" "/build/$f" || install -D "$f" "/build/$f"; done' sh {} + \
 && cd /build \
 && find . -path ./target -prune -o -type f -exec sh -c 'for f; do [ -e "/src/$f" ] || rm "$f"; done' sh {} + \
 && agent/release.sh \
 && agent/release.sh cabloy-operator \
 && cp target/release/cabloy-agent target/release/cabloy-operator / \
 && for part in agent operator; do \
        mkdir -p /rootfs/$part/etc && echo 'hosts: files dns' > /rootfs/$part/etc/nsswitch.conf \
     && packaging/notices.sh cabloy-$part /cabloy-$part /rootfs/$part/licenses \
     && ldd /cabloy-$part | grep -o '/[^ ]*\.so[^ ]*' | xargs -r cp -L --parents -t /rootfs/$part || exit 1; \
    done


# A stage of its own, so that the other images do not wait for it.
FROM build AS build-cli
# Without `touch`, Cargo may reuse results of another commit.
RUN --mount=type=cache,id=cabloy-cargo-registry,target=/usr/local/cargo/registry \
    --mount=type=cache,id=cabloy-cargo-git,target=/usr/local/cargo/git \
    --mount=type=cache,id=cabloy-build,target=/build,sharing=locked \
    find . -type f -exec touch {} + \
 && CARGO_TARGET_DIR=/build/target cargo build --release --locked -p cabloy-cli \
 && cp /build/target/release/cabloy / \
 && mkdir /rootfs/cli && cp -R /rootfs/operator/etc /rootfs/cli \
 && packaging/notices.sh cabloy-cli /cabloy /rootfs/cli/licenses \
 && ldd /cabloy | grep -o '/[^ ]*\.so[^ ]*' | xargs cp -L --parents -t /rootfs/cli \
 && mkdir -m 1777 /rootfs/cli/tmp


FROM scratch AS agent
ARG VERSION=unknown
LABEL org.opencontainers.image.title="cabloy-agent" \
      org.opencontainers.image.description="Elects one leader among the pods of a CabloyJS app and runs its schedules and startup tasks" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="$VERSION"
COPY --from=build /rootfs/agent /
COPY --from=build /cabloy-agent /cabloy-agent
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
COPY --from=build /rootfs/operator /
COPY --from=build /cabloy-operator /cabloy-operator
# Returns memory to the node after long lists of objects were read. Saves a quarter with many resources.
ENV MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072
USER 65532:65532
ENTRYPOINT ["/cabloy-operator"]
CMD ["run"]


# The command `cabloy`, for docker-compose: see docs/start/laptop.md.
FROM scratch AS cli
ARG VERSION=unknown
LABEL org.opencontainers.image.title="cabloy-cli" \
      org.opencontainers.image.description="Runs the schedules of a CabloyJS app without Kubernetes" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="$VERSION"
COPY --from=build-cli /rootfs/cli /
COPY --from=build-cli /cabloy /cabloy
USER 65532:65532
ENTRYPOINT ["/cabloy"]
