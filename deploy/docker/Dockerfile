# In the root of the repository: docker build -f deploy/docker/Dockerfile -t vordb .

FROM gcc:16-trixie AS build
RUN echo 'deb http://deb.debian.org/debian trixie-backports main' >/etc/apt/sources.list.d/backports.list \
 && apt-get update \
 && apt-get install -y --no-install-recommends git make cmake/trixie-backports cmake-data/trixie-backports
COPY . /src
WORKDIR /src
RUN make package

FROM debian:13-slim
COPY --from=build /src/build/package /tmp/package
RUN groupadd --gid 10001 vordb \
 && useradd --uid 10001 --gid vordb --home-dir /var/lib/vordb --shell /usr/sbin/nologin vordb \
 && apt-get update \
 && apt-get install -y --no-install-recommends /tmp/package/*.deb \
 && rm -rf /tmp/package /var/lib/apt/lists/*
# The node does not start until VORDB_ADVERTISE and either the security settings or VORDB_INSECURE
# are set.
ENV VORDB_HOST=0.0.0.0 VORDB_DATA_DIR=/var/lib/vordb
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001
VOLUME /var/lib/vordb
EXPOSE 4001 5001 6379 7001
ENTRYPOINT ["vordb"]
