# docker build -f cmd/chronik-server/Dockerfile -t chronik-server .
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -pgo cmd/chronik-server/cluster.pgo -ldflags "-s -w" -o /chronik-server ./cmd/chronik-server
RUN bash .ci/licenses /licenses ./cmd/chronik-server

FROM debian:trixie-slim
COPY cmd/chronik-server/deploy/image /usr/lib/chronik
RUN bash /usr/lib/chronik/setup
COPY --from=build /chronik-server /chronik-server
COPY --from=build /licenses /usr/share/doc/chronik/licenses
COPY LICENSE /usr/share/doc/chronik/copyright
USER 65532:65532
# Kafka's data directories are not declared: a mount there tells the node that the user keeps the data in it.
VOLUME /data
EXPOSE 9092 9093 8081
ENV CHRONIK_DEFAULT_DATA_DIR=/data
ENV CHRONIK_IN_IMAGE=true
LABEL org.opencontainers.image.version="0.7.0"
ENTRYPOINT ["/usr/lib/chronik/entrypoint"]
