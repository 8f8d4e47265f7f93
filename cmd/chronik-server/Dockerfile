# docker build -f cmd/chronik-server/Dockerfile -t chronik-server .
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /chronik-server ./cmd/chronik-server && mkdir /data

FROM scratch
COPY --from=build /chronik-server /chronik-server
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
VOLUME /data
EXPOSE 9092 9093
ENV CHRONIK_DEFAULT_DATA_DIR=/data
LABEL org.opencontainers.image.version="0.3.0"
ENTRYPOINT ["/chronik-server"]
