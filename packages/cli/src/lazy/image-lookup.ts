export { imageLookup } from '@holdfast/kubernetes/deploy';
