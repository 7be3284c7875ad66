export { podLease } from '@holdfast/kubernetes/daemons';
