# One broker, and a client that writes ten records and reads them:  docker compose up
# Clients on this machine connect to localhost:9092. The log of the broker has the address of the web console.
services:
  kafka:
    image: ghcr.io/oncelog/oncelog
    ports:
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:10092:10092"
    environment:
      KAFKA_CREATE_TOPICS: "orders:3:1" # name:partitions:replicas
    volumes:
      - data:/var/lib/kafka/data

  client:
    image: ghcr.io/oncelog/oncelog
    command: sh -c "seq 10 | oncelog produce orders -b kafka:9092 && oncelog consume orders --exit-at-end -b kafka:9092"
    depends_on:
      kafka:
        condition: service_healthy

volumes:
  data:
