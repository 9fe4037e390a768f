# From the root of the checkout:
#
#   docker build -f src/deploy/Dockerfile -t kv:0.10.0 .
#   docker run -p 6379:6379 -v kv:/data -e KV_PASSWORD kv:0.10.0
#
# The default command is `kv start`. Add `start --nodes 3` for a cluster, or `node start ...` for one node of a larger one.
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
COPY src/deploy/entrypoint.sh ./
RUN mkdir /data && chown node:node /data && ln -s /kv/bin/run.js /usr/local/bin/kv
USER node
VOLUME /data
WORKDIR /data
# The standalone, cluster, peer, sentinel and admin ports.
EXPOSE 6379 7379 17379 26379 9121
# kv is process 1, so it gets SIGTERM itself. A node that hands its buckets over needs a long --stop-timeout.
STOPSIGNAL SIGTERM
ENTRYPOINT ["sh", "/kv/entrypoint.sh"]
CMD ["start"]
