# Install Synod in this folder first, as README.md describes. Then: docker build --tag notes:1 .
FROM docker.io/library/node:26-bookworm-slim
WORKDIR /app

COPY package.json package-lock.json synod-*.tgz ./
RUN npm ci --omit=dev --no-audit --no-fund && npm cache clean --force \
  && install --directory --owner=1000 --group=1000 /data
COPY migrations migrations
COPY *.ts ./

# The data is in a subdirectory, because the root of a volume may contain other files, such as lost+found.
ENV DATA=/data/notes HTTP_HOST=0.0.0.0 PORT=8000 PEER_LISTEN=0.0.0.0:7000 ADMIN_LISTEN=0.0.0.0:7100
VOLUME /data
EXPOSE 8000 7000 7100
USER 1000:1000

# Node.js must be the container's main process, so that it receives SIGTERM. `npm start` would come between.
CMD ["node", "server.ts"]
