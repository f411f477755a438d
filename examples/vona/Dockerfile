# Image of a Vona app. Run `npm run build:docker` first, and build with the folder `vona` as the context.
FROM docker.io/library/node:26
WORKDIR /app
COPY dist/docker dist/docker
# The builder lists the packages that it cannot bundle, such as sharp.
RUN cd dist/docker && npm install --omit=dev --no-audit --no-fund
USER 1000
ENV HOME=/home/node
# Each version of Vona shuts down gracefully on SIGINT. Older ones do not handle SIGTERM.
STOPSIGNAL SIGINT
# No shell and no npm, because they do not forward the signal.
CMD ["node", "dist/docker/bootstrap.js"]
