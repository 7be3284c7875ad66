export { podCheckpoints } from '@holdfast/kubernetes/daemons';
