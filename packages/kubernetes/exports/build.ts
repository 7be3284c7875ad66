/** Builds and pushes images without a cluster. It is apart from `deploy`, which loads the builders only if it needs them. */
export { buildImages, type BuildRequest } from '../src/client/build.ts';
