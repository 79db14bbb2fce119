# build.sh makes root.tar: the binary, a static bash and busybox, their licenses, and the folder root.
FROM scratch
ADD root.tar /
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/home/appuser
# An unsupported call of one of Kafka's scripts also writes its hint to this file.
ENV ONCELOG_CONTAINER_LOG=/proc/1/fd/2
# So does a shell that cannot find a command, unless it is interactive.
# Bash imports this function also as sh, where it reads no file at its start.
ENV BASH_FUNC_command_not_found_handle%%='() { [[ $- != *i* ]] || ONCELOG_CONTAINER_LOG=; \
  PATH=$PATH:/usr/local/bin oncelog kafka-script command-not-found "$0" "$BASH_LINENO" "$1"; }'
USER 1000
WORKDIR /home/appuser
EXPOSE 9092 10092
VOLUME /var/lib/kafka/data
HEALTHCHECK --interval=2s --timeout=3s --start-period=30s CMD ["oncelog", "health"]
CMD ["/etc/kafka/docker/run"]
ARG REPOSITORY
ARG VERSION
ARG REVISION
ARG CREATED
LABEL org.opencontainers.image.title="oncelog" \
      org.opencontainers.image.description="A Kafka-compatible broker that shows what its delivery guarantees do" \
      org.opencontainers.image.source="https://github.com/$REPOSITORY" \
      org.opencontainers.image.documentation="https://github.com/$REPOSITORY/blob/main/docs/guides/containers.md" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION" \
      org.opencontainers.image.created="$CREATED"
