# Three nodes and Prometheus on one machine. Run once, in this directory:
#
#   echo "VERSION=$(../../scripts/version)" > .env           # the tag of the image
#   echo "WEIR_USER=$(id -u):$(id -g)" >> .env               # the owner of the files in config
#   docker compose build
#   . ./.env
#   mkdir -m 700 config
#   docker run --rm "weir:$VERSION" secret new > config/secret
#   for role in decide metrics admin; do echo "$role $(openssl rand -hex 32)"; done > config/tokens
#   chmod 600 config/secret config/tokens
#   sed -n 's/^metrics //p' config/tokens > config/metrics-token
#   docker run --rm "weir:$VERSION" policy init > config/policy.yaml     # then write your own
#
# Then start them, and look at the cluster:
#
#   docker compose up -d --wait
#   docker compose exec one weir status
name: weir

x-node: &node
  image: "weir:${VERSION:?must be set in .env, see the top of compose.yaml}"
  pull_policy: never # the service "one" builds it
  user: "${WEIR_USER:?must be set in .env, see the top of compose.yaml}"
  restart: unless-stopped
  healthcheck: {test: [CMD, /weir, ready], interval: 5s, timeout: 6s, start_period: 1m}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s # more than --drain-timeout
  mem_limit: 1g # a node uses half of it for buckets
  volumes:
    # Not "secrets:", which mounts single files: a node would not notice that they were replaced.
    - ./config:/etc/weir:ro
    - state:/var/lib/weir

x-settings: &settings
  WEIR_JOIN: "one:7946,two:7946,three:7946"
  WEIR_EXPECT: "2" # members, itself included, that a node must see before it is ready
  WEIR_HTTP: ":8080"
  WEIR_ADMIN: ":8081"
  WEIR_GOSSIP: ":7946"
  WEIR_RPC: ":7947"
  WEIR_POLICY: /etc/weir/policy.yaml
  WEIR_SECRET_FILE: /etc/weir/secret
  WEIR_TOKENS_FILE: /etc/weir/tokens

services:
  one:
    <<: *node
    build: {context: ../.., dockerfile: docs/deploy/Dockerfile, args: {VERSION: "${VERSION}"}}
    environment: {<<: *settings, WEIR_NAME: one, WEIR_ADVERTISE: one, WEIR_SNAPSHOT: /var/lib/weir/one}
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:8081:8081"]
  two:
    <<: *node
    environment: {<<: *settings, WEIR_NAME: two, WEIR_ADVERTISE: two, WEIR_SNAPSHOT: /var/lib/weir/two}
    ports: ["127.0.0.1:8090:8080"]
  three:
    <<: *node
    environment: {<<: *settings, WEIR_NAME: three, WEIR_ADVERTISE: three, WEIR_SNAPSHOT: /var/lib/weir/three}
    ports: ["127.0.0.1:8100:8080"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - ./config/metrics-token:/etc/prometheus/metrics-token:ro
      - prometheus:/prometheus

volumes:
  state:
  prometheus:
