# This Dockerfile builds an image that contains only the command redlatch. Run this command in the root of the
# repository:
#
#     docker build -t redlatch -f cmd/redlatch/Dockerfile .
#
# To copy redlatch into another image, add this line to the Dockerfile of that image:
#
#     COPY --from=redlatch /redlatch /usr/local/bin/
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /redlatch ./cmd/redlatch

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /redlatch /redlatch
# If runAsNonRoot is set, Kubernetes accepts the image only if the user is a number.
USER 65532:65532
ENTRYPOINT ["/redlatch"]
