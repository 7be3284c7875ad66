export { loadApp } from '@holdfast/spec/parse';
