# An image with only the static program, certificates and time zones. Run at the top of the source:
#
#   VERSION=$(scripts/version)
#   docker build --pull -f docs/deploy/Dockerfile --build-arg VERSION="$VERSION" -t "registry.example/weir:$VERSION" .
#   docker push "registry.example/weir:$VERSION"
#
# To try one node, let it listen beyond the container's loopback. With --insecure it asks for no token, so publish the port only on 127.0.0.1:
#
#   docker tag "registry.example/weir:$VERSION" "weir:$VERSION"
#   docker run -p 127.0.0.1:8080:8080 "weir:$VERSION" --http :8080 --advertise localhost --insecure
#
# To give it your policy, mount the folder that has it. The user 65532 must be able to read both:
#
#   docker run -d --name weir -p 127.0.0.1:8080:8080 -v "$PWD/config:/etc/weir:ro" -v weir:/var/lib/weir "weir:$VERSION" \
#     --http :8080 --advertise localhost --insecure --policy /etc/weir/limits.yaml --snapshot /var/lib/weir/snapshot
#   docker exec weir weir status
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=unknown
# Time zones change more often than Go's embedded copy. This step follows ARG, so each version gets them anew.
# Later releases of Debian have names such as US/Pacific in tzdata-legacy.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends '?exact-name(tzdata)' '?exact-name(tzdata-legacy)' \
    && mkdir -p /image/usr/share && cp -a /usr/share/zoneinfo /image/usr/share/
RUN scripts/build /image/weir "$VERSION"
# For "docker exec CONTAINER weir status".
RUN mkdir -p /image/usr/local/bin && ln -s ../../../weir /image/usr/local/bin/weir
# For --snapshot. A new volume mounted here gets this mode, so every user can write to it.
RUN mkdir -p /image/var/lib/weir && chmod 1777 /image/var/lib/weir

FROM scratch
COPY --from=build /image /
# To verify collectors of traces and nodes with certificates of public authorities.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# HTTP, admin, gossip, node to node
EXPOSE 8080 8081 7946/tcp 7946/udp 7947
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER 65532:65532
ENTRYPOINT ["/weir"]
CMD ["serve"]
