/** The process that runs an application. */
export { examineController } from '../src/daemon/examine-controller.ts';
export { controller } from '../src/daemon/main.ts';
