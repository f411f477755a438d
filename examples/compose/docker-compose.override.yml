# Runs the schedules of schedules/shop.yaml beside the app of a CabloyJS project.
# examples/compose/README.md explains it. Docker Compose adds this service to those of
# docker-compose.yml, which has `app` and `redis`.
services:
  cabloy:
    image: localhost/cabloy-cli:0.8.0
    command: dev /schedules/shop.yaml --host app --redis redis:6379 --dashboard 0.0.0.0:7099
    volumes: ["./schedules:/schedules:ro"]
    ports: ["127.0.0.1:7099:7099"]      # the web page, for this machine only; both ports must be that of --dashboard
    environment: {TZ: Asia/Shanghai}    # for the times in the log and on the page
    restart: always
