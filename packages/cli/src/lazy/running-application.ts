export { removedError, runApplication } from '@holdfast/machine/daemons';
