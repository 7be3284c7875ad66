export { requireRunnable } from '@holdfast/engine';
