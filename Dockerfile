# Cellar as a server: small, unprivileged, one port for all protocols. See docs/server.md.
FROM node:26-alpine AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
# The SDK for buckets becomes a dependency, so that its locked version survives the prune.
RUN npm run build \
  && npm pkg delete devDependencies peerDependencies peerDependenciesMeta \
  && npm pkg set 'dependencies.@aws-sdk/client-s3=*' \
  && npm prune --omit=dev --ignore-scripts

FROM node:26-alpine
WORKDIR /cellar
COPY --from=build /build/package.json ./
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/dist dist
COPY --from=build /build/data data
COPY --from=build /build/scripts/health_check.mjs scripts/
RUN mkdir -m 750 /data && chown 1000:1000 /data
# The user node, by number, so that Kubernetes can verify runAsNonRoot.
USER 1000
VOLUME /data
EXPOSE 16020
HEALTHCHECK --interval=10s --timeout=3s --start-period=5s \
  CMD node scripts/health_check.mjs 16020 1
# It starts only with a guard among its arguments: --config, --tls-client-ca or --trust-network.
ENTRYPOINT ["node", "dist/cli/main.cjs", "serve", "/data", "--host", "0.0.0.0", "--port", "16020"]
