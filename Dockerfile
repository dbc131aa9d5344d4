# One file, three images: `--target engine` (FE, BE or CN), `--target standalone`
# (all of them in one container) and `--target operator`
# (operator and scaler). Programs are compiled here, from the sources, so that an
# image never depends on what lay about on somebody's machine. Only the tests' images
# set PROGRAMS=host, to take the programs that e2e/cluster/image has collected.
ARG PROGRAMS=build
FROM docker.io/library/debian:bookworm-slim AS build
WORKDIR /src
COPY tools/packages.build tools/
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates $(cat tools/packages.build) && \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/*
# third_party is taken from the host when `make third_party` has fetched it; the
# pattern matches nothing on a fresh clone, and then the build fetches it. BuildKit
# rejects a missing directory unless that is a pattern too.
COPY Makefile buil[d]/third_part[y] third_party/
COPY tools tools
COPY lib lib
COPY engine engine
COPY operator operator
COPY scaler scaler
COPY crds crds
# The object files live in a cache of the builder: a second image build compiles
# only what changed.
# FRESH with any value compiles everything (e2e/cluster/double-build).
ARG FRESH=
RUN --mount=type=cache,id=roost-obj,target=/src/build/obj engine/image/compile.sh $FRESH

FROM scratch AS host
COPY build/image-programs/ /out/

FROM ${PROGRAMS} AS programs

FROM docker.io/library/debian:bookworm-slim AS runtime
COPY tools/packages.run /tmp/
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        $(cat /tmp/packages.run) bash default-mysql-client procps hostname netcat-openbsd && \
    rm -rf /tmp/packages.run /var/lib/apt/lists/* /var/cache/apt/* /var/log/apt /var/log/dpkg.log && \
    groupadd -g 1000 starrocks && useradd -u 1000 -g 1000 -d /opt/starrocks -M -s /bin/bash starrocks

FROM runtime AS engine
COPY engine/image/common.sh engine/image/fe_entrypoint.sh engine/image/worker_entrypoint.sh \
     engine/image/start_fe.sh engine/image/start_worker.sh engine/image/stop.sh /opt/starrocks/scripts/
COPY --from=programs /out/roost-fe /out/roost-be /out/roost-duck /opt/starrocks/lib/
COPY --from=programs /out/duckdb/ /opt/starrocks/lib/
COPY --from=programs /out/copyright.jemalloc /out/copyright.librdkafka /usr/share/doc/roost/
COPY NOTICE NOTICE.duckdb LICENSE /usr/share/doc/roost/
COPY engine/image/fe.conf /opt/starrocks/fe/conf/
COPY engine/image/be.conf /opt/starrocks/be/conf/
COPY engine/image/cn.conf /opt/starrocks/cn/conf/
# COPY keeps the modes of the clone, which a strict umask makes private.
# OpenShift runs a container as an arbitrary user in group 0.
RUN cd /opt/starrocks && \
    chmod -R go+rX scripts /usr/share/doc/roost && \
    ln -s scripts/fe_entrypoint.sh fe_entrypoint.sh && \
    for p in be cn; do ln -s scripts/worker_entrypoint.sh ${p}_entrypoint.sh; done && \
    for p in fe be cn; do \
        mkdir -p $p/bin $p/log && ln -s ../lib $p/lib && ln -s ../../scripts/stop.sh $p/bin/stop_$p.sh || exit 1; \
    done && \
    ln -s ../../scripts/start_fe.sh fe/bin/start_fe.sh && \
    for p in be cn; do ln -s ../../scripts/start_worker.sh $p/bin/start_$p.sh; done && \
    mkdir -p fe/meta be/storage cn/storage && \
    chown -R 1000:0 */meta */storage */log */conf && chmod -R g=u */meta */storage */log */conf
ENV STARROCKS_ROOT=/opt/starrocks
WORKDIR /opt/starrocks
USER 1000:1000

FROM engine AS standalone
COPY --from=programs /out/roost /opt/starrocks/lib/
COPY engine/image/standalone.sh engine/image/standalone.conf /opt/starrocks/scripts/
USER 0:0
RUN chmod go+rX /opt/starrocks/scripts/standalone.* && \
    ln -s /opt/starrocks/lib/roost /usr/bin/roost && install -d -o 1000 -g 0 -m 775 /data
USER 1000:1000
VOLUME /data
EXPOSE 8030 9030
CMD ["/opt/starrocks/scripts/standalone.sh", "/data"]

# The operator's root file system: our programs, what they load, the CA bundle.
FROM runtime AS operator-root
COPY engine/image/collect_root.sh /
COPY --from=programs /out/roost-operator /out/roost-scaler /out/
# /sroperator is what the Deployment of upstream's manifest and chart starts.
RUN /collect_root.sh /root-fs /out/roost-operator /out/roost-scaler && \
    ln -s usr/bin/roost-operator /root-fs/sroperator

FROM scratch AS operator
COPY --from=operator-root /root-fs/ /
USER 65532:65532
ENTRYPOINT ["/usr/bin/roost-operator"]
