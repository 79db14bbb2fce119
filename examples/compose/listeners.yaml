# One broker with a listener for each side, and a client that writes ten records and reads them:  docker compose -f listeners.yaml up
# Clients on this machine connect to localhost:19092; clients in the same network to kafka:9092.
services:
  kafka:
    image: ghcr.io/oncelog/oncelog
    ports:
      - "127.0.0.1:19092:19092"
    environment:
      KAFKA_ADVERTISED_LISTENERS: NETWORK://kafka:9092,HOST://localhost:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: NETWORK:PLAINTEXT,HOST:PLAINTEXT

  client:
    image: ghcr.io/oncelog/oncelog
    command: sh -c "seq 10 | oncelog produce orders -b kafka:9092 && oncelog consume orders --exit-at-end -b kafka:9092"
    depends_on:
      kafka:
        condition: service_healthy
