# Image of a Vona app. Run `npm run build:docker` first, and build with the folder `vona` as the context.
FROM docker.io/library/node:24
WORKDIR /app
COPY dist/docker dist/docker
# The builder lists the packages that it cannot bundle, such as database drivers. That of 5.1.34 writes no list.
RUN cd dist/docker && if [ -f package.json ]; then npm install --omit=dev --no-audit --no-fund; else echo '{"type": "module"}' > package.json; fi
USER 1000
ENV HOME=/home/node
# Each version of Vona shuts down gracefully on SIGINT. Versions 5.0.280 and 5.1.34 do not handle SIGTERM.
STOPSIGNAL SIGINT
# No shell and no npm, because they do not forward the signal.
CMD ["node", "dist/docker/bootstrap.js"]
