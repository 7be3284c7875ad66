# The base images of the tests, from a folder with debian.tar (debootstrap's) and the npm packages of Node and npm.
FROM scratch AS debian
ADD debian.tar /

FROM debian AS node
COPY node/bin/node /usr/local/bin/node
COPY npm /usr/local/lib/node_modules/npm
RUN ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm
