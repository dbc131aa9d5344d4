# The whole engine in one container. With the image loaded or built (docs/install.md):
#   export MYSQL_PWD=… && docker compose up --wait
name: roost
services:
  roost:
    image: roost/standalone:dev
    pull_policy: never # the image is not published
    environment:
      MYSQL_PWD: ${MYSQL_PWD:?set it to the root password}
      ROOST_COMPUTE_NODES: ${ROOST_COMPUTE_NODES:-1}
      TZ: ${TZ:-}
    ports:
      - 127.0.0.1:9030:9030 # MySQL protocol
      - 127.0.0.1:8030:8030 # web UI and Stream Load
    volumes:
      - data:/data
    cap_drop: [ALL]
    healthcheck:
      test: [CMD, /opt/starrocks/scripts/standalone.sh, /data, --check]
      interval: 5s
      start_period: 1m
    stop_grace_period: 1m
    restart: unless-stopped
volumes:
  data:
