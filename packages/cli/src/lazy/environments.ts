export { findEnvironment } from '@holdfast/spec/parse';
