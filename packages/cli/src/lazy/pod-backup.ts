export { podClient, podInstallation } from '@holdfast/kubernetes/daemons';
