# Three replicas on one machine, at localhost:8001 to 8003. Create the secret and the consent once, and then start them:
#   echo "SYNOD_SECRET=$(openssl rand -hex 32)" >.env
#   echo "SYNOD_CREATE=$(date +%F)" >>.env
#   docker compose up --build --detach --wait

x-replica: &replica
  build: .
  restart: unless-stopped
  environment:
    MEMBERS: a=a:7000,b=b:7000,c=c:7000
    SYNOD_SECRET: ${SYNOD_SECRET:?generate one with openssl rand -hex 32}
    SYNOD_CREATE: ${SYNOD_CREATE:-}
    DRAIN_SECONDS: '5'
  # Longer than DRAIN_SECONDS plus a call's timeout of 30 seconds, with time left to close the database.
  stop_grace_period: 60s
  # Compose uses this only for --wait. It does not restart an unhealthy container.
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8000/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    start_period: 10m

# A replica's host name is its name in MEMBERS. Each needs its own volume, so `deploy.replicas` cannot be used.
services:
  a: { <<: *replica, hostname: a, volumes: ['a:/data'], ports: ['127.0.0.1:8001:8000'] }
  b: { <<: *replica, hostname: b, volumes: ['b:/data'], ports: ['127.0.0.1:8002:8000'] }
  c: { <<: *replica, hostname: c, volumes: ['c:/data'], ports: ['127.0.0.1:8003:8000'] }

volumes:
  a:
  b:
  c:
