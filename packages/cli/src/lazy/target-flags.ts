export { targetFlags } from '@holdfast/client';
