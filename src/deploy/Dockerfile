# From the root of the checkout:
#
#   docker build -f src/deploy/Dockerfile -t kv:0.10.0 .
#   # user 1000 must be able to read these two files:
#   mkdir keys && for f in password secret; do openssl rand -hex 32 > keys/$f; done
#   docker run --stop-timeout 600 --memory 2g -e KV_MAX_MEMORY=60% -v kv1:/data -v "$PWD/keys:/run/secrets:ro" -p 6379:6379 kv:0.10.0
#
# KV_* variables add flags to the default command.
# With `node start --config FILE` the image runs from a configuration file instead.
FROM node:26-slim AS build
WORKDIR /kv
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
# The sources are listed one by one, to keep the checkout's node_modules and data dirs out of the image.
COPY tsconfig.json tsconfig.build.json ./
COPY bin ./bin
COPY commands ./commands
COPY src ./src
RUN npm run build && npm prune --omit=dev --ignore-scripts

FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /kv
COPY --from=build /kv/package.json /kv/.oclif.manifest.json ./
COPY --from=build /kv/bin ./bin
COPY --from=build /kv/dist ./dist
COPY --from=build /kv/node_modules ./node_modules
RUN mkdir /data && chown node:node /data && ln -s /kv/bin/run.js /usr/local/bin/kv
USER node
VOLUME /data
# The standalone, cluster, peer, sentinel and admin ports.
EXPOSE 6379 7379 17379 26379 9121
# The node is process 1, so it gets SIGTERM and hands its buckets over. Give it time for that with --stop-timeout.
STOPSIGNAL SIGTERM
ENTRYPOINT ["node", "/kv/bin/run.js"]
CMD ["node", "start", "--host", "0.0.0.0", "--standalone-port", "6379", "--data-dir", "/data", "--save-file", "/data/kv.save", "--password-file", "/run/secrets/password", "--secret-file", "/run/secrets/secret"]
